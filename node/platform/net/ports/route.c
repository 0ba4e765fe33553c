/* route - which replica a client of a port gets. */
#include <string.h>

#include "node/platform/net/ports/listener.h"
#include "node/platform/net/proxy/sticky.h"
#include "proto/base/bytes.h"
#include "proto/model/vmid.h"

struct search {
    const struct service *service;
    const uint64_t *tried;
    size_t tried_count;
    const Fly__V1__App *app;
    bool any_host; /* also those that gossip does not consider alive */
    struct index_cursor cursor;
};

static void begin(struct search *s)
{
    const struct ports_config *config = s->service->config;

    s->app = config->apps.find(*config->apps.front, s->service->owner, s->service->name);
    s->cursor = names_find(registry_names(config->registry), s->service->name);
}

/* 0: the VM does not serve the port. */
static uint16_t target_of(const struct search *s, const struct named_vm *vm)
{
    const Fly__V1__AppProcess *process = app_process_by_key(s->app, vm->process);

    if (s->service->target.backend[0] != '\0') {
        return proxy_target_port(&s->service->target, s->app, vm);
    }
    return process != NULL ? app_claim_target(process, s->service->claim) : 0;
}

static bool is_eligible(const struct search *s, const struct named_vm *vm)
{
    if (!vm->healthy || vm->state != VM_STARTED || strcmp(vm->subject, s->service->owner) != 0) {
        return false;
    }
    for (size_t i = 0; i < s->tried_count; i++) {
        if (s->tried[i] == vm->id) {
            return false;
        }
    }
    const struct gossip_member *host =
        directory_host(s->service->config->directory, vmid_tag(vm->id));
    return s->any_host || host == NULL || host->self || directory_serves(host);
}

static bool next(struct search *s, struct route *out)
{
    const struct names *names = registry_names(s->service->config->registry);

    for (const struct named_vm *vm;
         (vm = names_next(names, s->service->name, &s->cursor)) != NULL;) {
        *out = (struct route){.vm = vm->id, .port = is_eligible(s, vm) ? target_of(s, vm) : 0};
        if (out->port != 0) {
            return true;
        }
    }
    return false;
}

/* Leaves the search at its beginning. */
static uint32_t count_routes(struct search *s)
{
    struct route route;
    uint32_t count = 0;

    for (int pass = 0; pass < 2 && count == 0; pass++) {
        s->any_host = pass == 1;
        for (begin(s); next(s, &route);) {
            count++;
        }
    }
    begin(s);
    return count;
}

/* Every edge chooses the same replica. */
static void choose_by_hash(struct search *s, uint64_t hash, struct route *out)
{
    struct route route;
    uint64_t best = 0;

    for (begin(s); next(s, &route);) {
        const uint64_t weight = sticky_weight(route.vm, hash);
        if (weight >= best) {
            best = weight;
            *out = route;
        }
    }
}

/* A client with IPv6 may change its address within a /64. */
static uint64_t key_of(const union ip_address *client)
{
    if (client->any.sa_family == AF_INET6) {
        return fly_load_u64(client->v6.sin6_addr.s6_addr);
    }
    return client->any.sa_family == AF_INET ? ntohl(client->v4.sin_addr.s_addr) : 0;
}

static bool is_sticky(const struct search *s, uint64_t id)
{
    const struct named_vm *vm = names_by_id(registry_names(s->service->config->registry), id);

    return vm != NULL && app_process_is_sticky(s->app, app_process_by_key(s->app, vm->process));
}

bool route_in_turn(const struct service *service, uint32_t turn, const union ip_address *client,
                   const uint64_t *tried, size_t tried_count, struct route *out)
{
    struct search s = {.service = service, .tried = tried, .tried_count = tried_count};
    const uint32_t count = count_routes(&s);

    for (uint32_t i = 0; count > 0 && i <= turn % count; i++) {
        (void)next(&s, out);
    }
    if (count > 1 && is_sticky(&s, out->vm)) {
        choose_by_hash(&s, key_of(client), out);
    }
    return count > 0;
}

bool route_by_hash(const struct service *service, uint64_t hash, struct route *out)
{
    struct search s = {.service = service};
    const uint32_t count = count_routes(&s);

    choose_by_hash(&s, hash, out);
    return count > 0;
}

#include "node/platform/net/tunnel/replicas.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "node/platform/apps/core/addresses.h"
#include "node/platform/apps/core/record.h"
#include "node/platform/net/tunnel/scope.h"
#include "proto/base/bytes.h"
#include "proto/model/ports/process_key.h"
#include "proto/model/ports/subnet.h"
#include "proto/model/service.h"
#include "proto/model/vmid.h"

const Fly__V1__AppProcess *replicas_asker(const struct tunnel_view *view,
                                          const struct tunnel_wish *wish)
{
    const Fly__V1__App *own = view->app(view->user, wish->subject, wish->own_app);
    bool is_main = false;
    const Fly__V1__AppProcess *p = tunnel_process(own, wish->own_key, &is_main);

    return p == NULL && wish->own_service != NULL && wish->own_service[0] != '\0'
               ? tunnel_process_named(own, wish->own_service)
               : p;
}

struct tunnel_wish replicas_drop_network(const struct tunnel_view *view,
                                         const struct tunnel_wish *wish,
                                         char buffer[static REPLICA_NAME_SIZE])
{
    const Fly__V1__AppProcess *asker = replicas_asker(view, wish);
    const Fly__V1__Service *service = asker != NULL ? asker->service : NULL;
    const size_t size = strlen(wish->name);
    struct tunnel_wish plain = *wish;

    for (size_t i = 0; service != NULL && i < service->n_networks; i++) {
        const size_t suffix = strlen(service->networks[i]->name) + 1;
        if (suffix < size && wish->name[size - suffix] == '.' &&
            strcasecmp(wish->name + size - suffix + 1, service->networks[i]->name) == 0) {
            (void)snprintf(buffer, REPLICA_NAME_SIZE, "%.*s", (int)(size - suffix), wish->name);
            plain.name = buffer;
        }
    }
    return plain;
}

/* The VM's process, if the asker may reach it at the wish's port. */
static const Fly__V1__AppProcess *reached(const struct tunnel_view *view,
                                          const struct tunnel_wish *wish, const struct named_vm *vm)
{
    const Fly__V1__App *app = vm != NULL && strcmp(vm->subject, wish->subject) == 0
                                  ? view->app(view->user, vm->subject, vm->name)
                                  : NULL;
    bool is_main = false;
    const Fly__V1__AppProcess *p = app != NULL ? tunnel_process(app, vm->process, &is_main) : NULL;
    const enum tunnel_access access =
        p != NULL ? tunnel_access(wish->own_app, replicas_asker(view, wish), app, p)
                  : TUNNEL_NO_PORT;

    return access == TUNNEL_ALL_PORTS ||
                   (access == TUNNEL_PUBLISHED_PORTS && scope_publishes(p, wish->port, wish->udp))
               ? p
               : NULL;
}

static bool is_sibling(const struct named_vm *vm, const char *subject, uint32_t key)
{
    return vm->process == key && strcmp(vm->subject, subject) == 0;
}

/* The oldest replica with the key that is younger than `after`, which may be NULL. */
static const struct named_vm *next_replica(const struct names *names, const Fly__V1__App *app,
                                           uint32_t key, const struct named_vm *after)
{
    struct index_cursor cursor = names_find(names, app->name);
    const struct named_vm *best = NULL;
    const struct named_vm *vm = NULL;

    while ((vm = names_next(names, app->name, &cursor)) != NULL) {
        if (is_sibling(vm, app->owner, key) && (after == NULL || names_is_older(after, vm)) &&
            (best == NULL || names_is_older(vm, best))) {
            best = vm;
        }
    }
    return best;
}

/* The numbers belong to the current release until a rollout has succeeded. */
static const Fly__V1__AppProcess *numbered(const Fly__V1__App *app, const char *name, size_t size)
{
    for (int i = 1; i >= 0; i--) {
        const Fly__V1__AppRelease *release = tunnel_release(app, i);
        for (size_t k = 0; release != NULL && k < release->n_processes; k++) {
            const Fly__V1__AppProcess *p = release->processes[k];
            if (p->service != NULL && strlen(p->name) == size &&
                strncasecmp(p->name, name, size) == 0) {
                return p;
            }
        }
    }
    return NULL;
}

/* 0: the text is no number of a replica. */
static uint32_t parse_number(const char *text)
{
    uint32_t number = 0;

    for (const char *at = text; *at != '\0'; at++) {
        if (*at < '0' || *at > '9' || text[0] == '0' || number > APP_REPLICAS_MAX) {
            return 0;
        }
        number = number * 10 + (uint32_t)(*at - '0');
    }
    return number;
}

/* Without its network, APP-SERVICE-1 of a service with one replica is an alias of the service,
 * whose address survives a deploy. */
static const struct named_vm *find_numbered(const struct tunnel_view *view, const char *subject,
                                            const char *name, bool qualified)
{
    const char *dash = strrchr(name, '-');
    const uint32_t number = dash != NULL ? parse_number(dash + 1) : 0;
    const Fly__V1__App *app = NULL;

    if (number == 0 || view->app_at == NULL) {
        return NULL;
    }
    for (size_t i = 0; (app = view->app_at(view->user, i)) != NULL; i++) {
        const size_t prefix = strlen(app->name) + 1;
        const Fly__V1__AppProcess *p =
            prefix < (size_t)(dash - name) && strcmp(app->owner, subject) == 0 &&
                    strncmp(name, app->name, prefix - 1) == 0 && name[prefix - 1] == '-'
                ? numbered(app, name + prefix, (size_t)(dash - name) - prefix)
                : NULL;
        if (p == NULL || number > p->count || (p->count == 1 && !qualified)) {
            continue;
        }
        const uint32_t key = process_key_of(p->release, p->digest);
        const struct named_vm *vm = next_replica(view->names, app, key, NULL);
        for (uint32_t k = 1; k < number && vm != NULL; k++) {
            vm = next_replica(view->names, app, key, vm);
        }
        return vm;
    }
    return NULL;
}

const struct named_vm *replicas_find(const struct tunnel_view *view, const struct tunnel_wish *wish)
{
    char buffer[REPLICA_NAME_SIZE];
    uint64_t id = 0;

    if (wish->linked || wish->process[0] != '\0') {
        return NULL;
    }
    const char *name = replicas_drop_network(view, wish, buffer).name;
    const struct named_vm *vm = vmid_parse(name, &id) ? names_by_id(view->names, id) : NULL;
    vm = vm != NULL ? vm : find_numbered(view, wish->subject, name, name == buffer);
    return reached(view, wish, vm) != NULL ? vm : NULL;
}

/* Servers check that the name leads back to the address, so the id is the last resort. */
static void name_replica(const struct tunnel_view *view, const struct tunnel_wish *wish,
                         const struct named_vm *vm, const Fly__V1__AppProcess *p,
                         char out[static REPLICA_NAME_SIZE])
{
    const Fly__V1__AppProcess *asker = replicas_asker(view, wish);
    struct index_cursor cursor = names_find(view->names, vm->name);
    const struct named_vm *other = NULL;
    struct tunnel_wish back = *wish;
    unsigned number = 1;

    while ((other = names_next(view->names, vm->name, &cursor)) != NULL) {
        number += is_sibling(other, vm->subject, vm->process) && names_is_older(other, vm);
    }
    back.name = out;
    back.process = "";
    back.linked = false;
    for (size_t i = 0; asker != NULL && p->service != NULL && i < p->service->n_networks; i++) {
        (void)snprintf(out, REPLICA_NAME_SIZE, "%s-%.63s-%u.%.100s", vm->name, p->name, number,
                       p->service->networks[i]->name);
        if (replicas_find(view, &back) == vm) {
            return;
        }
    }
    vmid_format(vm->id, out);
}

static bool name_process(const struct tunnel_view *view, const struct tunnel_wish *wish,
                         uint32_t offset, char out[static REPLICA_NAME_SIZE])
{
    struct address_holders holders = {0};
    const Fly__V1__App *app = NULL;

    for (size_t i = 0; (app = view->app_at(view->user, i)) != NULL; i++) {
        addresses_add_holder(&holders, app);
    }
    app = holders.of[offset];
    if (app == NULL || strcmp(app->owner, wish->subject) != 0) {
        return false;
    }
    const Fly__V1__AppProcess *p = NULL;
    for (size_t i = 0; i < app->n_addresses && p == NULL; i++) {
        p = app->addresses[i]->offset == offset
                ? tunnel_process_named(app, app->addresses[i]->process)
                : NULL;
    }
    if (p == NULL ||
        tunnel_access(wish->own_app, replicas_asker(view, wish), app, p) == TUNNEL_NO_PORT) {
        return false;
    }
    if (p->service != NULL) {
        return fly_copy_string(out, REPLICA_NAME_SIZE, p->name);
    }
    (void)snprintf(out, REPLICA_NAME_SIZE, "%.63s.process.%.63s.internal", p->name, app->name);
    return true;
}

bool replicas_name_address(const struct tunnel_view *view, const struct tunnel_wish *wish,
                           uint32_t address, char out[static REPLICA_NAME_SIZE])
{
    if (address - PRIVATE_SUBNET < PRIVATE_REPLICAS_FIRST) {
        return name_process(view, wish, address - PRIVATE_SUBNET, out);
    }
    for (uint32_t i = 0; i < names_count(view->names); i++) {
        const struct named_vm *vm = names_at(view->names, i);
        const Fly__V1__AppProcess *p =
            private_address(vm->id) == address ? reached(view, wish, vm) : NULL;
        if (p != NULL && p->subnet != 0) {
            name_replica(view, wish, vm, p, out);
            return true;
        }
    }
    return false;
}

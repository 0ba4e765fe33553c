#include "node/platform/net/proxy/targets.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/core/ports.h"
#include "node/platform/domains/core/target.h"
#include "node/platform/net/proxy/plan.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

void proxy_targets_clear(struct proxy_targets *all)
{
    free(all->items);
    all->items = NULL;
    all->count = 0;
    all->version++;
}

static size_t seek(const struct proxy_targets *all, const char *backend)
{
    size_t low = 0;

    for (size_t high = all->count; low < high;) {
        const size_t middle = (low + high) / 2;
        if (strcmp(all->items[middle].backend, backend) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const struct proxy_target *proxy_targets_find(const struct proxy_targets *all, const char *backend)
{
    const size_t at = all != NULL ? seek(all, backend) : 0;

    return all != NULL && at < all->count && strcmp(all->items[at].backend, backend) == 0
               ? &all->items[at]
               : NULL;
}

void proxy_targets_add(struct proxy_targets *all, const struct proxy_target *target)
{
    const size_t at = seek(all, target->backend);

    if (proxy_targets_find(all, target->backend) != NULL) {
        return;
    }
    all->items = reallocarray(all->items, all->count + 1, sizeof *target);
    FLY_CHECK(all->items != NULL);
    memmove(all->items + at + 1, all->items + at, (all->count - at) * sizeof *target);
    all->items[at] = *target;
    all->count++;
}

uint64_t proxy_targets_version(const struct proxy_targets *all)
{
    return all != NULL ? all->version : 0;
}

uint16_t proxy_target_port(const struct proxy_target *target, const Fly__V1__App *app,
                           const struct named_vm *vm)
{
    return target_port(app, app_process_by_key(app, vm->process), target->service, target->port);
}

struct copies {
    struct plan_copy *items;
    uint32_t count;
};

static void append(struct copies *all, const struct proxy_target *target, struct plan_copy copy)
{
    (void)fly_copy_string(copy.name, sizeof copy.name, target->backend);
    (void)fly_copy_string(copy.subject, sizeof copy.subject, target->owner);
    all->items = reallocarray(all->items, all->count + 1, sizeof copy);
    FLY_CHECK(all->items != NULL);
    all->items[all->count++] = copy;
}

/* Returns whether a healthy replica has no place, and so needs the node's socket. */
static bool add_replicas(struct copies *all, const struct proxy_target *target,
                         const struct places *p)
{
    const Fly__V1__App *app = p->apps->find(*p->apps->front, target->owner, target->app);
    struct index_cursor cursor = names_find(p->names, target->app);
    struct plan_copy copy;
    bool needs_socket = false;

    for (const struct named_vm *vm; (vm = names_next(p->names, target->app, &cursor)) != NULL;) {
        const uint16_t port =
            strcmp(vm->subject, target->owner) == 0 ? proxy_target_port(target, app, vm) : 0;
        if (port == 0) {
            continue;
        }
        if (places_find_port(p, vm, port, &copy)) {
            append(all, target, copy);
        } else {
            needs_socket = needs_socket || copy.healthy;
        }
    }
    return needs_socket;
}

static void lead_to_dashboard(const struct haproxy_config *config, struct plan_copy *copy)
{
    const struct config_address *at = &config->dashboard;
    const bool ipv6 = strchr(at->host, ':') != NULL;

    (void)snprintf(copy->host, sizeof copy->host, ipv6 ? "[%.45s]" : "%.45s",
                   !at->any ? at->host
                   : ipv6   ? "::1"
                            : "127.0.0.1");
    copy->port = at->port;
    copy->way = config->dashboard_https ? PLAN_LOCAL_TLS : PLAN_PORT;
    copy->healthy = at->port != 0;
}

struct plan_copy *proxy_targets_extend(const struct proxy_targets *all, const struct places *places,
                                       struct plan_copy *copies, uint32_t *count)
{
    struct copies more = {copies, *count};

    if (all == NULL || all->count == 0) {
        return copies;
    }
    for (size_t i = 0; i < all->count; i++) {
        const struct proxy_target *target = &all->items[i];
        struct plan_copy copy = {.local = true, .way = PLAN_SOCKET};
        if (target->dashboard) {
            lead_to_dashboard(all->config, &copy);
        } else {
            copy.healthy = add_replicas(&more, target, places);
        }
        append(&more, target, copy);
    }
    qsort(more.items, more.count, sizeof *more.items, plan_compare);
    *count = more.count;
    return more.items;
}

struct renaming {
    const struct proxy_targets *all;
    traffic_fn *each;
    void *user;
};

static void count_for_app(void *user, const struct traffic *traffic)
{
    const struct renaming *r = user;
    const struct proxy_target *target = proxy_targets_find(r->all, traffic->name);
    struct traffic renamed = *traffic;

    if (target == NULL) {
        r->each(r->user, traffic);
    } else if (!target->dashboard) {
        memcpy(renamed.name, target->app, sizeof renamed.name);
        r->each(r->user, &renamed);
    }
}

void proxy_targets_take_traffic(const struct proxy_targets *all, struct traffic_log *log,
                                traffic_fn *each, void *user)
{
    struct renaming r = {all, each, user};

    traffic_log_take(log, count_for_app, &r);
}

#include "node/platform/net/tunnel/choose.h"

#include <string.h>

#include "node/platform/apps/core/access/entrances.h"
#include "node/platform/apps/core/addresses.h"
#include "node/platform/apps/core/record.h"
#include "node/platform/net/tunnel/replicas.h"
#include "node/platform/net/tunnel/scope.h"
#include "node/platform/runtime/keeper/private_net/link_wire.h"
#include "proto/base/check.h"
#include "proto/model/ports/subnet.h"
#include "proto/model/service.h"

/* The VMs that a wish means. */
struct group {
    const char *owner;
    const char *name;
    const char *process;           /* "": the main process */
    const Fly__V1__App *app;       /* NULL: they are launched VMs */
    const Fly__V1__Service *asker; /* NULL: the VM that asks is no service */
    const char *alias; /* in place of `process`: a name in the asker's networks; or NULL */
};

/* Whether the asker's link may lead to this VM of another user. */
static bool link_admits(const struct tunnel_view *view, const struct tunnel_wish *wish,
                        const Fly__V1__App *own, const struct named_vm *vm)
{
    if (wish->link_owner != NULL && wish->link_owner[0] != '\0') {
        return strcmp(vm->subject, wish->link_owner) == 0;
    }
    if (own != NULL && (wish->own_key != 0 || tunnel_links_to(own, wish->name))) {
        return entrances_link_admits(own, wish->name, vm->subject);
    }
    /* The asker's link has no owner, so only the times tell whom the link named. */
    const Fly__V1__App *app = view->app(view->user, vm->subject, vm->name);
    if (app_has_release(app)) {
        return entrances_vm_link_admits(app, "", wish->own_created_ms);
    }
    return vm->created_ms <= wish->own_created_ms;
}

/* One of the VMs that a link means; NULL: there is none. */
static const struct named_vm *find_first(const struct tunnel_view *view,
                                         const struct tunnel_wish *wish, const Fly__V1__App *own)
{
    struct index_cursor cursor = names_find(view->names, wish->name);
    const struct named_vm *oldest = NULL;
    const struct named_vm *vm = NULL;

    while ((vm = names_next(view->names, wish->name, &cursor)) != NULL) {
        if (strcmp(vm->subject, wish->subject) == 0) {
            return vm;
        }
        if (link_admits(view, wish, own, vm) && (oldest == NULL || names_is_older(vm, oldest))) {
            oldest = vm;
        }
    }
    const struct named_vm *holder = names_holder(view->names, wish->name);
    /* nobody has the name of VMs without ports */
    return holder != NULL && link_admits(view, wish, own, holder) ? holder : oldest;
}

/* A replica whose release has left the record still has its service's names while it stops. */
static const Fly__V1__Service *find_asker(const Fly__V1__App *own, const struct tunnel_wish *wish)
{
    static const Fly__V1__Service removed = {.app = "", .process = ""};
    bool is_main = false;
    const Fly__V1__AppProcess *p = tunnel_process(own, wish->own_key, &is_main);

    if (p == NULL && wish->own_service != NULL && wish->own_service[0] != '\0') {
        p = tunnel_process_named(own, wish->own_service);
        return p != NULL && p->service != NULL ? p->service : &removed;
    }
    return p != NULL ? p->service : NULL;
}

/* False: no service in the asker's networks has the name. */
static bool find_service(const struct tunnel_view *view, const struct tunnel_wish *wish,
                         const Fly__V1__App *own, struct group *out)
{
    const Fly__V1__App *app = own;

    for (size_t i = 0; app != NULL; app = view->app_at(view->user, i++)) {
        if (strcmp(app->owner, wish->subject) == 0 &&
            scope_find(app, out->asker, wish->name) != NULL) {
            *out = (struct group){app->owner, app->name, "", app, out->asker, wish->name};
            return true;
        }
    }
    return false;
}

static const Fly__V1__AppProcess *process_of(const struct group *g)
{
    return g->alias != NULL ? scope_find(g->app, g->asker, g->alias)
                            : tunnel_process_named(g->app, g->process);
}

/* Whether the asker may reach this port of the process. */
static bool admits(const struct group *g, const struct tunnel_wish *wish,
                   const Fly__V1__AppProcess *p, uint32_t port)
{
    if (p == NULL || p->service == NULL) {
        return true;
    }
    const bool inside = strcmp(g->owner, wish->subject) == 0 &&
                        (g->asker != NULL ? service_is_named(g->asker, p->service, NULL)
                                          : strcmp(g->name, wish->own_app) == 0);
    return inside ||
           ((g->asker == NULL || !g->asker->internal) && scope_publishes(p, port, wish->udp));
}

/* False: the VM may not use the name. */
static bool find_group(const struct tunnel_view *view, const struct tunnel_wish *wish,
                       struct group *out)
{
    const Fly__V1__App *own = view->app(view->user, wish->subject, wish->own_app);

    *out = (struct group){wish->subject,         wish->name,
                          wish->process,         view->app(view->user, wish->subject, wish->name),
                          find_asker(own, wish), NULL};
    if (out->asker != NULL && !wish->linked && wish->process[0] == '\0' &&
        find_service(view, wish, own, out)) {
        return true;
    }
    if (wish->linked) {
        const struct named_vm *first =
            app_has_release(out->app) ? NULL : find_first(view, wish, own);
        if (first != NULL) {
            out->owner = first->subject;
            out->app = view->app(view->user, first->subject, wish->name);
        }
    } else if (wish->process[0] == '\0' && tunnel_process_named(own, wish->name) != NULL) {
        if (out->asker != NULL) {
            return false; /* the two services share no network */
        }
        *out = (struct group){wish->subject, wish->own_app, wish->name, own, NULL, NULL};
    } else if (strcmp(wish->name, wish->own_app) != 0 &&
               !tunnel_links_to(out->app, wish->own_app)) {
        return false;
    }
    return (out->process[0] == '\0' || process_of(out) != NULL) &&
           (wish->linked || admits(out, wish, process_of(out), 0));
}

/* An alias may end like the name of a network, so the whole name comes first. `out` borrows
 * `buffer`. */
static bool find_name(const struct tunnel_view *view, const struct tunnel_wish *wish,
                      char buffer[static REPLICA_NAME_SIZE], struct group *out)
{
    if (find_group(view, wish, out)) {
        return true;
    }
    const struct tunnel_wish plain = replicas_drop_network(view, wish, buffer);
    return plain.name == buffer && find_group(view, &plain, out);
}

bool tunnel_knows(const struct tunnel_view *view, const struct tunnel_wish *wish)
{
    char buffer[REPLICA_NAME_SIZE];
    struct group group;

    return replicas_find(view, wish) != NULL || find_name(view, wish, buffer, &group);
}

/* Whether the router lets the asker reach all versions of the process alike. If not, the relays
 * choose among the replicas. The relays also know the links of an asker that has left its record.
 */
static bool is_routed(const struct tunnel_view *view, const struct tunnel_wish *wish,
                      const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    const Fly__V1__AppProcess *asker = replicas_asker(view, wish);
    const enum tunnel_access access = tunnel_access(wish->own_app, asker, app, p);

    for (int i = 0; i < 2; i++) {
        const Fly__V1__AppProcess *version = app_process_named(tunnel_release(app, i), p->name);
        if (version != NULL &&
            (version->subnet == 0 || tunnel_access(wish->own_app, asker, app, version) != access)) {
            return false;
        }
    }
    return access != TUNNEL_NO_PORT;
}

/* Several services may have one alias. */
static bool means(const struct group *g, const Fly__V1__AppRelease *release, size_t index)
{
    const Fly__V1__AppProcess *p = release->processes[index];

    return g->alias != NULL        ? scope_means(g->asker, g->alias, p)
           : g->process[0] == '\0' ? index == 0
                                   : strcmp(p->name, g->process) == 0;
}

/* A name that a rollout moves to another process is relayed, so that it keeps leading to the old
 * replicas until the new ones run. */
static size_t group_addresses(const struct tunnel_view *view, const struct tunnel_wish *wish,
                              const struct group *g, uint32_t out[static LINK_ADDRESSES_MAX])
{
    struct address_holders holders = {0};
    const Fly__V1__App *app = NULL;
    uint32_t lists[2][LINK_ADDRESSES_MAX] = {{0}};
    size_t counts[2] = {0};

    for (size_t i = 0; (app = view->app_at(view->user, i)) != NULL; i++) {
        addresses_add_holder(&holders, app);
    }
    for (int i = 0; i < 2; i++) {
        const Fly__V1__AppRelease *release = tunnel_release(g->app, i);
        for (size_t k = 0; release != NULL && k < release->n_processes; k++) {
            if (!means(g, release, k)) {
                continue;
            }
            const uint32_t address = addresses_find(&holders, g->app, release->processes[k]->name);
            if (counts[i] == LINK_ADDRESSES_MAX || address == 0 ||
                !is_routed(view, wish, g->app, release->processes[k])) {
                return 0;
            }
            lists[i][counts[i]++] = address;
        }
    }
    if (counts[0] > 0 && counts[1] > 0 && memcmp(lists[0], lists[1], sizeof lists[0]) != 0) {
        return 0;
    }
    memcpy(out, lists[counts[0] == 0], sizeof lists[0]);
    return counts[counts[0] == 0];
}

size_t tunnel_addresses(const struct tunnel_view *view, const struct tunnel_wish *wish,
                        uint32_t out[static LINK_ADDRESSES_MAX])
{
    char buffer[REPLICA_NAME_SIZE];
    const struct named_vm *vm = replicas_find(view, wish);
    bool is_main = false;
    struct group g;

    if (vm != NULL) { /* the router lets no caller reach a release command */
        const Fly__V1__App *app = view->app(view->user, vm->subject, vm->name);
        const Fly__V1__AppProcess *p = tunnel_process(app, vm->process, &is_main);
        out[0] = private_address(vm->id);
        return p->subnet != 0 && !app_is_command(app, p);
    }
    return find_name(view, wish, buffer, &g) && strcmp(g.owner, wish->subject) == 0 &&
                   process_of(&g) != NULL && !g.app->unmanaged
               ? group_addresses(view, wish, &g, out)
               : 0;
}

static bool is_member(const struct group *g, const struct tunnel_wish *wish,
                      const struct named_vm *vm)
{
    const Fly__V1__AppProcess *first = tunnel_process_named(g->app, "");
    bool is_main = false;

    if (strcmp(vm->subject, g->owner) != 0) {
        return false;
    }
    if (first == NULL) {
        return true;
    }
    const Fly__V1__AppProcess *p = tunnel_process(g->app, vm->process, &is_main);
    if ((p == NULL && first->service != NULL) || !admits(g, wish, p, wish->port)) {
        return false;
    }
    if (g->alias != NULL) {
        return p != NULL && scope_means(g->asker, g->alias, p);
    }
    if (p == NULL) { /* it was launched, or the record does not know its release */
        is_main = vm->port != 0 || !first->web;
        p = is_main ? first : NULL;
    }
    return g->process[0] == '\0' ? is_main : p != NULL && strcmp(p->name, g->process) == 0;
}

struct tally {
    uint32_t members;
    int rank;      /* the best */
    uint32_t best; /* how many members have it */
};

/* Returns the `skip`th member that has the rank `wanted`, or NULL after it has counted all. */
static const struct named_vm *survey(const struct tunnel_view *view, const struct group *g,
                                     const struct tunnel_wish *wish, int wanted, uint32_t skip,
                                     struct tally *tally)
{
    struct index_cursor cursor = names_find(view->names, g->name);
    const struct named_vm *vm = NULL;

    *tally = (struct tally){.members = 0};
    while ((vm = names_next(view->names, g->name, &cursor)) != NULL) {
        if (!is_member(g, wish, vm)) {
            continue;
        }
        const int rank = tunnel_rank(view, vm);
        if (rank == wanted && skip-- == 0) {
            return vm;
        }
        tally->members++;
        tally->best = rank > tally->rank ? 1 : tally->best + (rank == tally->rank);
        tally->rank = rank > tally->rank ? rank : tally->rank;
    }
    return NULL;
}

static const struct named_vm *choose_member(const struct tunnel_view *view,
                                            const struct tunnel_wish *wish, uint32_t chance,
                                            struct fly_error *error)
{
    char buffer[REPLICA_NAME_SIZE];
    struct tally tally;
    struct group g;

    if (!find_name(view, wish, buffer, &g)) {
        (void)fly_error_set(error, FLY_NOT_FOUND, "no process or linked app has this name");
        return NULL;
    }
    (void)survey(view, &g, wish, -1, 0, &tally);
    if (tally.rank > 0) {
        FLY_CHECK(tally.best > 0);
        return survey(view, &g, wish, tally.rank, chance % tally.best, &tally);
    }
    const Fly__V1__AppProcess *p = process_of(&g);
    if (!admits(&g, wish, p, wish->port)) {
        (void)fly_error_set(error, FLY_PERMISSION_DENIED,
                            "the service %s does not publish this port", p->name);
    } else if (p != NULL && (p->waiting || p->completed || p->stopped)) {
        (void)fly_error_set(error, FLY_FAILED_PRECONDITION, "the service %s %s", p->name,
                            p->stopped   ? "is stopped"
                            : p->waiting ? "waits for its dependencies"
                                         : "has completed");
    } else if (p != NULL && p->count > 0 && (tally.members == 0 || g.app->rollout != NULL)) {
        (void)fly_error_set(error, FLY_UNAVAILABLE, "no replica is running: " LINK_STARTING);
    } else if (tally.members > 0) {
        (void)fly_error_set(error, FLY_FAILED_PRECONDITION, "the VM is not running");
    } else {
        (void)fly_error_set(error, FLY_NOT_FOUND, "%s",
                            p != NULL ? "the process is scaled to 0" : "no VM has this name");
    }
    return NULL;
}

const struct named_vm *tunnel_choose(const struct tunnel_view *view, const struct tunnel_wish *wish,
                                     uint32_t chance, struct fly_error *error)
{
    const struct named_vm *vm = replicas_find(view, wish);

    return vm != NULL ? vm : choose_member(view, wish, chance, error);
}

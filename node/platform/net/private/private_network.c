#include "node/platform/net/private/private_network.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/apps/core/record.h"
#include "node/platform/net/private/carrier.h"
#include "node/platform/net/private/overlap.h"
#include "node/platform/net/private/router_plan.h"
#include "node/platform/net/tunnel/where.h"
#include "node/platform/runtime/keeper/net/proxy_path.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/model/ports/subnet.h"
#include "proto/model/vmid.h"

enum {
    REFRESH_MS = 10000,
    BUSY_MS = 50,
    FAILED_MS = 1000,
    PROBE_MS = 250,
    REFUSALS_MAX = 3, /* of plans in a row, before deploys fail */
    VMS_PER_MS = 200, /* a large table is examined less often */
    /* After its start, a node waits this long for the VMs of hosts that may be down, and for the
     * lists of those that are up. */
    ABSENT_HOSTS_MS = 5000,
    LISTS_MS = 30000,
};

struct private_network {
    struct private_network_config config;
    struct owners owners;
    struct carrier *carrier;
    bool stopped;
    bool active; /* NAT is asked for, or there has been a routed replica on this host */
    int64_t began_ms;
    bool complete;

    uint64_t names_version;
    uint64_t apps_version;
    bool stale;        /* the owners, and so the plan */
    int64_t update_ms; /* not before */
    bool unsent;
    int64_t send_ms; /* not before, while `unsent`; otherwise the next refresh */
    bool asking;
    bool device_is_old; /* it is from before this agent, whose router may be another */
    uint8_t *plan;      /* as it was sent last; NULL: the agent may not have it */
    size_t plan_size;
    struct fly_error fault;
    uint32_t failures;
    uint32_t refusals;         /* the failures that were not just the agent's absence */
    bool obstacle_changed;     /* since the last tick */
    struct private_set sent;   /* this host's replicas in `plan` */
    struct private_set routed; /* those in the last plan that the agent accepted */

    struct proxy_access proxy;
    struct host_network facts; /* without the fault */
    int64_t overlap_ms;        /* when to look again */
};

struct private_network *private_network_create(const struct private_network_config *config)
{
    struct private_network *p = calloc(1, sizeof *p);

    FLY_CHECK(p != NULL);
    p->config = *config;
    p->carrier = carrier_create(&(struct carrier_config){.node = &p->config.node,
                                                         .owners = &p->owners,
                                                         .directory = config->directory,
                                                         .accepts = config->accepts});
    p->device_is_old = true;
    p->began_ms = fly_clock_boot_ms();
    p->stale = true;
    p->active = config->nat;
    return p;
}

static void forget_plan(struct private_network *p, int64_t pause_ms)
{
    free(p->plan);
    p->plan = NULL;
    p->unsent = true;
    p->send_ms = fly_clock_boot_ms() + pause_ms;
}

static bool has_vm_on(const struct names *names, const char *name, uint32_t slice)
{
    struct index_cursor cursor = names_find(names, name);
    const struct named_vm *vm = NULL;

    while ((vm = names_next(names, name, &cursor)) != NULL && vmid_tag(vm->id) != slice) {
    }
    return vm != NULL;
}

/* A host whose carrier is connected is up, although its node may be restarting too. */
static bool knows_all_hosts(const struct private_network *p, const struct tunnel_view *view,
                            int64_t age_ms)
{
    const Fly__V1__App *app = NULL;

    for (size_t i = 0; (app = view->app_at(view->user, i)) != NULL; i++) {
        for (size_t k = 0; app->n_addresses > 0 && k < app->n_slots; k++) {
            const Fly__V1__AppSlot *slot = app->slots[k];
            if (slot->slice != p->config.node.tag && app_slot_in(slot, SLOTS_RUNNING) &&
                (age_ms < ABSENT_HOSTS_MS || carrier_is_linked(p->carrier, slot->slice)) &&
                !has_vm_on(view->names, app->name, slot->slice)) {
                return false;
            }
        }
    }
    return true;
}

static bool is_complete(const struct private_network *p, const struct tunnel_view *view,
                        int64_t now_ms)
{
    const int64_t age_ms = now_ms - p->began_ms;

    return age_ms >= LISTS_MS ||
           (registry_complete(p->config.node.registry) && knows_all_hosts(p, view, age_ms));
}

static bool is_lost(const void *carrier, uint32_t tag)
{
    return carrier_is_lost(carrier, tag);
}

static void fail(struct private_network *p, const struct fly_error *error)
{
    if (strcmp(p->fault.text, error->text) != 0) {
        fly_log_warn("network.not_applied", F_STR("error", error->text),
                     F_STR("effect", "new replicas on this host cannot reach other replicas"));
    }
    p->fault = *error;
    p->failures++;
    if (error->status == FLY_FAILED_PRECONDITION || error->status == FLY_INVALID_ARGUMENT) {
        p->refusals++;
        p->obstacle_changed = p->obstacle_changed || p->refusals == REFUSALS_MAX;
    }
    forget_plan(p, p->failures > 1 ? FAILED_MS : BUSY_MS);
}

static void note_callers(const Fly__V1__NetworkPlan *plan, struct private_set *out)
{
    memset(out, 0, sizeof *out);
    for (size_t i = 0; i < plan->n_callers; i++) {
        for (size_t k = 0; k < plan->callers[i]->n_addresses; k++) {
            private_set_add(out, plan->callers[i]->addresses[k]);
        }
    }
}

static void send_plan(struct private_network *p, const struct tunnel_view *view, int64_t now_ms)
{
    const struct router_view v = {view, &p->owners, p->config.node.tag, is_lost, p->carrier};
    Fly__V1__NetworkPlan *plan = router_plan_make(&v);
    const bool refresh = !p->unsent;
    const bool lacks_device = p->config.node.links != NULL && !carrier_has_device(p->carrier);
    struct fly_error error;

    plan->partial = !p->complete;
    plan->nat = p->config.nat;
    proxy_access_ask(&p->proxy, plan);
    /* The agent gives no second device of one router. */
    plan->wants_device =
        lacks_device || (p->config.node.links != NULL && (p->device_is_old || refresh));
    const size_t size = fly__v1__network_plan__get_packed_size(plan);
    uint8_t *packed = malloc(size + 1);
    FLY_CHECK(packed != NULL);
    (void)fly__v1__network_plan__pack(plan, packed);
    p->unsent = false;
    p->send_ms = now_ms + (plan->partial ? 2 * BUSY_MS : lacks_device ? FAILED_MS : REFRESH_MS);
    note_callers(plan, &p->sent);
    fly__v1__network_plan__free_unpacked(plan, NULL);
    const bool same = p->plan != NULL && size == p->plan_size && memcmp(packed, p->plan, size) == 0;
    free(p->plan);
    p->plan = packed;
    p->plan_size = size;
    if (size > AGENT_BYTES_MAX) {
        (void)fly_error_set(&error, FLY_FAILED_PRECONDITION,
                            "this host's users have too many routed replicas");
        fail(p, &error);
    } else if (refresh || !same) {
        p->asking = p->config.ask(p->config.node.user, (struct fly_bytes){packed, size});
        if (!p->asking) {
            forget_plan(p, BUSY_MS);
        }
    }
}

static void take_report(struct private_network *p, struct fly_bytes packed)
{
    struct host_network *facts = &p->facts;
    Fly__V1__NetworkReport *report =
        fly__v1__network_report__unpack(NULL, packed.size, packed.data);
    const struct host_network before = *facts;

    if (report == NULL) {
        return;
    }
    proxy_access_take(&p->proxy, report);
    if (p->proxy.checking && p->send_ms > fly_clock_boot_ms() + PROBE_MS) {
        p->send_ms = fly_clock_boot_ms() + PROBE_MS;
    }
    facts->nat = report->nat;
    (void)fly_copy_string(facts->nat_obstacle, sizeof facts->nat_obstacle, report->obstacle);
    (void)fly_copy_string(facts->nat_fix, sizeof facts->nat_fix, report->fix);
    (void)snprintf(facts->proxy_obstacle, sizeof facts->proxy_obstacle, "%s",
                   report->proxy_obstacle);
    fly__v1__network_report__free_unpacked(report, NULL);
    if (facts->nat && !before.nat) {
        fly_log_info("network.nat", F_STR("effect", "routed replicas use the kernel's NAT"));
    } else if (facts->nat_obstacle[0] != '\0' &&
               strcmp(facts->nat_obstacle, before.nat_obstacle) != 0) {
        fly_log_warn("network.no_nat", F_STR("reason", facts->nat_obstacle),
                     F_STR("effect", "routed replicas use slirp4netns"));
    }
}

void private_network_told(struct private_network *p, const struct agent_told *told)
{
    p->asking = false;
    if (told->error.status == FLY_OK) {
        p->fault = told->error;
        p->fault.text[0] = '\0';
        p->obstacle_changed = p->obstacle_changed || p->refusals >= REFUSALS_MAX;
        p->failures = p->refusals = 0;
        p->routed = p->sent;
        take_report(p, told->bytes);
        p->device_is_old = false;
    } else if (!p->stopped) {
        fail(p, &told->error);
    }
}

static void mark_unsent(struct private_network *p)
{
    p->send_ms = p->unsent ? p->send_ms : 0;
    p->unsent = true;
}

static bool update_owners(struct private_network *p, const struct tunnel_view *view, int64_t now_ms)
{
    const bool outranked = owners_update(&p->owners, view, p->config.node.tag, now_ms);

    for (size_t i = 0; i < p->owners.count && !p->active; i++) {
        const struct address_owner *owner = &p->owners.list[i];
        p->active = vmid_tag(owner->vm.id) == p->config.node.tag && owner->process[0] != '\0';
    }
    carrier_learn(p->carrier);
    p->stale = false;
    p->update_ms = now_ms + names_count(view->names) / VMS_PER_MS;
    mark_unsent(p);
    return outranked;
}

bool private_network_tick(struct private_network *p, int64_t now_ms)
{
    if (p == NULL || p->stopped) {
        return false;
    }
    const struct tunnel_view view = where_view(&p->config.node);
    const uint64_t apps_version = p->config.apps_version(p->config.node.user);

    p->stale = p->stale || apps_version != p->apps_version ||
               names_version(view.names) != p->names_version;
    p->apps_version = apps_version;
    p->names_version = names_version(view.names);
    const bool outranked = p->stale && now_ms >= p->update_ms && update_owners(p, &view, now_ms);
    p->complete = p->complete || (!p->stale && is_complete(p, &view, now_ms));
    if (carrier_tick(p->carrier, p->complete, now_ms)) {
        mark_unsent(p);
    }
    if (p->active && !p->stale && !p->asking && now_ms >= p->send_ms) {
        send_plan(p, &view, now_ms);
    }
    if (!p->active && !p->stale && registry_complete(p->config.node.registry)) {
        proxy_access_rest(&p->proxy);
    }
    const bool changed = outranked || p->obstacle_changed;
    p->obstacle_changed = false;
    return changed;
}

int64_t private_network_deadline(const struct private_network *p)
{
    if (p == NULL || p->stopped) {
        return INT64_MAX;
    }
    const bool stale = p->stale || p->config.apps_version(p->config.node.user) != p->apps_version ||
                       names_version(registry_names(p->config.node.registry)) != p->names_version;
    const int64_t own_ms = stale ? p->update_ms : p->active && !p->asking ? p->send_ms : INT64_MAX;
    const int64_t carrier_ms = carrier_deadline(p->carrier);

    return own_ms < carrier_ms ? own_ms : carrier_ms;
}

void private_network_move(struct private_network *p)
{
    if (p != NULL) {
        carrier_move(p->carrier);
    }
}

void private_network_again(struct private_network *p)
{
    if (p != NULL) {
        p->device_is_old = true;
        forget_plan(p, 0);
        p->facts.nat = false;
    }
}

void private_network_take_device(struct private_network *p, int fd)
{
    if (p != NULL) {
        carrier_take_device(p->carrier, fd);
    } else {
        (void)close(fd);
    }
}

void private_network_take_socket(struct private_network *p, int fd)
{
    if (p != NULL) {
        carrier_take_socket(p->carrier, fd);
    } else {
        (void)close(fd);
    }
}

void private_network_serve(struct private_network *p, struct rpc_call *call, struct fly_bytes key)
{
    if (p != NULL) {
        carrier_serve(p->carrier, call, key);
    } else {
        rpc_call_reply(call, NULL);
    }
}

const struct proxy_access *private_network_add_proxy(struct private_network *p, const char *bind)
{
    if (p == NULL) {
        return NULL;
    }
    p->proxy = (struct proxy_access){
        .tag = p->config.node.tag, .web_caller = proxy_path_web_caller(bind), .wanted = true};
    return &p->proxy;
}

bool private_network_outranks(const struct private_network *p, uint64_t vm)
{
    return p != NULL && owners_outrank(&p->owners, registry_names(p->config.node.registry), vm);
}

bool private_network_omits(const struct private_network *p, uint64_t vm)
{
    return p != NULL && p->refusals > 0 && !private_set_has(&p->routed, private_address(vm));
}

const char *private_network_obstacle(const struct private_network *p)
{
    return p != NULL && p->refusals >= REFUSALS_MAX ? p->fault.text : NULL;
}

const char *private_network_fault(const struct private_network *p)
{
    return p != NULL && p->failures > 1 ? p->fault.text : NULL;
}

void private_network_describe(struct private_network *p, struct host_network *out)
{
    const char *fault = private_network_fault(p);
    const int64_t now_ms = fly_clock_boot_ms();

    if (p == NULL) {
        return;
    }
    if (now_ms >= p->overlap_ms) {
        overlap_find(p->facts.overlap, sizeof p->facts.overlap);
        p->overlap_ms = now_ms + REFRESH_MS;
    }
    *out = p->facts;
    (void)fly_copy_string(out->fault, sizeof out->fault, fault != NULL ? fault : "");
    carrier_describe_fault(p->carrier, now_ms, out->carrier_fault, sizeof out->carrier_fault);
}

void private_network_stop(struct private_network *p, bool for_good)
{
    if (p != NULL) {
        p->stopped = true;
        carrier_stop(p->carrier, for_good);
    }
}

void private_network_destroy(struct private_network *p)
{
    if (p != NULL) {
        carrier_destroy(p->carrier);
        owners_fini(&p->owners);
        free(p->plan);
        free(p);
    }
}

/*
 * node_programs - what the agent is told of the slice's log: the VMs in which something runs, and
 * the leases of those that another host would start (proto/model/failover.h).
 */
#include "node/cluster/peers/log_page.h"
#include "node/platform/apps/host/front_failover.h"
#include "node/platform/apps/host/host.h"
#include "node/platform/parts.h"
#include "node/slice/cookie.h"
#include "proto/base/clock_watch.h"
#include "proto/base/log.h"
#include "proto/base/sleep_time.h"
#include "proto/model/app/extra_server.h"
#include "proto/model/failover.h"
#include "proto/model/vmid.h"

enum { CLOCK_MS = 1000, HURRY_MS = 200, HURRY_UNHEALTHY_MS = 1000 };

enum { RENEWALS = 5 /* in the time of one lease */ };

static uint32_t place_of(const struct node_programs *p, uint64_t vm)
{
    uint32_t at = 0;

    while (at < p->count && p->vms[at] != vm) {
        at++;
    }
    return at;
}

static void forget(struct node *n, uint64_t vm)
{
    struct node_programs *p = &n->platform->programs;
    const uint32_t at = place_of(p, vm);

    if (at < p->count) {
        p->vms[at] = p->vms[--p->count];
    }
    agent_gone(n->platform->agent.agent, vm);
}

/* When its lease ends; 0: it needs none. */
static int64_t lease_ms(struct node_programs *p, const struct slice_record *r)
{
    const int64_t ms = failover_lease_ms(failover_seconds(r->labels));

    if (ms == 0) {
        return 0;
    }
    const int64_t renew_ms = p->proved_ms != 0 ? p->proved_ms + ms / RENEWALS : 1;
    p->renew_ms = p->renew_ms == 0 || renew_ms < p->renew_ms ? renew_ms : p->renew_ms;
    return p->proved_ms != 0 ? p->proved_ms + ms : 1;
}

/* --- restarts --- */

static bool is_restarting(const struct slice_record *r)
{
    return r->state == VM_CREATING && r->turn > 1 && r->seen.restarts == 0 &&
           r->seen.reason == FLY__V1__VM_REASON__VM_REASON_NONE;
}

/* Returns whether the VM may be restarting, and then plans the next look at it. The log shows a
 * keeper's own restart only as an unhealthy VM, and that state can last. */
static bool watch_restart(struct node_programs *p, const struct slice_record *r, int64_t now_ms)
{
    const int64_t due_ms = now_ms + (is_restarting(r) ? HURRY_MS : HURRY_UNHEALTHY_MS);

    if (!is_restarting(r) && (r->state != VM_STARTED || r->seen.healthy)) {
        return false;
    }
    p->hurry_ms = p->hurry_ms == 0 || due_ms < p->hurry_ms ? due_ms : p->hurry_ms;
    return true;
}

static bool is_reachable(const void *user, uint64_t vm)
{
    const struct node *n = user;
    const struct gossip_member *host = directory_host(&n->directory, vmid_tag(vm));

    return place_of(&n->platform->programs, vm) < n->platform->programs.count ||
           (host != NULL && directory_serves(host));
}

/* A keeper drains fully unless it hears that visitors wait. The other replica can fail during the
 * drain, so the node decides again until the restart has ended. */
static void hurry_restarts(struct node *n, int64_t now_ms)
{
    struct node_programs *p = &n->platform->programs;

    if (p->hurry_ms == 0 || now_ms < p->hurry_ms) {
        return;
    }
    struct owner *owner = n->platform->agent.told ? host_owner(n->host) : NULL;
    p->hurry_ms = 0;
    for (uint32_t at = 0; owner != NULL && at < p->count; at++) {
        const struct slice_state *s = owner_state(owner);
        const uint32_t slot = slice_vm_find(s, p->vms[at]);
        if (slot == SLICE_NONE || !watch_restart(p, slice_record_at(s, slot), now_ms)) {
            continue;
        }
        if (!names_other_serves(registry_names(n->platform->registry), p->vms[at], is_reachable,
                                n)) {
            log_pages_order(n->platform->agent.logs, p->vms[at], "hurry_restart");
        }
    }
}

/* --- the log --- */

static void tell(struct node *n, const struct slice_state *s, const struct slice_record *r)
{
    struct node_programs *p = &n->platform->programs;
    const int64_t age_ms = clock_watch_age_ms(r->created_ms);

    if (r->kind != RECORD_VM || !workload_given(&r->workload)) {
        return;
    }
    if (r->state == VM_DESTROYED) {
        forget(n, r->vm);
        return;
    }
    if (place_of(p, r->vm) == p->count && p->count < AGENT_VMS_MAX) {
        p->vms[p->count++] = r->vm;
    }
    (void)watch_restart(p, r, host_now().boot_ms);
    struct agent_vm vm = {.id = r->vm,
                          .workload = r->workload,
                          .cores = r->cores,
                          .memory_bytes = r->memory_bytes,
                          .reservation = r->reservation,
                          .machine_memory_bytes = slice_machine_at(s, r->machine)->memory_bytes,
                          .want = r->want,
                          .turn = r->turn,
                          .seq = r->seq,
                          .state = r->state,
                          .seen = r->seen,
                          .age_ms = age_ms,
                          .is_extra = extra_server_is(r->labels),
                          .lease_ms = lease_ms(p, r)};
    (void)fly_copy_string(vm.name, sizeof vm.name, r->name);
    if (r->turn == 1 && r->state == VM_CREATING && r->seen.restarts == 0 &&
        sleep_label_has(r->labels)) {
        vm.seen.reason = FLY__V1__VM_REASON__VM_REASON_SLEEPING; /* it begins asleep */
    }
    if (front_failover_given_up(r)) {
        agent_gone(n->platform->agent.agent, r->vm);
    } else if (!agent_want(n->platform->agent.agent, &vm) &&
               agent_phase(n->platform->agent.agent) == AGENT_READY) {
        fly_log_warn("agent.full", F_STR("vm", r->name));
    }
}

void node_programs_event(struct node *n, const struct event *event)
{
    struct owner *owner =
        n->platform->agent.told && event->vm != 0 ? host_ready_owner(n->host) : NULL;

    if (event->vm != 0 && event->want != 0) {
        node_cache_event(n, event->vm);
        reconciler_wake(n->front);
    }
    if (owner != NULL) {
        const struct slice_state *s = owner_state(owner);
        tell(n, s, slice_record_at(s, slice_vm_find(s, event->vm)));
    }
}

void node_programs_tell(struct node *n, const struct slice_state *s)
{
    struct node_programs *p = &n->platform->programs;

    /* another node may have led for so long that the log has forgotten what it destroyed */
    for (uint32_t at = p->count; at-- > 0;) {
        if (slice_record_at(s, slice_vm_find(s, p->vms[at]))->state == VM_DESTROYED ||
            slice_vm_find(s, p->vms[at]) == SLICE_NONE) {
            forget(n, p->vms[at]);
        }
    }
    for (uint32_t slot = 0; slot < slice_record_slots(s); slot++) {
        if (slice_vm_runs(s, slot) && slice_record_at(s, slot)->state != VM_DESTROYED) {
            tell(n, s, slice_record_at(s, slot));
        }
    }
    agent_settled(n->platform->agent.agent); /* and what was destroyed before can go */
}

/* A long downtime adds to the VMs' ages at the moment when the clock settles. */
static void follow_clock(struct node *n, int64_t now_ms)
{
    struct node_programs *p = &n->platform->programs;

    if (now_ms < p->clock_ms || !n->platform->agent.told || host_ready_owner(n->host) == NULL) {
        return;
    }
    const bool was_unsettled = p->clock_unsettled;
    p->clock_ms = now_ms + CLOCK_MS;
    p->clock_unsettled = !clock_watch_is_settled();
    if (was_unsettled && !p->clock_unsettled) {
        node_programs_tell(n, host_state(n->host));
    }
}

/* --- leases --- */

static int64_t renewal_deadline(const struct node *n)
{
    const struct node_programs *p = &n->platform->programs;
    const bool may_ask = n->platform->agent.told && p->asked_ms == 0 && host_owner(n->host) != NULL;

    return p->renew_ms != 0 && may_ask ? p->renew_ms : INT64_MAX;
}

int64_t node_programs_deadline(const struct node *n)
{
    const int64_t hurry_ms = n->platform->programs.hurry_ms;

    return hurry_ms != 0 && hurry_ms < renewal_deadline(n) ? hurry_ms : renewal_deadline(n);
}

/* An owner answers about a VM that it does not have only when it has proved that it leads. */
void node_programs_turn(struct node *n, struct owner_now now)
{
    const struct owner_call question = {
        .kind = OWNER_DESTROY, .cookie = cookie_encode((struct cookie){.kind = COOKIE_LEASE})};

    follow_clock(n, now.boot_ms);
    hurry_restarts(n, now.boot_ms);
    if (renewal_deadline(n) <= now.boot_ms) {
        n->platform->programs.asked_ms = now.boot_ms;
        host_call(n->host, &question, now);
    }
}

void node_programs_proved(struct node *n, const struct owner_answer *answer, struct owner_now now)
{
    struct node_programs *p = &n->platform->programs;
    struct owner *owner = n->platform->agent.told ? host_owner(n->host) : NULL;
    const int64_t asked_ms = p->asked_ms;

    p->asked_ms = 0;
    if (answer->code != OWNER_NOT_FOUND || owner == NULL) {
        p->renew_ms = now.boot_ms + failover_lease_ms(FAILOVER_MIN_S) / RENEWALS;
        return;
    }
    /* With a failed disk the leases run out, and this node gives their VMs up as a standby would.
     */
    p->proved_ms = n->platform->disk.failed && p->proved_ms != 0 ? p->proved_ms : asked_ms;
    p->renew_ms = 0;
    const struct slice_state *s = owner_state(owner);
    for (uint32_t at = p->count; at-- > 0;) {
        const uint32_t slot = slice_vm_find(s, p->vms[at]);
        if (failover_seconds(slice_record_at(s, slot)->labels) != 0) {
            tell(n, s, slice_record_at(s, slot));
            front_failover_look(n->front, owner, slot, asked_ms - p->proved_ms, now);
        }
    }
    if (n->platform->disk.failed && p->renew_ms != 0) {
        p->renew_ms = now.boot_ms + failover_lease_ms(FAILOVER_MIN_S) / RENEWALS;
    }
}

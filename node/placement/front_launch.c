/*
 * front_launch - Launch and Cancel at the edge: a call becomes a launch machine, the machine's
 * calls go to owners, its end becomes the answer.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/placement/core/together.h"
#include "node/placement/feature_state.h"
#include "node/placement/front_barred.h"
#include "node/placement/front_key.h"
#include "node/placement/front_line.h"
#include "node/placement/front_named.h"
#include "node/placement/front_obstacles.h"
#include "node/placement/front_quota.h"
#include "node/placement/front_size.h"
#include "node/placement/front_succession.h"
#include "node/placement/front_terms.h"
#include "node/placement/front_times.h"
#include "node/placement/front_where.h"
#include "node/placement/launch.h"
#include "node/server/handler.h"
#include "node/server/machine_details.h"
#include "node/server/steps.h"
#include "node/server/version_gate.h"
#include "node/slice/core/base/limits.h"
#include "node/slice/failpoint.h"
#include "node/slice/host.h"
#include "node/successor/key_home.h"
#include "node/vms/replacement.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/time.h"
#include "proto/model/workload.h"

_Static_assert((int)LAUNCH_TRIES_MAX + 8 <= (int)COOKIE_STEPS_MAX, "a launch's cookies are steps");
_Static_assert((int)FRONT_LAUNCHES_MAX <= (int)COOKIE_PLACES_MAX, "a launch's slot fits");

static void refuse_invalid(struct rpc_call *call, const char *what, const char *hint)
{
    front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, hint,
                 "%s", what);
}

static void refuse_in_dispute(struct rpc_call *call)
{
    struct refusal r;

    refusal_set(&r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_NONE, true,
                "`flyrpc doctor` names the two sides", HOST_DISPUTED);
    refusal_send(call, &r);
}

/* How many VMs the first part of a LaunchMany wants; 0: it is another method. */
static uint32_t count_of(const struct rpc_call *call)
{
    const Fly__V1__RunRequest *q = (const Fly__V1__RunRequest *)rpc_call_request(call);

    return rpc_call_method(call) != &rpc_edge_launch_many ? 0 : q->count > 0 ? q->count : 1;
}

void front_launch_reply(struct front *f, struct launch_slot *slot)
{
    const struct launch_result *result = &slot->launch.result;
    char keys[FLY_WHERE_SIZE];
    struct vm_place place;
    struct vm_message vm;

    front_vm_fill_place(f, &vm, &result->vm, &place);
    Fly__V1__LaunchReply reply = FLY__V1__LAUNCH_REPLY__INIT;
    steps_put_vm(f->steps, rpc_call_trace(slot->call), result->vm_id);
    reply.vm = &vm.pb;
    reply.replayed = result->replayed;
    reply.tries = result->tries;
    reply.unknown_keys = front_where_ignored_keys(f, slot->call, &slot->launch.spec, keys);
    if (result->replayed) {
        replacement_reply(f, slot->call, &reply.base);
    } else {
        rpc_call_reply(slot->call, &reply.base);
    }
}

/* The slice that failed the launch; 0: only the catalog says that one is unavailable. */
static uint32_t find_failed_slice(const struct launch_result *result)
{
    for (uint32_t i = 0; i <= result->region; i++) {
        if (result->full[i].silent != 0) {
            return result->full[i].silent;
        }
    }
    return result->code == OWNER_ELSEWHERE ? 0 : result->blamed;
}

void front_launch_refuse(struct front *f, struct launch_slot *slot, struct refusal *r)
{
    if (slot->launch.spec.probed_ms != 0 &&
        placement_state(f)->resume_probe(f, slot->call, &slot->launch.spec, r)) {
        return;
    }
    if (r->status == FLY_UNAVAILABLE && !r->settled &&
        f->config.defer(f->config.agent_user, slot->call,
                        find_failed_slice(&slot->launch.result))) {
        return;
    }
    front_barred_explain(f, &slot->launch.spec, r);
    front_obstacles_refuse(f, slot->call, &slot->launch.spec, r);
}

static void launch_finish(struct front *f, struct launch_slot *slot)
{
    const struct launch_result *result = &slot->launch.result;
    struct refusal r;

    if (slot->together != NULL) {
        placement_state(f)->parts->ended(f, slot);
        return;
    }
    if (slot->may_change_key && result->end == LAUNCH_NOT_DONE && result->code != OWNER_ELSEWHERE) {
        placement_state(f)->next_due_ms = 0; /* the next tick calls change_key */
        return;
    }
    if (result->end == LAUNCH_OK) {
        front_launch_reply(f, slot);
    } else if (launch_kept(&slot->launch)) {
        const Fly__V1__KeepReleaseReply reply = FLY__V1__KEEP_RELEASE_REPLY__INIT;
        rpc_call_reply(slot->call, &reply.base);
    } else if (result->end == LAUNCH_NOT_DONE) {
        front_launch_say(f, &slot->launch, &r);
        front_launch_refuse(f, slot, &r);
    } else {
        front_launch_say_unknown(f, &slot->launch, &r);
        front_key_advise(&slot->launch.spec, &r);
        refusal_send(slot->call, &r);
    }
    front_launch_over(f, slot);
}

void front_launch_over(struct front *f, struct launch_slot *slot)
{
    slot->call = NULL;
    fly_list_drop(&slot->link);
    fly_list_append(&placement_state(f)->free_launches,
                    &slot->link); /* neighbours in time stay so in memory */
    placement_state(f)->running_count--;
    front_quota_over(slot->quota);
}

/* Makes the calls that the machine wants, and ends it when it has ended. */
static void launch_run(struct front *f, struct launch_slot *slot, struct owner_now now)
{
    struct launch_call out;

    while (launch_next_call(&slot->launch, &out)) {
        if ((out.call.kind == OWNER_OPEN || out.call.kind == OWNER_EARMARK) &&
            workload_given(&out.call.workload)) { /* this owner may be the one to keep it */
            front_env_describe(f, slot->call, out.to, &out.call);
        }
        bool sent = router_call(f->config.router, out.to, &out.call, front_token(slot->call),
                                slot->call, now);
        if (!sent && !out.off_path && slot->call != NULL) {
            launch_not_sent(&slot->launch, out.call.cookie, now.boot_ms);
        }
        if (slot->call == NULL) {
            return; /* an answer came at once and ended it */
        }
    }
    if (launch_result(&slot->launch)->end != LAUNCH_RUNNING) {
        launch_finish(f, slot);
    } else if (launch_deadline(&slot->launch) < placement_state(f)->next_due_ms) {
        placement_state(f)->next_due_ms = launch_deadline(&slot->launch);
    }
}

/* The launch must end before its caller's patience does, so that the answer still arrives. */
static int64_t launch_deadline_of(const struct rpc_call *call, struct owner_now now)
{
    int64_t deadline_ms = rpc_call_deadline_ms(call);

    if (deadline_ms == 0) {
        return now.boot_ms + FRONT_LAUNCH_MS;
    }
    int64_t left = deadline_ms - now.boot_ms;
    int64_t margin = left / 10 < 100 ? left / 10 : 100;
    return deadline_ms - margin;
}

/* In no list; NULL: all are taken. */
static struct launch_slot *launch_slot_take(struct front *f)
{
    struct placement_state *s = placement_state(f);

    if (!fly_list_empty(&s->free_launches)) {
        struct launch_slot *slot = FLY_CONTAINER(s->free_launches.next, struct launch_slot, link);
        fly_list_drop(&slot->link);
        return slot;
    }
    return s->fresh_launch < FRONT_LAUNCHES_MAX ? &s->launches[s->fresh_launch++] : NULL;
}

static void begin(struct front *f, struct rpc_call *call, struct launch_spec *spec,
                  struct front_quota *quota, struct owner_now now)
{
    if (!spec->keyless && !key_minted(&spec->key) && key_home_require(f, call) == 0) {
        free(spec->parts);
        front_quota_over(quota);
        return;
    }
    struct launch_slot *slot = launch_slot_take(f);
    if (slot == NULL) {
        front_refuse_overloaded(call, "launches");
        free(spec->parts);
        front_quota_over(quota);
        return;
    }
    fly_list_append(&placement_state(f)->running, &slot->link);
    placement_state(f)->running_count++;
    slot->call = call;
    slot->quota = quota;
    if (spec->by[0] == '\0') {
        (void)fly_copy_string(spec->subject, sizeof spec->subject, front_user(call)->subject);
    }
    spec->root_tag = router_key_home(f->config.router);
    spec->has_successor = spec->root_tag != f->config.root_tag;
    spec->deadline_ms = launch_deadline_of(call, now);
    spec->describes = true;
    if (spec->keyless) {
        front_key_generate(f, spec, 0, now);
    }
    slot->may_change_key = spec->keyless && spec->together == 0 && !spec->plans;
    slot->together = NULL;
    if (spec->together != 0 || spec->plans) {
        placement_state(f)->parts->begin(f, slot, spec);
    }
    front_launch_again(f, slot, spec, now);
}

void front_launch_begin(struct front *f, struct rpc_call *call, struct launch_spec *spec,
                        struct owner_now now)
{
    if (!front_quota_holds(f, call, spec)) {
        begin(f, call, spec, NULL, now);
    }
}

void front_launch_nowhere(struct launch_spec *spec)
{
    spec->only = LAUNCH_NOWHERE;
    spec->region_count = 1;
    spec->regions[0].candidate_count = 0;
    spec->regions[0].unlikely_count = 0;
}

void front_launch_again(struct front *f, struct launch_slot *slot, struct launch_spec *spec,
                        struct owner_now now)
{
    if (spec->bounded && spec->count > spec->allowed) {
        spec->count = spec->allowed;
    }
    /* Home alone knows whether this key has a VM. */
    if (spec->only_existing || spec->offline || (spec->bounded && spec->allowed == 0)) {
        front_launch_nowhere(spec);
    }
    slot->generation++;
    const struct cookie first = {.kind = COOKIE_LAUNCH,
                                 .generation = slot->generation,
                                 .place = (uint32_t)(slot - placement_state(f)->launches)};
    spec->allowance_ms = directory_peer_allowance_ms(f->config.directory);
    launch_init(&slot->launch, spec, cookie_encode(first), fly_rng_next(&f->rng), now.boot_ms);
    launch_run(f, slot, now);
}

static bool take_labels(struct rpc_call *call, const char *from, char out[static FLY_LABELS_SIZE])
{
    if (from[0] != '\0' && !labels_ok(from)) {
        refuse_invalid(call,
                       "labels must be unique, comma-separated, made of letters, digits and "
                       "._=/:-, and at most 63 characters in total",
                       "for example, --label db,prod");
        return false;
    }
    return fly_copy_string(out, FLY_LABELS_SIZE, from);
}

bool front_launch_read(struct front *f, struct rpc_call *call, const Fly__V1__LaunchRequest *q,
                       struct launch_spec *spec)
{
    if (!front_launch_size(call, q, spec) || !front_terms_read(f, call, q, spec) ||
        !front_succession_read(f, call, q, spec)) {
        return false;
    }
    if (q->name[0] != '\0' && !fly_name_ok(q->name)) {
        refuse_invalid(call, "a name must be 1 to 63 of a-z, 0-9 and -", "choose another --name");
        return false;
    }
    if (!fly_copy_string(spec->arch, sizeof spec->arch, q->arch) ||
        (q->arch[0] != '\0' && !workload_given(&spec->workload))) {
        refuse_invalid(call, "an architecture applies only to programs and is a name such as arm64",
                       "`flyrpc machines` shows each host's architecture");
        return false;
    }
    if (q->ttl_s > WORKLOAD_TTL_MAX_S || (q->ttl_s != 0 && workload_given(&spec->workload))) {
        refuse_invalid(call, "the TTL is at most 366 days; a program sets its TTL in the workload",
                       "for example, --ttl 10m or --ttl 2h");
        return false;
    }
    spec->plans = q->starts_at_ms != 0 && (q->n_candidates != 1 || count_of(call) != 0);
    if (spec->plans && !front_requires(f, call, CHANGE_GROUP_BOOKINGS)) {
        return false;
    }
    if (q->packing < FLY__V1__PACKING__PACKING_NONE ||
        q->packing > FLY__V1__PACKING__PACKING_BINPACK) {
        refuse_invalid(call, "unknown placement strategy", "use --spread or --binpack");
        return false;
    }
    spec->keeps_end = q->ends_at_ms != 0;
    if (!front_times_read(f, call, q, &spec->terms, &spec->ttl_s) ||
        !take_labels(call, q->labels, spec->labels) ||
        !take_labels(call, q->not_with, spec->not_with) ||
        !front_take_where(call, q->where, spec->where)) {
        return false;
    }
    if (strlen(q->labels) + strlen(q->name) > FLY_NAMED_MAX) {
        refuse_invalid(call, "name and labels are limited to 78 characters together",
                       "shorten the name or the labels");
        return false;
    }
    if (f->config.directory->store_disputed) {
        refuse_in_dispute(call);
        return false;
    }
    spec->only_existing = q->only_existing;
    spec->packing = (enum vm_packing)q->packing;
    spec->together = count_of(call);
    if (spec->together != 0 && spec->packing == PACKING_NONE && workload_given(&spec->workload)) {
        spec->packing = PACKING_SPREAD; /* copies are for the day when a host dies */
    }
    (void)fly_copy_string(spec->name, sizeof spec->name, q->name);
    return front_key_take(f, call, q->key, spec) && front_launch_places(f, call, q, spec);
}

/* By chance, so that no slice gets everything, or those that the packing prefers. */
static void choose_slices(struct front *f, const struct launch_spec *spec,
                          struct launch_region *region)
{
    const struct catalog *c = f->config.catalog;
    const uint32_t max = spec->together != 0 ? LAUNCH_CANDIDATES_MAX : 2;

    region->candidate_count =
        spec->packing == PACKING_NONE
            ? catalog_choose(c, region->code, launch_cores(spec), launch_memory(spec), &f->rng,
                             region->candidates, max)
            : catalog_choose_best(c, region->code, launch_cores(spec), launch_memory(spec),
                                  spec->packing == PACKING_BINPACK,
                                  launch_preferred_slice(spec, router_key_home(f->config.router)),
                                  &f->rng, region->candidates, max);
}

/* The catalog lags behind a destroy or an uncordon that has been answered, so the other slices are
 * asked before a region counts as full: a few for the whole launch, whose calls are bounded. */
void front_launch_choose(struct front *f, struct launch_spec *spec)
{
    uint32_t left = LAUNCH_CANDIDATES_MAX;

    if (spec->plans) {
        return;
    }
    if ((launch_selects(spec) || vm_terms_given(&spec->terms) ||
         front_times_may_use_gap(f, spec)) &&
        !launch_named(spec)) {
        front_where_choose(f, spec);
        return;
    }
    for (uint32_t i = 0; i < spec->region_count && !launch_named(spec); i++) {
        struct launch_region *r = &spec->regions[i];
        choose_slices(f, spec, r);
        const uint32_t likely = r->candidate_count;
        r->candidate_count = catalog_add_others(
            f->config.catalog, r->code, r->candidates, likely,
            likely + left < LAUNCH_CANDIDATES_MAX ? likely + left : LAUNCH_CANDIDATES_MAX);
        r->unlikely_count = r->candidate_count - likely;
        left -= r->unlikely_count;
    }
}

void front_cancel_key(struct front *f, const struct front_request *in)
{
    const Fly__V1__CancelRequest *q = in->message;
    struct launch_spec spec = {.cancel = true, .together = TOGETHER_MAX};

    if (front_key_take(f, in->call, q->key, &spec)) {
        front_launch_begin(f, in->call, &spec, in->now);
    }
}

struct launch_slot *front_launch_of(struct front *f, uint64_t cookie)
{
    const struct cookie of = cookie_decode(cookie);

    FLY_CHECK(of.place < placement_state(f)->fresh_launch);
    struct launch_slot *slot = &placement_state(f)->launches[of.place];
    return slot->call != NULL && slot->generation == of.generation ? slot : NULL;
}

/* A late answer must not end a launch again, while the slot waits between two parts. */
static struct launch_slot *running_launch_of(struct front *f, uint64_t cookie)
{
    struct launch_slot *slot = front_launch_of(f, cookie);

    return slot != NULL && slot->launch.result.end == LAUNCH_RUNNING ? slot : NULL;
}

static void pass_failpoint(const struct launch *l, const struct owner_answer *answer)
{
    if (l->at == LAUNCH_AT_OPEN && answer->code == OWNER_ELSEWHERE) {
        failpoint_pass(FAILPOINT_EDGE_AFTER_OPEN);
    } else if (l->at == LAUNCH_AT_EARMARK && answer->code == OWNER_EARMARKED) {
        failpoint_pass(FAILPOINT_EDGE_AFTER_EARMARK);
    } else if (l->at == LAUNCH_AT_BIND && answer->code == OWNER_BOUND) {
        failpoint_pass(FAILPOINT_EDGE_AFTER_BIND);
    } else if (l->at == LAUNCH_AT_COMMIT && answer->code == OWNER_VM) {
        failpoint_pass(FAILPOINT_EDGE_AFTER_COMMIT);
    }
}

void front_launch_answer(struct front *f, const struct owner_answer *answer, struct owner_now now)
{
    struct launch_slot *slot = running_launch_of(f, answer->cookie);

    if (slot != NULL) {
        rpc_call_prefetch(slot->call);
        pass_failpoint(&slot->launch, answer);
        launch_receive(&slot->launch, answer, now.boot_ms);
        launch_run(f, slot, now);
    }
}

void front_launch_not_sent(struct front *f, uint64_t cookie, struct owner_now now)
{
    struct launch_slot *slot = running_launch_of(f, cookie);

    if (slot != NULL) {
        launch_not_sent(&slot->launch, cookie, now.boot_ms);
        launch_run(f, slot, now);
    }
}

void front_launch_lost(struct front *f, uint64_t cookie, struct owner_now now)
{
    struct launch_slot *slot = running_launch_of(f, cookie);

    if (slot != NULL) {
        launch_lost(&slot->launch, cookie, now.boot_ms);
        launch_run(f, slot, now);
    }
}

/* The home that the edge chose has certainly done nothing, so a new key may go to another slice. */
static void change_key(struct front *f, struct launch_slot *slot, struct owner_now now)
{
    struct launch_spec spec = slot->launch.spec;

    slot->may_change_key = false;
    front_key_generate(f, &spec, slot->launch.home, now);
    front_launch_again(f, slot, &spec, now);
}

void front_launch_tick(struct front *f, struct owner_now now)
{
    struct placement_state *s = placement_state(f);

    if (now.boot_ms < s->next_due_ms) {
        return;
    }
    s->next_due_ms = INT64_MAX;
    for (struct fly_list *at = s->running.next; at != &s->running;) {
        struct launch_slot *slot = FLY_CONTAINER(at, struct launch_slot, link);
        at = at->next;
        if (slot->launch.result.end != LAUNCH_RUNNING) {
            (slot->together != NULL ? s->parts->tick : change_key)(f, slot, now);
            continue;
        }
        launch_tick(&slot->launch, now.boot_ms);
        launch_run(f, slot, now);
    }
    struct front_quota *quota = NULL;
    struct rpc_call *call = NULL;
    struct launch_spec spec;
    while ((quota = front_quota_next(f, &call, &spec)) != NULL) {
        begin(f, call, &spec, quota, now);
    }
}

void front_launch_abandon(struct front *f, struct owner_now now)
{
    struct placement_state *s = placement_state(f);

    front_quota_abandon(f);
    while (!fly_list_empty(&s->running)) {
        struct launch_slot *slot = FLY_CONTAINER(s->running.next, struct launch_slot, link);
        if (slot->together != NULL) {
            s->parts->abandon(f, slot);
            continue;
        }
        slot->may_change_key = false;
        slot->launch.spec.deadline_ms = now.boot_ms;
        launch_tick(&slot->launch, now.boot_ms);
        launch_finish(f, slot);
    }
}

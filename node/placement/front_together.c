/*
 * front_together - LaunchMany and Cancel at the edge: one launch after the other in the slot of the
 * call, as together.h says, and one answer.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/placement/core/together.h"
#include "node/placement/feature_state.h"
#include "node/placement/front_group.h"
#include "node/placement/front_key.h"
#include "node/placement/front_multipart.h"
#include "node/placement/front_quota.h"
#include "node/placement/front_where.h"
#include "node/placement/launch.h"
#include "node/server/handler.h"
#include "node/server/steps.h"
#include "node/vms/replacement.h"
#include "proto/base/check.h"

struct together_run {
    struct together t;
    struct launch_spec spec;   /* of the first part */
    struct front_group *group; /* NULL: the spec does not plan */
    bool in_one;               /* an owner may make several with one entry */
    bool choose;               /* other slices before the next part */
    uint32_t chosen_at;        /* `made` when the present ones were chosen */
    int64_t spreads_until_ms;
    bool replayed;
    uint32_t tries;
    struct refusal why; /* the part that got no VM */
    uint32_t undo_left; /* answers that are still to come */
    bool undo_sure;
    uint32_t too_few; /* only so many VMs fit, so the first part only asks about the key; or 0 */
    bool never_fits;  /* with `too_few`: it names no more machines than that */
    struct vm vms[];
};

void front_launch_many(struct front *f, const struct front_request *in)
{
    const Fly__V1__RunRequest *q = in->message;

    if ((q->count < 1 && q->n_more_parts == 0) || q->count > TOGETHER_MAX || q->launch == NULL) {
        front_refuse(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                     "use --count 1 to 1000", "invalid VM count: must be 1 to %d", TOGETHER_MAX);
    } else if (q->workload.len > 0 && f->config.hooks->launch_program == NULL) {
        front_turn_away(in->call, FLY_UNIMPLEMENTED, FLY__V1__REASON__REASON_NONE, false, NULL,
                        "this node launches no programs");
    } else if (q->workload.len > 0) {
        f->config.hooks->launch_program(f, in);
    } else if (front_scope(f, in->call, in->user, TOKEN_SCOPE_LAUNCH, in->now)) {
        front_launch(f, in);
    }
}

/* Where nothing fits, the launch fails at its first VM and keeps its key anyway. Undoing a
 * reservation would close its machine for a cleaning, so such a launch is always checked. After an
 * undone launch, the refusal could not name a booking in the way either. */
static void check_fit(const struct front *f, const Fly__V1__RunRequest *q, struct together_run *run,
                      struct launch_spec *first)
{
    if (!(q->only_if_all_fit || first->terms.reserved) || first->together < 2 || q->partial ||
        first->only != 0 || first->parts != NULL || first->ahead != 0) {
        return;
    }
    const struct launch_fits fits = front_launch_fits(f, first);
    const size_t named = first->regions[0].candidate_count > 0 ? q->launch->n_candidates : 0;

    run->never_fits = first->terms.whole && named > 0 && named < first->together;
    if (run->never_fits || (fits.count > 0 && fits.count < first->together &&
                            (q->only_if_all_fit || fits.cleaned || fits.booked))) {
        run->too_few = (uint32_t)(run->never_fits ? named : fits.count);
        front_launch_nowhere(first);
    }
}

static void begin(struct front *f, struct launch_slot *slot, struct launch_spec *spec)
{
    const Fly__V1__RunRequest *many =
        rpc_call_method(slot->call) == &rpc_edge_launch_many
            ? (const Fly__V1__RunRequest *)rpc_call_request(slot->call)
            : NULL;
    const uint32_t wanted = spec->together > 0 ? spec->together : 1;
    struct together_run *run = calloc(1, sizeof *run + wanted * sizeof run->vms[0]);

    FLY_CHECK(run != NULL);
    if (spec->cancel) {
        together_init_cancel(&run->t);
    } else {
        together_init(&run->t, wanted, many != NULL && many->partial);
    }
    run->in_one = spec->packing != PACKING_SPREAD && spec->parts == NULL && !spec->plans &&
                  !workload_given(&spec->workload);
    spec->count = run->in_one ? spec->together : 0;
    run->spec = *spec;
    run->spec.only_existing = false; /* a launch that has its first VM is completed */
    run->replayed = true;
    if (spec->plans) {
        run->group = front_group_create(f, slot->call, spec, run->t.partial);
        front_group_aim(run->group, 0, spec);
    } else if (many != NULL) {
        check_fit(f, many, run, spec);
    }
    const int64_t now_ms = host_now().boot_ms;
    run->spreads_until_ms = now_ms + (spec->deadline_ms - now_ms) / 4;
    slot->together = run;
}

/* Another candidate is the first for each VM, so that they spread over the slices. */
static void rotate_candidates(struct launch_spec *spec, uint32_t by)
{
    for (uint32_t i = 0; i < spec->region_count; i++) {
        struct launch_region *region = &spec->regions[i];
        const struct launch_region old = *region;
        const uint32_t likely = old.candidate_count - old.unlikely_count;
        for (uint32_t k = 0; k < likely; k++) {
            region->candidates[k] = old.candidates[(k + by) % likely];
        }
    }
}

static void launch_part(struct front *f, struct launch_slot *slot, struct owner_now now)
{
    struct together_run *run = slot->together;

    /* Outside the key's home, each VM costs its own syncs. A launch that takes long leaves the
     * rest to the home, which needs one entry for many VMs. */
    if (run->in_one && now.boot_ms >= run->spreads_until_ms) {
        run->spec.spreads = false;
    }
    if (run->spec.parts != NULL) {
        front_multipart_select(f, run->t.made, &run->spec);
        run->choose = true;
    }
    if (run->choose) {
        front_launch_choose(f, &run->spec);
        run->chosen_at = run->t.made;
        run->choose = false;
    }
    struct launch_spec spec = run->spec;

    spec.key = key_next(&spec.key, (int32_t)run->t.made);
    spec.cancel = run->t.step == TOGETHER_CANCEL;
    spec.count = run->in_one ? run->t.wanted - run->t.made : 0;
    if (run->group != NULL) {
        front_group_aim(run->group, run->t.made, &spec);
    } else if (spec.packing == PACKING_SPREAD) {
        rotate_candidates(&spec, run->t.made);
    }
    front_launch_again(f, slot, &spec, now);
}

static void undo(struct front *f, struct launch_slot *slot, struct owner_now now)
{
    struct together_run *run = slot->together;
    const struct cookie cookie = {.kind = COOKIE_UNDO,
                                  .generation = slot->generation,
                                  .place = (uint32_t)(slot - placement_state(f)->launches)};
    struct owner_call destroy = {.kind = OWNER_DESTROY, .cookie = cookie_encode(cookie)};

    run->undo_left = run->t.made + 1; /* and the end of this function */
    run->undo_sure = true;
    memcpy(destroy.subject, run->spec.subject, sizeof destroy.subject);
    memcpy(destroy.by, run->spec.by, sizeof destroy.by);
    destroy.releases = run->spec.terms.lease_s != 0; /* nobody was told of these VMs */
    for (uint32_t i = 0; i < run->t.made; i++) {
        destroy.vm = run->vms[i].id;
        destroy.key = key_next(&run->spec.key, (int32_t)i);
        if (!router_call(f->config.router, vmid_tag(destroy.vm), &destroy, front_token(slot->call),
                         slot->call, now)) {
            front_together_undone(f, destroy.cookie, false);
        }
    }
    front_together_undone(f, destroy.cookie, true);
}

static void reply(struct front *f, struct launch_slot *slot)
{
    const struct together_run *run = slot->together;
    const size_t count = run->t.made > 0 ? run->t.made : 1;
    char keys[FLY_WHERE_SIZE];
    Fly__V1__LaunchManyReply launched = FLY__V1__LAUNCH_MANY_REPLY__INIT;
    Fly__V1__CancelReply cancelled = FLY__V1__CANCEL_REPLY__INIT;
    struct vm_message *vms = calloc(count, sizeof *vms);
    struct vm_place *places = calloc(count, sizeof *places);
    Fly__V1__Vm **pointers = calloc(count, sizeof(Fly__V1__Vm *));

    FLY_CHECK(vms != NULL && places != NULL && pointers != NULL);
    for (uint32_t i = 0; i < run->t.made; i++) {
        front_vm_fill_place(f, &vms[i], &run->vms[i], &places[i]);
        pointers[i] = &vms[i].pb;
        steps_put_vm(f->steps, rpc_call_trace(slot->call), run->vms[i].id);
    }
    launched.vms = pointers;
    launched.n_vms = run->t.made;
    launched.replayed = run->replayed;
    launched.tries = run->tries;
    launched.unknown_keys = front_where_ignored_keys(f, slot->call, &run->spec, keys);
    if (run->t.made < run->t.wanted) {
        launched.lack = (char *)run->why.message;
    }
    if (run->t.made > 0) {
        cancelled.launched = true;
        cancelled.vm = pointers[0];
        cancelled.others = pointers + 1;
        cancelled.n_others = run->t.made - 1;
    }
    if (run->t.cancel || run->replayed) {
        replacement_reply(f, slot->call, run->t.cancel ? &cancelled.base : &launched.base);
    } else {
        rpc_call_reply(slot->call, &launched.base);
    }
    free(vms);
    free(places);
    free(pointers);
}

/* All or none, and some had room. */
static void say_how_many(struct together_run *run)
{
    char why[REFUSAL_TEXT_SIZE];

    memcpy(why, run->why.message, sizeof why);
    (void)snprintf(run->why.message, sizeof run->why.message, "only %u of %u VMs fit: %s",
                   run->t.made, run->t.wanted, why);
    (void)snprintf(run->why.hint, sizeof run->why.hint, "%s",
                   run->spec.parts != NULL
                       ? "no part was kept; try again with a fresh key"
                       : "request fewer VMs, or launch as many as fit with --partial");
    run->why.cause = run->why.reason == FLY__V1__REASON__REASON_QUOTA
                         ? run->why.cause
                         : FLY__V1__CAUSE__CAUSE_UNSTATED;
}

/* The edge itself cancels the next key when a launch gets too few VMs. A repeated call finds only
 * that key, for example if the first answer was lost with its node. */
static void say_ended_earlier(struct together_run *run)
{
    (void)snprintf(run->why.message, sizeof run->why.message,
                   "an earlier try of this launch got only %u of %u VMs, so the rest was cancelled "
                   "and those VMs are destroyed",
                   run->t.made, run->t.wanted);
    (void)snprintf(run->why.hint, sizeof run->why.hint,
                   "check the capacity with flyrpc regions, then launch again with a fresh key");
}

static void refuse(struct front *f, struct launch_slot *slot)
{
    struct together_run *run = slot->together;

    if (run->t.made > 0 && run->why.reason == FLY__V1__REASON__REASON_KEY_CANCELLED) {
        say_ended_earlier(run);
    } else if (run->t.made > 0 && run->why.reason != FLY__V1__REASON__REASON_FOLDER_MISSING) {
        if (run->group == NULL) {
            say_how_many(run);
        }
        run->why.settled = true; /* with those VMs went the key */
    }
    if (run->group != NULL) {
        front_group_refuse(run->group, slot, &run->why);
    } else {
        front_launch_refuse(f, slot, &run->why);
    }
}

static void release(struct front *f, struct launch_slot *slot)
{
    struct together_run *run = slot->together;

    slot->together = NULL;
    front_group_free(run->group);
    free(run->spec.parts);
    free(run);
    front_launch_over(f, slot);
}

static void answer(struct front *f, struct launch_slot *slot)
{
    struct together_run *run = slot->together;
    struct refusal r;

    if (run->t.end == LAUNCH_OK) {
        (run->spec.together == 0 ? front_launch_reply : reply)(f, slot);
    } else if (run->t.end == LAUNCH_NOT_DONE) {
        refuse(f, slot);
    } else {
        front_launch_say_unknown(f, &slot->launch, &r);
        front_key_advise(&run->spec, &r);
        refusal_send(slot->call, &r);
    }
    release(f, slot);
}

static void keep_vms(struct together_run *run, const struct launch_result *result)
{
    struct vm *to = &run->vms[run->t.made];

    if (!result->has_vm && result->vm.state != VM_DESTROYED) {
        run->spec.describes = false; /* or each further VM would wait for the silent owner */
    }
    to[0] = result->vm;
    for (uint32_t i = 0; i < result->more; i++) {
        to[1 + i] = result->others[i];
    }
}

static void take_vms(struct front *f, struct launch_slot *slot)
{
    struct together_run *run = slot->together;
    const struct launch_result *result = &slot->launch.result;

    FLY_CHECK(run->t.made + 1 + result->more <= run->t.wanted);
    keep_vms(run, result);
    run->replayed = run->replayed && result->replayed;
    if (run->spec.allowed > 0 && !result->replayed) {
        run->spec.allowed -= 1 + result->more;
    }
    for (uint32_t i = 0; i <= result->more && !result->replayed; i++) {
        front_quota_spend(f, &run->spec, &run->vms[run->t.made + i]);
    }
    const bool stays = run->spec.spreads && run->spec.packing == PACKING_NONE &&
                       result->slice == launch_region(&slot->launch)->candidates[0];
    run->choose = !workload_given(&run->spec.workload) && !stays && !run->t.cancel &&
                  run->spec.packing != PACKING_SPREAD;
}

/* A launch has found no room. The VMs before it may have filled its slices. */
static bool chooses_again(struct together_run *run)
{
    if (run->group != NULL) {
        return front_group_plans_again(run->group, run->t.made, &run->spec);
    }
    const bool is_stale = !workload_given(&run->spec.workload) && run->chosen_at != run->t.made;

    run->choose = run->choose || is_stale;
    return is_stale;
}

static void ended(struct front *f, struct launch_slot *slot)
{
    struct together_run *run = slot->together;
    const struct launch_result *result = &slot->launch.result;
    const bool launching = run->t.step == TOGETHER_LAUNCH;
    const bool lacks_room =
        launching && result->end == LAUNCH_NOT_DONE && result->code == OWNER_ELSEWHERE;

    run->tries += result->tries;
    if (lacks_room && chooses_again(run)) {
        placement_state(f)->next_due_ms = 0;
        return;
    }
    if (result->end == LAUNCH_OK &&
        (result->code == OWNER_VM || result->code == OWNER_VM_ELSEWHERE)) {
        take_vms(f, slot);
    } else if (lacks_room && run->group != NULL) {
        front_group_say(run->group, slot, run->t.made, &run->why);
    } else if (run->never_fits && run->t.made == 0 && result->code == OWNER_ELSEWHERE) {
        refusal_set(&run->why, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_TOO_LARGE, false,
                    "name more machines, or request fewer",
                    "%u whole machines can never fit: the request names only %u", run->t.wanted,
                    run->too_few);
    } else if (run->too_few > 0 && run->t.made == 0 && result->code == OWNER_ELSEWHERE) {
        refusal_set(&run->why, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL, true,
                    "request fewer VMs, or launch as many as fit with --partial",
                    "only %u of %u VMs fit in %s%s%s", run->too_few, run->t.wanted,
                    run->spec.any ? "any region" : run->spec.asked,
                    run->spec.where[0] != '\0' ? " on machines that match " : "", run->spec.where);
        /* The refusal names what is in the way on all of its machines. */
        memcpy(slot->launch.spec.regions, run->spec.regions, sizeof run->spec.regions);
        slot->launch.spec.region_count = run->spec.region_count;
    } else if ((launching || run->t.made == 0) && result->end == LAUNCH_NOT_DONE) {
        front_launch_say(f, &slot->launch, &run->why);
    }
    together_launched(&run->t, result);
    if (run->t.step == TOGETHER_END) {
        answer(f, slot);
    } else {
        placement_state(f)->next_due_ms =
            0; /* not from within: owners may answer at once, a thousand times */
    }
}

static void tick(struct front *f, struct launch_slot *slot, struct owner_now now)
{
    struct together_run *run = slot->together;

    if (run->group != NULL && front_group_is_planning(run->group, now)) {
        return;
    }
    if (run->t.step != TOGETHER_UNDO) {
        launch_part(f, slot, now);
    } else if (run->undo_left == 0) {
        undo(f, slot, now);
    }
}

void front_together_undone(struct front *f, uint64_t cookie, bool sure)
{
    struct launch_slot *slot = front_launch_of(f, cookie);
    struct together_run *run = slot != NULL ? slot->together : NULL;

    if (run == NULL || run->t.step != TOGETHER_UNDO) {
        return;
    }
    run->undo_sure = run->undo_sure && sure;
    if (--run->undo_left == 0) {
        together_undone(&run->t, run->undo_sure);
        answer(f, slot);
    }
}

static void abandon(struct front *f, struct launch_slot *slot)
{
    if (slot->together->group != NULL && front_group_has_lent_call(slot->together->group)) {
        release(f, slot);
        return;
    }
    slot->launch.result.text = "the node is stopping";
    slot->launch.result.blamed = 0;
    slot->together->t.end = LAUNCH_UNKNOWN;
    answer(f, slot);
}

const struct launch_parts front_together_parts = {
    .begin = begin, .ended = ended, .tick = tick, .abandon = abandon};

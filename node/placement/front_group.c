#include "node/placement/front_group.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/placement/booking_lock.h"
#include "node/placement/feature_state.h"
#include "node/placement/front_multipart.h"
#include "node/placement/front_named.h"
#include "node/placement/front_quota.h"
#include "node/placement/group_refusal.h"
#include "node/server/machine_vms.h"
#include "node/slice/host.h"
#include "proto/base/check.h"
#include "proto/base/fnv.h"

enum { ASK_AGAIN_MS = 20 };

enum group_step {
    GROUP_LAUNCHES,
    GROUP_WANTS_LOCK,
    GROUP_ASKS_LOCK,
    GROUP_HAS_LOCK,
    GROUP_SURVEYS
};

struct front_group {
    struct front *front;
    struct rpc_call *call; /* NULL: the node has ended it during a survey */
    bool partial;
    bool only_existing;
    bool is_orphan; /* the answer to its question frees it */
    enum group_step step;
    int64_t ask_ms;
    int64_t give_up_ms; /* on the lock */
    struct booking_lock lock;
    struct group_course course;
    struct group_query query; /* of the whole request */
    uint32_t made;            /* these two: for the plan that is due */
    struct size_limit largest;
    struct group_lack lack; /* of the last plan */
    struct launch_spec parts[];
};

static bool is_urgent(const struct rpc_call *call)
{
    const ProtobufCMessage *q = rpc_call_request(call);

    return (rpc_call_method(call) == &rpc_edge_launch_many
                ? ((const Fly__V1__RunRequest *)q)->launch
                : (const Fly__V1__LaunchRequest *)q)
        ->urgent;
}

struct front_group *front_group_create(struct front *f, struct rpc_call *call,
                                       const struct launch_spec *spec, bool partial)
{
    const uint32_t part_count = spec->parts != NULL ? spec->parts->count : 1;
    struct front_group *g = calloc(1, sizeof *g + part_count * sizeof g->parts[0]);
    const int64_t now_ms = host_now().boot_ms;
    char key[FLY_KEY_TEXT_SIZE];

    FLY_CHECK(g != NULL);
    g->front = f;
    g->call = call;
    g->partial = partial;
    g->only_existing = spec->only_existing;
    g->give_up_ms = now_ms + (spec->deadline_ms - now_ms) / 2;
    key_format(&spec->key, key);
    g->lock.holder = fly_fnv64_text(fly_fnv64_text(FLY_FNV64_BASIS, spec->subject), key);
    g->query = (struct group_query){.parts = g->parts,
                                    .starts_s = spec->terms.starts_s,
                                    .until_s = spec->terms.until_s,
                                    .urgent = is_urgent(call)};
    for (struct group_wish *wish = &g->query.wish; wish->part_count < part_count;
         wish->part_count++) {
        struct launch_spec *part = &g->parts[wish->part_count];
        *part = *spec;
        if (spec->parts != NULL) {
            front_multipart_select(f, group_count(wish), part);
        }
        part->parts = NULL;
        part->only_existing = false;
        wish->counts[wish->part_count] = spec->parts != NULL
                                             ? spec->parts->parts[wish->part_count].count
                                         : spec->together > 0 ? spec->together
                                                              : 1;
    }
    g->lack.machines = calloc(group_count(&g->query.wish), sizeof *g->lack.machines);
    FLY_CHECK(g->lack.machines != NULL);
    return g;
}

static void destroy(struct front_group *g)
{
    free(g->lack.machines);
    free(g);
}

void front_group_free(struct front_group *g)
{
    if (g == NULL) {
        return;
    }
    booking_lock_end(g->front, &g->lock);
    g->is_orphan = g->step == GROUP_ASKS_LOCK || (g->step == GROUP_SURVEYS && g->call != NULL);
    if (!g->is_orphan) {
        destroy(g);
    }
}

void front_group_aim(struct front_group *g, uint32_t made, struct launch_spec *spec)
{
    const char *machine =
        group_has_machine(&g->course, made) ? g->lack.machines[made - g->course.first] : NULL;

    booking_lock_keep(g->front, &g->lock);
    if (machine == NULL || !front_named_confine(g->front, &machine, 1, spec)) {
        front_launch_nowhere(spec);
    }
}

/* --- a plan --- */

bool front_group_plans_again(struct front_group *g, uint32_t made, const struct launch_spec *spec)
{
    if ((g->only_existing && made == 0) || (spec->bounded && spec->allowed == 0) ||
        !group_plans_again(&g->course, made)) {
        return false;
    }
    g->made = made;
    g->largest = spec->largest;
    g->step = g->lock.granted ? GROUP_HAS_LOCK : GROUP_WANTS_LOCK;
    return true;
}

static void take_plan(struct front_group *g, const struct group_answer *answer)
{
    group_planned(&g->course, g->made, &answer->choice, g->partial);
    group_lack_take(&g->lack, g->front, &g->query, g->made, answer);
    g->step = GROUP_LAUNCHES;
    placement_state(g->front)->next_due_ms = 0;
}

static void on_surveyed(struct front *f, struct rpc_call *call, const struct group_answer *answer,
                        void *user)
{
    struct front_group *g = user;

    (void)f;
    if (g->is_orphan && call != NULL) {
        front_refuse(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_STOPPING, true, NULL,
                     "the node is stopping");
    }
    if (g->is_orphan) {
        destroy(g);
    } else if (call == NULL) {
        g->call = NULL;
    } else {
        take_plan(g, answer);
    }
}

static void survey_rest(struct front_group *g)
{
    struct group_query rest = g->query;
    uint32_t made = g->made;

    rest.wish.largest = g->largest;
    for (uint32_t i = 0; i < rest.wish.part_count; i++) {
        const uint32_t done = made < rest.wish.counts[i] ? made : rest.wish.counts[i];
        rest.wish.counts[i] -= done;
        made -= done;
    }
    g->step = GROUP_SURVEYS;
    group_survey(g->front, g->call, &rest, on_surveyed, g);
}

static void on_lock(struct booking_lock *lock)
{
    struct front_group *g = FLY_CONTAINER(lock, struct front_group, lock);
    const int64_t now_ms = host_now().boot_ms;
    struct refusal busy;

    if (g->is_orphan) {
        destroy(g);
        return;
    }
    g->step = lock->granted ? GROUP_HAS_LOCK : GROUP_WANTS_LOCK;
    g->ask_ms = now_ms + 1 + (int64_t)fly_rng_below(&g->front->rng, ASK_AGAIN_MS);
    placement_state(g->front)->next_due_ms = 0;
    if (!lock->granted && now_ms >= g->give_up_ms) {
        refusal_set(&busy, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true,
                    "try again in a moment", "other bookings are still choosing their machines");
        take_plan(g, &(struct group_answer){.failure = &busy});
    }
}

bool front_group_is_planning(struct front_group *g, struct owner_now now)
{
    struct placement_state *s = placement_state(g->front);

    if (g->step == GROUP_WANTS_LOCK && now.boot_ms < g->ask_ms) {
        s->next_due_ms = earlier_ms(s->next_due_ms, g->ask_ms);
    } else if (g->step == GROUP_WANTS_LOCK) {
        g->step = GROUP_ASKS_LOCK;
        booking_lock_ask(g->front, &g->lock, machine_vms_owner_ms(g->call), on_lock);
    }
    if (g->step == GROUP_HAS_LOCK) {
        survey_rest(g);
    }
    return g->step != GROUP_LAUNCHES;
}

bool front_group_has_lent_call(const struct front_group *g)
{
    return g->step == GROUP_SURVEYS;
}

/* --- a refusal --- */

void front_group_say(struct front_group *g, struct launch_slot *slot, uint32_t made,
                     struct refusal *r)
{
    struct launch_spec *spec = &slot->launch.spec;
    const bool lacks = g->course.plans > 0 && g->course.end == made && g->course.first == made;

    /* The launch has had a machine, or no plan was needed to refuse it. */
    if (!lacks || (spec->bounded && spec->allowed == 0)) {
        g->lack.part = 0;
        g->lack.count = 0;
        if (spec->only == LAUNCH_NOWHERE) { /* the quota judges the machines that were asked for */
            memcpy(spec->regions, g->parts[0].regions, sizeof spec->regions);
            spec->region_count = g->parts[0].region_count;
            spec->only = 0;
        }
        front_launch_say(g->front, &slot->launch, r);
        return;
    }
    if (g->lack.kind == GROUP_LACKS_QUOTA) {
        struct launch_spec request = g->parts[0];
        request.parts = spec->parts;
        front_quota_say(slot->quota, slot->call, &request, r);
        return;
    }
    *spec = g->parts[g->lack.part];
    if (g->lack.kind == GROUP_LACKS_ANY) {
        front_launch_say(g->front, &slot->launch, r);
    } else {
        *r = g->lack.refusal;
    }
}

void front_group_refuse(struct front_group *g, struct launch_slot *slot, struct refusal *r)
{
    booking_lock_end(g->front, &g->lock);
    if (group_refusal_has_time(r)) {
        group_refuse(g->front, slot->call, &g->query, &g->lack, r);
    } else {
        front_launch_refuse(g->front, slot, r);
    }
}

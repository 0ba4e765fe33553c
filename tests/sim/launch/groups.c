#include "tests/sim/launch/groups.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/placement/core/group.h"
#include "node/placement/core/together.h"
#include "proto/base/check.h"
#include "proto/model/booking.h"
#include "proto/model/placing.h"
#include "proto/model/vmid.h"
#include "tests/sim/launch/lone.h"

enum {
    SLICES = 3,
    EACH = 3,
    MACHINES = SLICES * EACH,
    FIRST_TAG = 7,
    TEACHERS = 3,
    REQUESTS_MAX = 96,
    PERIODS = REQUESTS_MAX / TEACHERS,
    TRY_MS = 8000,
    UNDO_MS = 1500,
    HEALING_STEPS_MAX = 20000,
    COOKIES = 128, /* of one launch, or one undo */
};

enum outcome { BOOKED, REFUSED, UNDONE, REPLANNED, RESUMED, WAITED, THROUGH_TAKEOVER, OUTCOMES };

static const char *const outcome_names[OUTCOMES] = {"booked",
                                                    "refused",
                                                    "undone",
                                                    "planned again",
                                                    "resumed",
                                                    "waited for the lock",
                                                    "booked through a takeover"};
static uint64_t outcomes[OUTCOMES];

struct request {
    struct fly_key key;
    uint32_t count;
    uint32_t period;
    uint32_t made; /* these two: by the logs */
    uint32_t alive;
    bool is_refused; /* its teacher has been told so */
};

enum stage { IDLE, STARTS, LAUNCHES, WANTS_LOCK, SURVEYS, UNDOES };

/* A user, and the edge that works on the present try. */
struct teacher {
    struct request *request; /* NULL: none */
    bool doubt;              /* an earlier try may still have an effect */
    bool settles;            /* so this one cancels the first key */
    uint64_t terms;          /* of all slices, when the request began */
    enum stage stage;
    int64_t due_ms;
    int64_t deadline_ms;
    struct together together;
    struct group_course course;
    struct launch launch;
    uint64_t first_cookie;
    uint64_t vms[MACHINES];
    uint32_t undone;   /* a bit for each VM */
    uint32_t surveyed; /* slices */
    struct group_offer offers[MACHINES];
    uint32_t offer_count;
    uint32_t plan[MACHINES];
};

struct school {
    struct sim_world *w;
    bool is_calm;
    struct lone slices[SLICES];
    struct group_lock locks[SLICES];
    struct teacher teachers[TEACHERS];
    struct request requests[REQUESTS_MAX];
    uint32_t request_count;
    uint64_t cookies;
    const struct request *booked[PERIODS][MACHINES];
};

static struct school *school;

static bool is_faulty(unsigned per_mille)
{
    return !school->is_calm && !school->w->healing && sim_chance(school->w, per_mille);
}

static struct vm_terms terms_of(const struct request *r)
{
    const uint32_t starts_s = (uint32_t)(SIM_WALL_MS / 1000) + (24 + r->period) * 3600;

    return (struct vm_terms){.whole = true,
                             .reserved = true,
                             .calendar = CALENDAR_LONG,
                             .starts_s = starts_s,
                             .until_s = starts_s + 3600};
}

static uint64_t sum_terms(void)
{
    uint64_t sum = 0;

    for (uint32_t i = 0; i < SLICES; i++) {
        sum += school->slices[i].term;
    }
    return sum;
}

/* As a channel, it delivers a call at most once. */
static void send_call(uint32_t tag, const struct owner_call *call)
{
    struct lone *l = &school->slices[tag - FIRST_TAG];
    const int64_t delay_ms = sim_between(l->w, 0, is_faulty(20) ? 4000 : 30);

    if (!is_faulty(20) && l->mail_count < LONE_MAIL_MAX) {
        l->mail[l->mail_count++] =
            (struct letter){.due_ms = l->w->now_ms + delay_ms, .call = *call};
    }
}

/* --- the judge --- */

static void happened(struct lone *l, const struct event *e)
{
    if (e->type != EVENT_VM_BOOKED && e->type != EVENT_VM_UNBOOKED) {
        return;
    }
    struct request *r = &school->requests[strtoul(e->name + 1, NULL, 10)];
    const uint32_t machine = (l->config.tag - FIRST_TAG) * EACH + (uint32_t)(e->machine[1] - '0');
    const struct request **holder = &school->booked[r->period][machine];

    if (e->type == EVENT_VM_UNBOOKED) {
        FLY_CHECK(*holder == r);
        *holder = NULL;
        r->alive--;
        return;
    }
    if (*holder != NULL || r->is_refused || ++r->made > r->count) {
        sim_fail(l->w, "%s gets a machine that is taken, after its refusal, or too many", e->name);
    }
    *holder = r;
    r->alive++;
}

static void judge_refusal(const struct request *r)
{
    uint32_t unbooked = 0;

    for (uint32_t machine = 0; machine < MACHINES; machine++) {
        unbooked += school->booked[r->period][machine] == NULL;
    }
    if (r->alive > 0) {
        sim_fail(school->w, "a refused request keeps %u of %u machines", r->alive, r->count);
    }
    if (school->is_calm && (r->made > 0 || unbooked >= r->count)) {
        sim_fail(school->w, "a request for %u is refused beside %u free machines, and had %u",
                 r->count, unbooked, r->made);
    }
}

/* --- the user --- */

static void end_lock(const struct teacher *t)
{
    for (uint32_t i = 0; i < SLICES; i++) {
        group_lock_end(&school->locks[i], (uintptr_t)(t->request - school->requests) + 1);
    }
}

static void tell(struct teacher *t, enum launch_end end, bool is_settled)
{
    struct request *r = t->request;

    sim_trace(school->w, "g%td ends %d with %u VMs", r - school->requests, (int)end,
              t->together.made);
    t->stage = STARTS;
    t->due_ms = school->w->now_ms + sim_between(school->w, 0, 300);
    t->doubt = t->doubt || end == LAUNCH_UNKNOWN;
    if (end == LAUNCH_UNKNOWN || t->settles ||
        (end == LAUNCH_NOT_DONE && t->doubt && !is_settled)) {
        t->settles = !t->settles && end == LAUNCH_NOT_DONE;
        return;
    }
    if (end == LAUNCH_OK && r->alive != r->count) {
        sim_fail(school->w, "a granted request has %u of %u machines", r->alive, r->count);
    }
    if (end == LAUNCH_NOT_DONE) {
        judge_refusal(r);
        r->is_refused = true;
    }
    outcomes[end == LAUNCH_OK ? BOOKED : r->made > 0 ? UNDONE : REFUSED]++;
    outcomes[THROUGH_TAKEOVER] += end == LAUNCH_OK && sum_terms() != t->terms;
    t->request = NULL;
    t->stage = IDLE;
}

static void make_request(struct teacher *t)
{
    struct sim_world *w = school->w;
    struct request *r = &school->requests[school->request_count];
    uint8_t random[FLY_KEY_RANDOM_SIZE];

    fly_rng_fill(&w->rng, random, sizeof random);
    *r = (struct request){.count = 1 + (uint32_t)sim_below(w, 6),
                          .period = school->request_count++ / TEACHERS};
    key_mint(&r->key, FIRST_TAG + (uint32_t)sim_below(w, SLICES),
             (uint32_t)((w->now_ms + SIM_WALL_MS) / 1000), random);
    *t = (struct teacher){.request = r, .terms = sum_terms(), .stage = STARTS};
    w->key_count++;
}

/* --- the edge --- */

static void launch_next(struct teacher *t)
{
    const struct request *r = t->request;
    const uint32_t made = t->together.made;
    struct launch_spec spec = {.key = key_next(&r->key, (int32_t)made),
                               .subject = "ana",
                               .asked = "any",
                               .regions = {{.code = "FRA"}},
                               .region_count = 1,
                               .ttl_s = 3600,
                               .together = r->count,
                               .terms = terms_of(r),
                               .describes = true,
                               .root_tag = FIRST_TAG,
                               .only = LAUNCH_NOWHERE,
                               .cancel = t->settles || t->together.step == TOGETHER_CANCEL,
                               .deadline_ms = t->deadline_ms};

    (void)snprintf(spec.name, sizeof spec.name, "g%td", r - school->requests);
    if (group_has_machine(&t->course, made)) {
        const uint32_t machine = t->plan[made - t->course.first];
        (void)snprintf(spec.regions[0].machine, FLY_NAME_SIZE, "m%u", machine % EACH);
        spec.regions[0].candidates[spec.regions[0].candidate_count++] = FIRST_TAG + machine / EACH;
        spec.only = 0;
    }
    t->stage = LAUNCHES;
    t->first_cookie = school->cookies += COOKIES;
    launch_init(&t->launch, &spec, t->first_cookie, fly_rng_next(&school->w->rng),
                school->w->now_ms);
}

static void undo(struct teacher *t)
{
    t->stage = UNDOES;
    t->due_ms = school->w->now_ms + UNDO_MS;
    t->undone = 0;
    t->first_cookie = school->cookies += COOKIES;
    for (uint32_t i = 0; i < t->together.made; i++) {
        send_call(vmid_tag(t->vms[i]), &(struct owner_call){.kind = OWNER_DESTROY,
                                                            .cookie = t->first_cookie + i,
                                                            .subject = "ana",
                                                            .vm = t->vms[i]});
    }
}

static bool take_lock(const struct teacher *t)
{
    for (uint32_t i = 0; i < SLICES; i++) {
        if (school->slices[i].owner != NULL) {
            return group_lock_take(&school->locks[i],
                                   (uintptr_t)(t->request - school->requests) + 1,
                                   school->w->now_ms);
        }
    }
    return true;
}

static void go_on(struct teacher *t, bool is_settled)
{
    if (t->together.step == TOGETHER_END) {
        end_lock(t);
        tell(t, t->together.end, is_settled);
    } else if (t->together.step == TOGETHER_UNDO) {
        undo(t);
    } else {
        (void)(t->course.plans > 0 && take_lock(t));
        launch_next(t);
    }
}

static void launch_ended(struct teacher *t)
{
    const struct launch_result *result = launch_result(&t->launch);
    const uint32_t made = t->together.made;

    if (t->settles) {
        tell(t, LAUNCH_UNKNOWN, false);
    } else if (t->together.step == TOGETHER_LAUNCH && result->end == LAUNCH_NOT_DONE &&
               result->code == OWNER_ELSEWHERE && group_plans_again(&t->course, made)) {
        outcomes[REPLANNED] += t->course.plans > 0;
        outcomes[RESUMED] += t->course.plans == 0 && made > 0;
        t->stage = WANTS_LOCK;
    } else {
        t->vms[made] = result->vm_id;
        together_launched(&t->together, result);
        go_on(t, result->code == OWNER_CANCELLED);
    }
}

static void pump(struct teacher *t)
{
    struct launch_call out;

    if (launch_deadline(&t->launch) <= school->w->now_ms) {
        launch_tick(&t->launch, school->w->now_ms);
    }
    while (launch_next_call(&t->launch, &out)) {
        send_call(out.to, &out.call);
    }
    if (launch_result(&t->launch)->end != LAUNCH_RUNNING) {
        launch_ended(t);
    }
}

static void add_offer(void *user, const struct slice_machine *m, const struct placing_verdict *v)
{
    struct teacher *t = user;
    struct group_offer *offer = &t->offers[t->offer_count++];

    (void)v;
    *offer = (struct group_offer){.rank = t->surveyed * EACH + (uint32_t)(m->name[1] - '0')};
    (void)snprintf(offer->machine, sizeof offer->machine, "%u", (unsigned)offer->rank);
}

/* One slice in each step, so the lists are of different times. */
static void survey(struct teacher *t)
{
    const struct lone *l = &school->slices[t->surveyed];
    const struct owner_call booking = {.subject = "ana", .terms = terms_of(t->request)};
    const struct group_wish wish = {.part_count = 1,
                                    .counts = {t->request->count - t->together.made}};
    int64_t scratch[EACH];
    const struct bookable_search search = {.enough = wish.counts[0],
                                           .regions = (const char *const[]){"FRA"},
                                           .region_count = 1,
                                           .scratch = scratch,
                                           .visit = add_offer,
                                           .user = t};

    if (l->owner != NULL && !is_faulty(20)) {
        (void)owner_list_bookable(l->owner, &booking, lone_now(l), &search);
    }
    if (++t->surveyed < SLICES) {
        return;
    }
    const struct group_choice choice = group_choose(t->offers, t->offer_count, &wish, qsort);

    for (uint32_t i = 0, k = 0; i < t->offer_count; i++) {
        if (t->offers[i].chosen) {
            t->plan[k++] = (uint32_t)t->offers[i].rank;
        }
    }
    group_planned(&t->course, t->together.made, &choice, false);
    launch_next(t);
}

static void work(struct teacher *t)
{
    struct sim_world *w = school->w;

    if (t->stage > STARTS && is_faulty(2)) { /* the edge crashes, and its lock lapses */
        t->settles = false;
        tell(t, LAUNCH_UNKNOWN, false);
    } else if (t->stage == STARTS && w->now_ms >= t->due_ms) {
        together_init(&t->together, t->request->count, false);
        t->course = (struct group_course){0};
        t->deadline_ms = w->now_ms + (school->is_calm || w->healing ? 10 : 1) * (int64_t)TRY_MS;
        launch_next(t);
    } else if (t->stage == WANTS_LOCK && !take_lock(t)) {
        outcomes[WAITED]++;
    } else if (t->stage == WANTS_LOCK) {
        t->stage = SURVEYS;
        t->surveyed = t->offer_count = 0;
    } else if (t->stage == SURVEYS) {
        survey(t);
    } else if (t->stage == UNDOES) {
        const bool is_sure = t->undone + 1 == UINT32_C(1) << t->together.made;
        if (is_sure || w->now_ms >= t->due_ms) {
            together_undone(&t->together, is_sure);
            go_on(t, true);
        }
    }
    if (t->stage == LAUNCHES) {
        pump(t);
    }
}

/* --- the slices --- */

static void answered(struct lone *l, const struct owner_answer *a)
{
    for (struct teacher *t = school->teachers; t < school->teachers + TEACHERS; t++) {
        if (a->cookie - t->first_cookie >= COOKIES || is_faulty(20)) {
            continue;
        }
        if (t->stage == LAUNCHES) {
            launch_receive(&t->launch, a, l->w->now_ms);
        } else if (t->stage == UNDOES && a->code == OWNER_VM) {
            t->undone |= UINT32_C(1) << (a->cookie - t->first_cookie);
        }
    }
}

static void restored(struct lone *l)
{
    if (slice_totals(l->follower)->bookings != slice_totals(owner_state(l->owner))->bookings) {
        sim_fail(l->w, "a new leader and a follower differ in their bookings");
    }
}

static void crashed(struct lone *l)
{
    l->start_ms = l->w->now_ms + sim_between(l->w, 0, 3000);
    school->locks[l->config.tag - FIRST_TAG] = (struct group_lock){0};
}

static const struct lone_scenario scenario = {answered, happened, restored, crashed};

/* Returns whether anybody is still at work. */
static bool step(void)
{
    struct sim_world *w = school->w;
    bool has_machines = true;
    bool is_busy = false;

    w->steps++;
    w->now_ms += sim_between(w, 1, 40);
    for (struct lone *l = school->slices; l < school->slices + SLICES; l++) {
        has_machines = has_machines && slice_totals(l->follower)->machines == EACH;
        if (slice_totals(l->follower)->machines < EACH && sim_chance(w, 100)) {
            lone_add_machines(l, 0);
        }
        lone_step(l);
    }
    for (struct teacher *t = school->teachers; t < school->teachers + TEACHERS; t++) {
        if (t->stage == IDLE && has_machines && !w->healing &&
            school->request_count < REQUESTS_MAX && sim_chance(w, 100)) {
            make_request(t);
        }
        work(t);
        is_busy = is_busy || t->stage != IDLE;
    }
    return is_busy;
}

void groups_run(struct sim_world *w, uint64_t steps)
{
    school = calloc(1, sizeof *school);
    FLY_CHECK(school != NULL);
    school->w = w;
    school->is_calm = w->seed % 4 == 0;
    school->cookies = UINT64_C(1) << 32; /* above those of lone_post */
    for (uint32_t i = 0; i < SLICES; i++) {
        lone_open(&school->slices[i], w, &scenario, EACH);
        school->slices[i].config.tag = FIRST_TAG + i;
        school->slices[i].config.root_tag = FIRST_TAG;
        school->slices[i].crashes = school->is_calm ? 0 : 3;
    }
    while (w->steps < steps) {
        (void)step();
    }
    w->healing = true;
    for (uint32_t i = 0, quiet = 0; quiet < 400; i++) { /* until late calls have arrived */
        if (i == HEALING_STEPS_MAX) {
            sim_fail(w, "liveness: a request never ends");
        }
        quiet = step() ? 0 : quiet + 1;
    }
    for (const struct request *r = school->requests; r < school->requests + school->request_count;
         r++) {
        if (r->alive != (r->is_refused ? 0 : r->count)) {
            sim_fail(w, "g%td is left with %u of %u machines", r - school->requests, r->alive,
                     r->count);
        }
    }
    for (uint32_t i = 0; i < SLICES; i++) {
        lone_close(&school->slices[i]);
    }
    free(school);
}

bool groups_covered(void)
{
    bool is_covered = true;

    for (size_t i = 0; i < OUTCOMES; i++) {
        (void)printf("%10llu  %s\n", (unsigned long long)outcomes[i], outcome_names[i]);
        is_covered = is_covered && outcomes[i] > 0;
    }
    return is_covered;
}

#include "node/platform/apps/host/front_failover.h"

#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/host/feature_state.h"
#include "node/platform/apps/records/apps.h"
#include "node/server/handler.h"
#include "node/slice/core/state/timeless_key.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/model/failover.h"

enum {
    SUCCESSIONS_MAX = 1024,
    LAUNCH_MS = 10000,
    AGAIN_MS = 5000,
    UNLED_MS = 15 * 60 * 1000, /* nothing of a launch is on its way to the log any more */
};

/* The launch of one successor, tried until it is there. Its key stays as long as anything may come
 * of it. */
struct succession {
    struct fly_list link;
    uint64_t vm;   /* that was given up */
    uint64_t term; /* in which it is led here */
    uint32_t generation;
    int64_t led_ms;   /* when its slice was last seen led here */
    int64_t again_ms; /* of a launch that has ended */
    bool waits;       /* that no host takes it was said */
    struct launch launch;
};

bool front_failover_given_up(const struct slice_record *r)
{
    return r->kind == RECORD_VM && r->state == VM_FAILED && r->want == VM_WANT_RUN &&
           r->seen.reason == FLY__V1__VM_REASON__VM_REASON_HOST;
}

static bool runs(const struct succession *s)
{
    return launch_result(&s->launch)->end == LAUNCH_RUNNING;
}

static void drop(struct front *f, struct succession *s)
{
    fly_list_drop(&s->link);
    app_host_state(f)->succession_count--;
    free(s);
}

/* Nobody waits for the answer: the log shows it. */
static void tell_owner(struct front *f, struct owner_call call, struct owner_now now)
{
    call.cookie = cookie_encode((struct cookie){.kind = COOKIE_AGENT});
    (void)router_call(f->config.router, vmid_tag(call.vm), &call, NULL, NULL, now);
}

/* --- the launch --- */

static void ended(struct front *f, struct succession *s, struct owner_now now)
{
    const struct launch_result *result = launch_result(&s->launch);
    char lost[VMID_TEXT_SIZE];
    char next[VMID_TEXT_SIZE];

    vmid_format(s->vm, lost);
    s->again_ms = now.boot_ms + AGAIN_MS;
    if (result->end == LAUNCH_OK) {
        vmid_format(result->vm_id, next);
        fly_log_info("failover.done", F_STR("app", s->launch.spec.name), F_STR("vm", lost),
                     F_STR("successor", next));
        tell_owner(f, (struct owner_call){.kind = OWNER_DESTROY, .vm = s->vm}, now);
    } else if (result->code == OWNER_ELSEWHERE && !s->waits) {
        s->waits = true;
        fly_log_warn("failover.waits", F_STR("app", s->launch.spec.name), F_STR("vm", lost),
                     F_STR("reason", "no host with free capacity has the app's release"));
    }
}

/* Else its key must not be bound: who leads since then may have made another. */
static bool leads(const struct front *f, const struct succession *s)
{
    struct owner *owner = router_owner(f->config.router, vmid_tag(s->vm));

    return owner != NULL && slice_totals(owner_state(owner))->term == s->term;
}

static void move_calls(struct front *f, struct succession *s, struct owner_now now)
{
    struct launch_call out;

    while (launch_next_call(&s->launch, &out)) {
        out.call.succeeds = true;
        const bool sent = (out.to != vmid_tag(s->vm) || leads(f, s)) &&
                          router_call(f->config.router, out.to, &out.call, NULL, NULL, now);
        if (!sent && !out.off_path) {
            launch_not_sent(&s->launch, out.call.cookie, now.boot_ms);
        }
    }
    if (!runs(s) && s->again_ms == INT64_MAX) {
        ended(f, s, now);
    }
}

/* Whichever host keeps the release is in one of the app's regions. Of many, each try asks others.
 */
static void choose_hosts(struct front *f, struct launch_region *out)
{
    const struct directory *d = f->config.directory;
    const uint64_t first = fly_rng_next(&f->rng) >> 1;

    out->candidate_count = 0;
    for (uint32_t i = 0; i < d->member_count && out->candidate_count < LAUNCH_CANDIDATES_MAX; i++) {
        const struct gossip_member *m = &d->members[(first + i) % d->member_count];
        if (directory_takes_replicas(m) && m->credential.slice_tag != 0) {
            out->candidates[out->candidate_count++] = m->credential.slice_tag;
        }
    }
}

static void launch(struct front *f, struct succession *s, struct launch_spec spec,
                   struct owner_now now)
{
    s->generation = ++app_host_state(f)->succession_generation;
    s->again_ms = INT64_MAX;
    spec.allowance_ms = directory_peer_allowance_ms(f->config.directory);
    spec.deadline_ms = now.boot_ms + LAUNCH_MS + spec.allowance_ms;
    choose_hosts(f, &spec.regions[0]);
    launch_init(
        &s->launch, &spec,
        cookie_encode((struct cookie){.kind = COOKIE_FAILOVER, .generation = s->generation}),
        fly_rng_next(&f->rng), now.boot_ms);
    move_calls(f, s, now);
}

/* The time of the newest key that the log has for it; 0: it has none. */
static uint32_t logged_mint_s(const struct slice_state *state, uint64_t vm, const char *subject)
{
    uint32_t mint_s = 0;

    for (uint32_t slot = 0; slot < slice_record_slots(state); slot++) {
        const struct slice_record *r = slice_record_at(state, slot);
        if (r->kind != RECORD_FREE && key_mint_s(&r->key) > mint_s &&
            strcmp(r->subject, subject) == 0 && failover_key_is(vm, &r->key)) {
            mint_s = key_mint_s(&r->key);
        }
    }
    return mint_s;
}

static void launch_again(struct front *f, struct succession *s, struct owner_now now)
{
    const struct launch_result *result = launch_result(&s->launch);
    struct launch_spec spec = s->launch.spec;

    if (result->end == LAUNCH_NOT_DONE &&
        (result->code == OWNER_KEY_EXPIRED || result->code == OWNER_KEY_INVALID ||
         result->code == OWNER_CANCELLED)) {
        failover_key(s->vm, timeless_next_s(key_mint_s(&spec.key)), &spec.key);
    }
    launch(f, s, spec, now);
}

static void begin(struct front *f, const struct slice_state *state, const struct slice_record *r,
                  struct owner_now now)
{
    struct succession *s = calloc(1, sizeof *s);
    struct launch_spec spec = {.region_count = 1,
                               .cores = r->cores,
                               .memory_bytes = r->memory_bytes,
                               .reservation = r->reservation,
                               .workload = r->workload,
                               .root_tag = f->config.root_tag};

    FLY_CHECK(s != NULL);
    s->vm = r->vm;
    s->term = slice_totals(state)->term;
    s->led_ms = now.boot_ms;
    fly_list_append(&app_host_state(f)->successions, &s->link);
    app_host_state(f)->succession_count++;
    memcpy(spec.subject, r->subject, sizeof spec.subject);
    memcpy(spec.name, r->name, sizeof spec.name);
    memcpy(spec.labels, r->labels, sizeof spec.labels);
    memcpy(spec.regions[0].code, r->region, sizeof r->region);
    const uint32_t mint_s = logged_mint_s(state, s->vm, spec.subject);
    failover_key(s->vm, mint_s != 0 ? mint_s : timeless_next_s(0), &spec.key);
    launch(f, s, spec, now);
}

/* --- the steps --- */

static bool is_begun(const struct front *f, uint64_t vm)
{
    for (struct fly_list *at = app_host_state(f)->successions.next;
         at != &app_host_state(f)->successions; at = at->next) {
        if (FLY_CONTAINER(at, struct succession, link)->vm == vm) {
            return true;
        }
    }
    return false;
}

void front_failover_look(struct front *f, struct owner *owner, uint32_t slot, int64_t stood_in_ms,
                         struct owner_now now)
{
    const struct slice_record *r = slice_record_at(owner_state(owner), slot);
    const uint32_t seconds = failover_seconds(r->labels);

    if (seconds == 0 || f->stopping) {
        return;
    }
    if (front_failover_given_up(r)) {
        /* the coordinator gives the replica of an app with a record its successor */
        const Fly__V1__App *app = apps_find(f, r->subject, r->name);
        if ((app == NULL || app->unmanaged) && apps_synced(f) &&
            app_host_state(f)->succession_count < SUCCESSIONS_MAX && !is_begun(f, r->vm)) {
            begin(f, owner_state(owner), r, now);
        }
    } else if ((r->state == VM_CREATING || r->state == VM_STARTED) &&
               stood_in_ms >= (int64_t)seconds * 1000) {
        tell_owner(f,
                   (struct owner_call){.kind = OWNER_OBSERVE,
                                       .vm = r->vm,
                                       .seq = r->seq,
                                       .turn = r->turn,
                                       .state = VM_FAILED,
                                       .seen.reason = FLY__V1__VM_REASON__VM_REASON_HOST},
                   now);
    }
}

static bool is_wanted(const struct slice_state *state, uint64_t vm)
{
    return front_failover_given_up(slice_record_at(state, slice_vm_find(state, vm)));
}

static void turn(struct front *f, struct succession *s, struct owner_now now)
{
    struct owner *owner = router_owner(f->config.router, vmid_tag(s->vm));

    if (runs(s)) {
        launch_tick(&s->launch, now.boot_ms);
        move_calls(f, s, now);
    } else if (owner == NULL && now.boot_ms - s->led_ms < UNLED_MS) {
        s->again_ms = now.boot_ms + AGAIN_MS;
    } else if (leads(f, s) && is_wanted(owner_state(owner), s->vm)) {
        s->led_ms = now.boot_ms;
        launch_again(f, s, now);
    } else {
        drop(f, s);
    }
}

static int64_t due_ms(const struct succession *s)
{
    return runs(s) ? launch_deadline(&s->launch) : s->again_ms;
}

void front_failover_turn(struct front *f, struct owner_now now)
{
    for (struct fly_list *at = app_host_state(f)->successions.next, *next;
         at != &app_host_state(f)->successions; at = next) {
        struct succession *s = FLY_CONTAINER(at, struct succession, link);
        next = at->next;
        if (due_ms(s) <= now.boot_ms) {
            turn(f, s, now);
        }
    }
}

int64_t front_failover_deadline(const struct front *f)
{
    int64_t first_ms = INT64_MAX;

    for (struct fly_list *at = app_host_state(f)->successions.next;
         at != &app_host_state(f)->successions; at = at->next) {
        const int64_t ms = due_ms(FLY_CONTAINER(at, struct succession, link));
        first_ms = ms < first_ms ? ms : first_ms;
    }
    return first_ms;
}

/* --- answers --- */

static struct succession *asker(const struct front *f, uint64_t cookie)
{
    for (struct fly_list *at = app_host_state(f)->successions.next;
         at != &app_host_state(f)->successions; at = at->next) {
        struct succession *s = FLY_CONTAINER(at, struct succession, link);
        if (s->generation == cookie_decode(cookie).generation) {
            return s;
        }
    }
    return NULL;
}

void front_failover_answer(struct front *f, const struct owner_answer *answer, struct owner_now now)
{
    struct succession *s = asker(f, answer->cookie);

    if (s != NULL) {
        launch_receive(&s->launch, answer, now.boot_ms);
        move_calls(f, s, now);
    }
}

void front_failover_unanswered(struct front *f, uint64_t cookie, bool sent, struct owner_now now)
{
    struct succession *s = asker(f, cookie);

    if (s != NULL) {
        (sent ? launch_lost : launch_not_sent)(&s->launch, cookie, now.boot_ms);
        move_calls(f, s, now);
    }
}

void front_failover_destroy(struct front *f)
{
    for (struct fly_list *at = app_host_state(f)->successions.next, *next;
         at != &app_host_state(f)->successions; at = next) {
        next = at->next;
        drop(f, FLY_CONTAINER(at, struct succession, link));
    }
}

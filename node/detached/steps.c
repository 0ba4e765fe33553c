/* steps - the calls of one detached waiter, and what follows from each answer. */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/line.rpc.h"
#include "node/detached/waiter.h"
#include "node/placement/core/together.h"
#include "proto/base/check.h"
#include "proto/base/clock_watch.h"
#include "proto/base/log.h"

enum {
    WAIT_MS = 1000, /* also how long a withdrawal may wait for the call in progress */
    CALL_MS = 5000,
    LAUNCH_MS = 30000,
    PAUSE_MS = 250,
    RETRY_MS = 1000,
    PROBE_MS = 5000,
    /* An edge that has just started may not know a region or a machine yet. */
    DOOM_MS = 15000,
    SETTLE_MS = 60000, /* after the deadline, for a key whose slice does not answer */
    /* Replies arrive on another thread, which cannot wake the loop. */
    POLL_MS = 10,
    WAIT_POLL_MS = 100,
    KEYS_OF_LAUNCH = TOGETHER_MAX + 1,
    RACE_PAUSE_MAX_MS = 4000, /* its place must outlast the pause */
    HELLO_MAX = TOKEN_TEXT_MAX + 64,
};

#define REASON(name) FLY__V1__REASON__REASON_##name

/* --- calls --- */

static void on_reply(void *user, struct rpc_reply *reply)
{
    struct waiter *w = user;

    rpc_reply_move(&w->reply, reply);
    atomic_store(&w->has_reply, true);
}

static void connect_as_user(struct waiter *w)
{
    Fly__V1__Hello hello = FLY__V1__HELLO__INIT;
    uint8_t packed[HELLO_MAX];
    struct fly_error error;

    hello.token = w->token;
    hello.agent = "detached";
    FLY_CHECK(fly__v1__hello__get_packed_size(&hello) <= sizeof packed);
    const struct rpc_client_config config = {
        .url = FRONT_INSIDE_URL,
        .channel = {.hello = {packed, fly__v1__hello__pack(&hello, packed)}},
        .backoff_max_ms = RETRY_MS};
    if (rpc_client_create(&w->client, &config, &error) != FLY_OK) {
        fly_log_warn("detached.no_client", F_STR("error", error.text));
        w->client = NULL;
    }
    sodium_memzero(packed, sizeof packed);
}

static void call(struct waiter *w, const struct rpc_method *method, const ProtobufCMessage *request)
{
    const struct rpc_call_options options = {.timeout_ms =
                                                 w->step == STEP_LAUNCH ? LAUNCH_MS : CALL_MS};

    w->is_calling = true;
    atomic_store(&w->has_reply, false);
    rpc_client_start(w->client, method, request, &options, on_reply, w, NULL);
}

static bool has_several(const Fly__V1__Demand *demand)
{
    return demand->count > 1 || demand->n_more_parts > 0;
}

/* An undone launch uses up its keys. The next ones are derived, so that every edge which has the
 * request arrives at the same ones. */
static struct fly_key present_key(const struct waiter *w)
{
    return key_next(&w->key, (int32_t)(w->pb->lost_races * KEYS_OF_LAUNCH));
}

static void call_launch(struct waiter *w)
{
    const Fly__V1__Demand *demand = w->pb->demand;
    Fly__V1__LaunchRequest launch = *demand->launch;
    Fly__V1__RunRequest many = FLY__V1__RUN_REQUEST__INIT;
    struct fly_key key = present_key(w);

    launch.key = (ProtobufCBinaryData){sizeof key.bytes, key.bytes};
    launch.only_existing = w->step == STEP_PROBE;
    launch.ticket = w->ticket;
    launch.newcomer = true;
    many.launch = &launch;
    many.count = demand->count > 0 ? demand->count : 1;
    many.partial = demand->partial;
    many.only_if_all_fit = !demand->partial;
    many.more_parts = demand->more_parts;
    many.n_more_parts = demand->n_more_parts;
    call(w, has_several(demand) ? &rpc_edge_launch_many : &rpc_edge_launch,
         has_several(demand) ? &many.base : &launch.base);
}

static void call_step(struct waiter *w)
{
    Fly__V1__WaitRequest wait = FLY__V1__WAIT_REQUEST__INIT;
    Fly__V1__CancelRequest cancel = FLY__V1__CANCEL_REQUEST__INIT;
    Fly__V1__LeaveLineRequest leave = FLY__V1__LEAVE_LINE_REQUEST__INIT;
    struct fly_key key = present_key(w);

    if (w->step == STEP_WAIT) {
        wait.demand = w->pb->demand;
        wait.ticket = w->ticket;
        wait.wait_ms = WAIT_MS;
        wait.refused = w->was_refused;
        wait.holders = !w->is_accepted && w->pb->position == 0;
        call(w, &rpc_line_wait, &wait.base);
    } else if (w->step == STEP_CANCEL) {
        cancel.key = (ProtobufCBinaryData){sizeof key.bytes, key.bytes};
        call(w, &rpc_edge_cancel, &cancel.base);
    } else if (w->step == STEP_LEAVE) {
        leave.ticket = w->ticket;
        call(w, &rpc_line_leave, &leave.base);
    } else {
        call_launch(w);
    }
}

/* --- ends --- */

static void end(struct front *f, struct waiter *w, Fly__V1__DetachedWaiter pb, struct owner_now now)
{
    const ProtobufCEnumValue *state =
        protobuf_c_enum_descriptor_get_value(&fly__v1__detached_state__descriptor, (int)pb.state);

    pb.ended_at_ms = front_wall_ms(f, now);
    pb.position = 0;
    pb.at_quota = false;
    pb.expected_start_ms = 0;
    pb.no_start = FLY__V1__NO_START__NO_START_UNKNOWN;
    fly_log_info("detached.ended", F_STR("subject", pb.subject),
                 F_STR("key", pb.demand->detached->key), F_STR("state", state->name));
    waiter_update(f, w, &pb);
    w->step = w->ticket[0] != '\0' ? STEP_LEAVE : STEP_DONE;
}

static void end_reserved(struct front *f, struct waiter *w, Fly__V1__Vm **vms, size_t count,
                         struct owner_now now)
{
    Fly__V1__DetachedWaiter pb = *w->pb;

    pb.state = DETACHED(RESERVED);
    pb.vms = vms;
    pb.n_vms = count;
    end(f, w, pb, now);
}

static void end_unserved(struct front *f, struct waiter *w, struct owner_now now)
{
    Fly__V1__DetachedWaiter pb = *w->pb;

    pb.state = pb.cancelled_by[0] != '\0' ? DETACHED(CANCELLED) : DETACHED(TIMED_OUT);
    end(f, w, pb, now);
}

static void end_refused(struct front *f, struct waiter *w, Fly__V1__Refusal *refusal,
                        struct owner_now now)
{
    Fly__V1__DetachedWaiter pb = *w->pb;

    pb.state = refusal->reason == REASON(KEY_CANCELLED) ? DETACHED(CANCELLED) : DETACHED(FAILED);
    pb.refusal = refusal;
    w->status = w->reply.status;
    end(f, w, pb, now);
}

/* --- answers --- */

static void take_place(struct front *f, struct waiter *w, const Fly__V1__WaitReply *reply)
{
    const bool is_new = line_ticket_place(reply->ticket) != line_ticket_place(w->ticket);

    (void)fly_copy_string(w->ticket, sizeof w->ticket, reply->ticket);
    w->was_refused = w->has_returned = false;
    w->pb->position = reply->position;
    w->pb->at_quota = reply->at_quota;
    w->pb->expected_start_ms = reply->expected_start_ms;
    w->pb->no_start = reply->no_start;
    w->step = reply->turn ? STEP_LAUNCH : STEP_WAIT;
    if (is_new) {
        Fly__V1__DetachedWaiter pb = *w->pb;
        pb.arrived_at_ms = reply->arrived_at_ms;
        pb.obstacles = reply->obstacles;
        pb.n_obstacles = w->is_accepted ? 0 : reply->n_obstacles;
        waiter_update(f, w, &pb);
    }
}

static void take_cancellation(struct front *f, struct waiter *w, const Fly__V1__CancelReply *reply,
                              struct owner_now now)
{
    if (!reply->launched || reply->vm == NULL) {
        end_unserved(f, w, now);
        return;
    }
    Fly__V1__Vm **vms = (Fly__V1__Vm **)calloc(reply->n_others + 1, sizeof(void *));

    FLY_CHECK(vms != NULL);
    vms[0] = reply->vm;
    for (size_t i = 0; i < reply->n_others; i++) {
        vms[i + 1] = reply->others[i];
    }
    end_reserved(f, w, vms, reply->n_others + 1, now);
    free((void *)vms);
}

static void take_success(struct front *f, struct waiter *w, struct owner_now now)
{
    const void *message = w->reply.message;

    if (w->step == STEP_WAIT) {
        take_place(f, w, message);
    } else if (w->step == STEP_CANCEL) {
        take_cancellation(f, w, message, now);
    } else if (has_several(w->pb->demand)) {
        const Fly__V1__LaunchManyReply *reply = message;
        end_reserved(f, w, reply->vms, reply->n_vms, now);
    } else {
        Fly__V1__Vm *vm = ((const Fly__V1__LaunchReply *)message)->vm;
        end_reserved(f, w, &vm, vm != NULL, now);
    }
}

/* The line ends a ticket whose waiter was silent. This waiter never left, so the edge vouches for
 * its arrival, once. A ticket under a replaced key cannot be read, and its place is lost. */
static void return_to_line(struct front *f, struct waiter *w, struct owner_now now)
{
    const uint8_t *key = f->config.keys->env_key;
    struct line_ticket ticket;

    w->has_returned =
        !w->has_returned && line_ticket_parse(w->ticket, key, w->pb->subject, &ticket);
    w->ticket[0] = '\0';
    w->pb->position = 0;
    if (w->has_returned) {
        ticket.renewed_ms = front_wall_ms(f, now);
        line_ticket_format(&ticket, key, w->pb->subject, w->ticket);
    }
}

static bool lacks_room(const Fly__V1__Refusal *r)
{
    return r->reason == REASON(REGION_FULL) || r->reason == REASON(CORDONED) ||
           r->cause == FLY__V1__CAUSE__CAUSE_QUOTA_IN_USE;
}

static bool is_passing(enum fly_status status, const Fly__V1__Refusal *r)
{
    return r->retryable || lacks_room(r) || status == FLY_UNAVAILABLE ||
           status == FLY_DEADLINE_EXCEEDED || status == FLY_CANCELLED ||
           (status == FLY_RESOURCE_EXHAUSTED && r->reason == REASON(NONE));
}

/* No later call with this token and this key can succeed. */
static bool is_hopeless(enum fly_status status, const Fly__V1__Refusal *r)
{
    return r->settled || r->reason == REASON(KEY_CANCELLED) || r->reason == REASON(KEY_REUSED) ||
           (!r->retryable && (status == FLY_UNAUTHENTICATED || status == FLY_PERMISSION_DENIED));
}

static bool is_clock_in_doubt(void)
{
    const struct steady_clock clock = clock_watch_steady();

    return steady_clock_doubts(&clock);
}

/* Another launch was faster, and the edge has destroyed the first VMs again. That may cause
 * cleanings, so the tries become rarer. */
static void lose_race(struct front *f, struct waiter *w, struct owner_now now)
{
    w->pb->lost_races++;
    waiter_update(f, w, w->pb);
    w->was_refused = true;
    w->step = STEP_WAIT;
    w->due_ms = now.boot_ms + earlier_ms((int64_t)w->pb->lost_races * RETRY_MS, RACE_PAUSE_MAX_MS);
}

static void take_refusal(struct front *f, struct waiter *w, Fly__V1__Refusal *r,
                         struct owner_now now)
{
    /* By a wrong clock, the token has expired or the reservation's end has passed. */
    const bool is_doubted = w->is_accepted && !r->settled && is_clock_in_doubt();
    const bool passes = is_doubted || is_passing(w->reply.status, r);
    const enum waiter_step step = w->step;

    if (step == STEP_WAIT && w->ticket[0] != '\0' &&
        (r->reason == REASON(KEY_EXPIRED) || r->reason == REASON(KEY_INVALID))) {
        return_to_line(f, w, now);
        return;
    }
    if (r->settled && step == STEP_LAUNCH && (r->retryable || lacks_room(r))) {
        lose_race(f, w, now);
        return;
    }
    if (step != STEP_PROBE) {
        w->doomed_ms = passes ? 0 : w->doomed_ms != 0 ? w->doomed_ms : now.boot_ms;
    }
    if ((!is_doubted && is_hopeless(w->reply.status, r)) ||
        (!passes &&
         (!w->is_accepted || (w->doomed_ms != 0 && now.boot_ms >= w->doomed_ms + DOOM_MS)))) {
        end_refused(f, w, r, now);
        return;
    }
    if (step == STEP_WAIT) {
        w->pb->position = 0;
    }
    w->was_refused = w->was_refused || (step == STEP_LAUNCH && lacks_room(r));
    w->step = step == STEP_CANCEL ? STEP_CANCEL : STEP_WAIT;
    w->due_ms = now.boot_ms + (step == STEP_PROBE ? 0 : lacks_room(r) ? PAUSE_MS : RETRY_MS);
}

static void take_reply(struct front *f, struct waiter *w, struct owner_now now)
{
    if (w->step == STEP_LEAVE) {
        w->step = STEP_DONE; /* after a failure, the place ends with its lease */
    } else if (w->reply.status == FLY_OK) {
        take_success(f, w, now);
        w->doomed_ms = w->step == STEP_LAUNCH ? w->doomed_ms : 0;
    } else {
        Fly__V1__Refusal bare = FLY__V1__REFUSAL__INIT;
        Fly__V1__Refusal *given =
            w->reply.detail.size > 0
                ? fly__v1__refusal__unpack(NULL, w->reply.detail.size, w->reply.detail.data)
                : NULL;
        bare.message = w->reply.text;
        take_refusal(f, w, given != NULL ? given : &bare, now);
        if (given != NULL) {
            fly__v1__refusal__free_unpacked(given, NULL);
        }
    }
    rpc_reply_fini(&w->reply);
    w->is_calling = false;
}

/* --- ticks --- */

/* Whether the deadline has passed only by a time that the clock has not held for long: that after a
 * jump, or that of the node's start, which NTP may still correct. */
static bool is_doubtfully_late(struct front *f, const struct waiter *w, struct owner_now now)
{
    const int64_t late_ms = front_wall_ms(f, now) - w->pb->demand->detached->until_ms;

    if (late_ms < 0 || !waiter_waits(w) || w->pb->cancelled_by[0] != '\0') {
        return false;
    }
    const struct steady_clock clock = clock_watch_steady();
    return clock.held_ms < STEADY_CLOCK_HOLD_MS && late_ms > clock.held_ms;
}

static void choose_step(struct front *f, struct waiter *w, struct owner_now now)
{
    const int64_t late_ms = front_wall_ms(f, now) - w->pb->demand->detached->until_ms;

    if (!waiter_waits(w)) {
        return;
    }
    /* After a long stop, the token may have expired too, and could not cancel the key. */
    if (late_ms >= SETTLE_MS) {
        end_unserved(f, w, now);
    } else if (late_ms >= 0 || w->pb->cancelled_by[0] != '\0') {
        w->step = STEP_CANCEL;
    } else if (w->step == STEP_PROBE || w->probe_ms == 0) {
        w->probe_ms = now.boot_ms + PROBE_MS;
    } else if (w->step == STEP_WAIT && now.boot_ms >= w->probe_ms) {
        w->step = STEP_PROBE;
        w->probe_ms = now.boot_ms + PROBE_MS;
    }
}

int64_t waiter_tick(struct front *f, struct waiter *w, struct owner_now now)
{
    if (w->is_calling && atomic_load(&w->has_reply)) {
        take_reply(f, w, now);
    }
    if (!w->is_calling && now.boot_ms >= w->due_ms && is_doubtfully_late(f, w, now)) {
        w->due_ms = now.boot_ms + PAUSE_MS;
    }
    if (!w->is_calling && now.boot_ms >= w->due_ms) {
        choose_step(f, w, now);
        if (w->step == STEP_DONE) {
            waiter_disconnect(w);
            sodium_memzero(w->token, sizeof w->token);
            return INT64_MAX;
        }
        if (w->client == NULL) {
            connect_as_user(w);
        }
        if (w->client != NULL) {
            call_step(w);
        } else {
            w->due_ms = now.boot_ms + RETRY_MS;
        }
    }
    return !w->is_calling
               ? w->due_ms
               : now.boot_ms +
                     (w->step == STEP_WAIT && w->pb->position > 0 ? WAIT_POLL_MS : POLL_MS);
}

void waiter_withdraw(struct front *f, struct waiter *w, const char *by)
{
    Fly__V1__DetachedWaiter pb = *w->pb;

    if (waiter_waits(w) && pb.cancelled_by[0] == '\0') {
        pb.cancelled_by = (char *)(uintptr_t)by;
        waiter_update(f, w, &pb);
    }
}

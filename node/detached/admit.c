/* admit - Line.Detach: checks a request, and answers once its waiter is stored and has a place. */
#include <stdlib.h>
#include <string.h>

#include "node/detached/waiter.h"
#include "node/line/demand_wire.h"
#include "node/placement/front_key.h"
#include "node/placement/front_line.h"
#include "node/server/front_timers.h"
#include "node/server/pool.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

enum {
    POLL_MS = 10,
    PLACE_MS = 4000, /* then the caller learns that the waiter has no place yet */
    DISK_MS = 8000,
    TOKEN_MARGIN_MS = 10000, /* the token must outlast the wait, to cancel the key */
    REQUEST_MAX = 16384,
};

struct named_key {
    struct fly_key key;
    char text[FLY_KEY_TEXT_MAX + 1];
};

struct held_call {
    struct front_timer timer;
    struct rpc_call *call;
    struct fly_key key;
    int64_t began_ms;
};

static bool refuse(struct rpc_call *call, const char *hint, const char *message)
{
    front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, hint,
                    "%s", message);
    return false;
}

/* False: refused here. */
static bool check_request(struct front *f, const struct front_request *in)
{
    const Fly__V1__DetachRequest *q = in->message;
    struct read_demand read;

    if (detached_state(f)->hands_over) {
        front_turn_away(in->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_STOPPING, true,
                        "use another edge", "%s is being removed", f->config.node_name);
        return false;
    }
    if (!demand_read(f, in, q->demand, &read)) {
        return false;
    }
    const Fly__V1__LaunchRequest *launch = q->demand->launch;

    if (!front_line_applies(q->demand)) {
        return refuse(in->call, "ask for a reservation, a whole machine or devices",
                      "an edge waits only for a reservation");
    }
    if (launch->lease_s != 0 || launch->owner[0] != '\0' || launch->ticket[0] != '\0' ||
        launch->only_existing || launch->take || q->demand->detached != NULL) {
        return refuse(
            in->call, NULL,
            "a detached request takes no lease, owner, ticket, only_existing, take or detached");
    }
    if (launch->starts_at_ms != 0) {
        return refuse(in->call, NULL, "a booking does not wait in the line");
    }
    if (launch->ttl_s == 0 && launch->ends_at_ms == 0) {
        return refuse(in->call, NULL,
                      "a detached request needs an end, because nobody may be there at its turn");
    }
    if (launch->ends_at_ms != 0 && launch->ends_at_ms <= front_wall_ms(f, in->now)) {
        return refuse(in->call, NULL, "the reservation's end has passed");
    }
    if (q->wait_s == 0 || q->wait_s > DETACHED_WAIT_MAX_S) {
        return refuse(in->call, NULL, "an edge waits for 1 second to 24 hours");
    }
    if (in->user->expires_ms - TOKEN_MARGIN_MS <= front_wall_ms(f, in->now)) {
        return refuse(in->call, "use a token that lasts longer", "the token is about to expire");
    }
    return fly__v1__detach_request__get_packed_size(q) <= REQUEST_MAX ||
           refuse(in->call, NULL, "the demand is too long");
}

static bool has_room(const struct front *f, const struct front_request *in)
{
    const struct detached_state *s = detached_state(f);
    size_t all = 0;
    size_t own = 0;

    for (size_t i = 0; i < s->count; i++) {
        all += waiter_waits(s->all[i]);
        own += waiter_waits(s->all[i]) && strcmp(s->all[i]->pb->subject, in->user->subject) == 0;
    }
    if (all < DETACHED_MAX && own < DETACHED_OF_USER_MAX) {
        return true;
    }
    front_turn_away(in->call, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_QUOTA, true,
                    "`flyrpc list --waiting` shows them",
                    "%s already waits for %zu detached requests%s", f->config.node_name,
                    own >= DETACHED_OF_USER_MAX ? own : all,
                    own >= DETACHED_OF_USER_MAX ? " of yours" : "");
    return false;
}

/* False: refused here. */
static bool take_key(const struct front *f, struct rpc_call *call, ProtobufCBinaryData given,
                     struct named_key *out)
{
    struct launch_spec spec = {.cancel = false};
    char own[sizeof out->text];

    if (given.len == 0) {
        front_key_of_waiter(own);
        given = (ProtobufCBinaryData){strlen(own), (uint8_t *)own};
    }
    if (!front_key_take(f, call, given, &spec)) {
        return false;
    }
    out->key = spec.key;
    front_key_text(given, &spec.key, out->text);
    return true;
}

static bool is_same_demand(Fly__V1__Demand a, Fly__V1__Demand b)
{
    struct pool pool = {0};

    a.detached = b.detached = NULL;
    const size_t size = fly__v1__demand__get_packed_size(&a);
    bool is_same = size == fly__v1__demand__get_packed_size(&b);
    if (is_same) {
        uint8_t *packed = pool_take(&pool, 2, size + 1);
        (void)fly__v1__demand__pack(&a, packed);
        (void)fly__v1__demand__pack(&b, packed + size);
        is_same = memcmp(packed, packed + size, size) == 0;
    }
    pool_free(&pool);
    return is_same;
}

static void relay_refusal(struct rpc_call *call, const struct waiter *w)
{
    struct pool pool = {0};
    uint8_t *packed = pool_take(&pool, fly__v1__refusal__get_packed_size(w->pb->refusal) + 1, 1);

    rpc_call_fail(call, w->status, w->pb->refusal->message,
                  (struct fly_bytes){packed, fly__v1__refusal__pack(w->pb->refusal, packed)});
    pool_free(&pool);
}

/* Returns whether the call is answered. */
static bool answer(struct front *f, const struct held_call *a, int64_t age_ms)
{
    struct waiter *w = waiter_find(f, front_user(a->call)->subject, &a->key);

    if (w != NULL && !w->is_accepted && w->pb->refusal != NULL) {
        if (w->step != STEP_DONE && !f->stopping) {
            return false;
        }
        relay_refusal(a->call, w);
        waiter_remove(f, w);
        return true;
    }
    if (w != NULL && waiter_is_stored(f, w) &&
        (!waiter_waits(w) || (w->pb->position > 0 && w->step == STEP_WAIT) || age_ms >= PLACE_MS ||
         f->stopping)) {
        w->is_accepted = true;
        rpc_call_reply(a->call, &w->pb->base);
        if (w->pb->n_obstacles > 0) { /* they would soon be outdated */
            Fly__V1__DetachedWaiter pb = *w->pb;
            pb.n_obstacles = 0;
            waiter_update(f, w, &pb);
        }
        return true;
    }
    if (w != NULL && age_ms < DISK_MS && !f->stopping) {
        return false;
    }
    front_refuse(a->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OUTCOME_UNKNOWN, true,
                 "repeat the request with its key, or cancel the key",
                 "%s has not stored the request yet", f->config.node_name);
    return true;
}

static void look(struct front *f, struct front_timer *timer)
{
    struct held_call *a = FLY_CONTAINER(timer, struct held_call, timer);

    if (answer(f, a, host_now().boot_ms - a->began_ms)) {
        free(a);
    } else {
        front_timer_set(f, timer, POLL_MS, look);
    }
}

/* False: refused here. */
static bool enter(struct front *f, const struct front_request *in, struct named_key *key)
{
    const Fly__V1__DetachRequest *q = in->message;
    Fly__V1__DetachedWaiter pb = FLY__V1__DETACHED_WAITER__INIT;
    Fly__V1__Detachment detachment = FLY__V1__DETACHMENT__INIT;
    Fly__V1__Demand demand = *q->demand;
    Fly__V1__LaunchRequest launch = *demand.launch;
    struct waiter *earlier = waiter_find(f, in->user->subject, &key->key);

    launch.key = (ProtobufCBinaryData){sizeof key->key.bytes, key->key.bytes};
    launch.nested = false; /* no job waits for it */
    demand.launch = &launch;
    if (earlier != NULL && waiter_waits(earlier)) {
        if (is_same_demand(demand, *earlier->pb->demand)) {
            return true;
        }
        front_turn_away(in->call, FLY_ALREADY_EXISTS, FLY__V1__REASON__REASON_KEY_REUSED, false,
                        "use a new key", "another request waits with this key");
        return false;
    }
    if (!has_room(f, in)) {
        return false;
    }
    if (earlier != NULL) {
        waiter_remove(f, earlier); /* the key's slice knows what has become of it */
    }
    pb.subject = (char *)(uintptr_t)in->user->subject;
    pb.arrived_at_ms = front_wall_ms(f, in->now);
    pb.demand = &demand;
    demand.detached = &detachment;
    detachment.key = key->text;
    detachment.node = (char *)(uintptr_t)f->config.node_name;
    detachment.until_ms = earlier_ms(pb.arrived_at_ms + (int64_t)q->wait_s * 1000,
                                     in->user->expires_ms - TOKEN_MARGIN_MS);
    if (launch.ends_at_ms != 0) {
        detachment.until_ms = earlier_ms(detachment.until_ms, launch.ends_at_ms);
    }
    FLY_CHECK(waiter_add(f, &pb, in->token) != NULL);
    fly_log_info("detached.began", F_STR("subject", pb.subject), F_STR("key", key->text));
    return true;
}

void detached_admit(struct front *f, const struct front_request *in)
{
    const Fly__V1__DetachRequest *q = in->message;
    struct named_key key;

    if (!check_request(f, in) || !take_key(f, in->call, q->demand->launch->key, &key) ||
        !enter(f, in, &key)) {
        return;
    }
    struct held_call *a = malloc(sizeof *a);

    FLY_CHECK(a != NULL);
    *a = (struct held_call){.call = in->call, .key = key.key, .began_ms = in->now.boot_ms};
    front_timer_set(f, &a->timer, POLL_MS, look);
}

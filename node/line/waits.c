#include "node/line/waits.h"

#include <stdlib.h>

#include "fly/v1/line_nodes.rpc.h"
#include "node/line/acting.h"
#include "node/line/feature_state.h"
#include "node/line/holders.h"
#include "node/server/forward.h"
#include "proto/base/check.h"

enum {
    WAITS_MAX = 2 * LINE_PLACES_MAX,
    WAIT_MAX_MS = LINE_LEASE_MS / 3,
    REPLY_MARGIN_MS = 500, /* the reply leaves this long before the call's deadline */
    PATIENCE_MS = 1000,    /* with an acting node that cannot be asked */
    ASK_MS = 2000,
    ASK_AGAIN_MS = 50,
    /* Other calls need room on the link too. A place with a turn need not queue behind renewals. */
    ASKING_MAX = 128,
    ASKING_WOKEN_MAX = 160,
};

struct wait {
    struct fly_list link;
    uint64_t id;
    struct rpc_call *call;
    uint64_t place;             /* 0: it has none yet */
    Fly__V1__WaitReply *answer; /* the acting node's last; NULL: there is none */
    int64_t ask_ms;             /* LINE_NEVER: `answer` is current, or a question is under way */
    int64_t until_ms;           /* the user gets `answer` then */
    int64_t give_up_ms;         /* no further question is asked from then on */
    bool is_asking;
    bool is_woken;
};

static const Fly__V1__WaitRequest *request_of(const struct wait *w)
{
    return (const Fly__V1__WaitRequest *)rpc_call_request(w->call);
}

/* NOLINTBEGIN(bugprone-macro-parentheses): the argument is declared */
#define EACH_WAIT(w, s)                                                                            \
    for (struct wait *w = FLY_CONTAINER((s)->waits.next, struct wait, link), *after = NULL;        \
         &(w)->link != &(s)->waits &&                                                              \
         (after = FLY_CONTAINER((w)->link.next, struct wait, link), true);                         \
         (w) = after)
/* NOLINTEND(bugprone-macro-parentheses) */

/* Its call has been answered. */
static void wait_destroy(struct front *f, struct wait *w)
{
    fly_list_drop(&w->link);
    line_state(f)->wait_count--;
    if (w->answer != NULL) {
        fly__v1__wait_reply__free_unpacked(w->answer, NULL);
    }
    free(w);
}

static void schedule(struct front *f, const struct wait *w)
{
    struct line_state *s = line_state(f);

    s->waits_due_ms =
        earlier_ms(s->waits_due_ms, w->ask_ms != LINE_NEVER ? w->ask_ms : w->until_ms);
}

static void reply(struct front *f, struct wait *w)
{
    if (request_of(w)->holders && w->answer->n_machines > 0) {
        holders_reply(f, w->call, w->answer);
        w->answer = NULL;
    } else {
        rpc_call_reply(w->call, &w->answer->base);
    }
    wait_destroy(f, w);
}

static void keep_answer(struct wait *w, const Fly__V1__WaitReply *answer)
{
    uint8_t *packed = malloc(fly__v1__wait_reply__get_packed_size(answer) + 1);

    FLY_CHECK(packed != NULL);
    if (w->answer != NULL) {
        fly__v1__wait_reply__free_unpacked(w->answer, NULL);
    }
    w->answer =
        fly__v1__wait_reply__unpack(NULL, fly__v1__wait_reply__pack(answer, packed), packed);
    FLY_CHECK(w->answer != NULL);
    w->place = line_ticket_place(w->answer->ticket);
    free(packed);
}

static void take_answer(struct front *f, struct wait *w, const Fly__V1__NodeWaitReply *answer,
                        int64_t now_ms)
{
    const int64_t deadline_ms = rpc_call_deadline_ms(w->call);
    const bool can_await_verdict =
        answer->undecided_ms > 0 &&
        (deadline_ms == 0 || now_ms + answer->undecided_ms + REPLY_MARGIN_MS < deadline_ms);

    keep_answer(w, answer->reply);
    if (can_await_verdict) {
        w->ask_ms = now_ms + answer->undecided_ms;
        w->give_up_ms = w->ask_ms + PATIENCE_MS;
    } else if (w->answer->turn || now_ms >= w->until_ms ||
               (request_of(w)->look && !answer->unsettled)) {
        reply(f, w);
        return;
    } else if (answer->unsettled) {
        w->ask_ms = now_ms + ASK_AGAIN_MS;
    }
    schedule(f, w);
}

static void ask_later(struct front *f, struct wait *w, int64_t now_ms)
{
    if (now_ms >= w->give_up_ms) {
        line_refuse_unreachable(w->call);
        wait_destroy(f, w);
    } else {
        w->ask_ms = now_ms + ASK_AGAIN_MS;
        schedule(f, w);
    }
}

/* Whether the fault lies between the nodes, and not in the user's request. */
static bool is_passing(const struct rpc_reply *reply)
{
    return reply->detail.size == 0 || reply->status == FLY_UNAVAILABLE ||
           reply->status == FLY_DEADLINE_EXCEEDED || reply->status == FLY_UNAUTHENTICATED;
}

static void on_answered(void *user, uint64_t id, struct rpc_reply *reply)
{
    struct front *f = user;
    struct line_state *s = line_state(f);
    const Fly__V1__NodeWaitReply *answer = (const Fly__V1__NodeWaitReply *)reply->message;
    const int64_t now_ms = host_now().boot_ms;

    if (s->asking_count-- >= ASKING_MAX) {
        s->waits_due_ms = now_ms;
    }
    EACH_WAIT(w, s)
    {
        if (w->id != id) {
            continue;
        }
        w->is_asking = false;
        if (reply->status == FLY_OK && answer->reply != NULL) {
            presence_hear(f, answer->state, now_ms);
            take_answer(f, w, answer, now_ms);
        } else if (is_passing(reply)) {
            ask_later(f, w, now_ms);
        } else {
            front_relay(f, w->call, reply);
            wait_destroy(f, w);
        }
        break;
    }
    rpc_reply_fini(reply);
}

static void ask_here(struct front *f, struct wait *w, const Fly__V1__WaitRequest *request,
                     struct owner_now now)
{
    struct front_request in = front_request_of(w->call, now);
    struct acting_answer answer;

    in.message = request;
    if (acting_wait(line_state(f)->acting, &in, &f->config.identity->credential.id, &answer)) {
        take_answer(f, w, &answer.pb, now.boot_ms);
    } else {
        wait_destroy(f, w);
    }
}

static void ask(struct front *f, struct wait *w, struct owner_now now)
{
    struct line_state *s = line_state(f);
    Fly__V1__WaitRequest request = *request_of(w);
    const struct remote_call remote = {.to = line_remote_node(f),
                                       .method = &rpc_line_nodes_wait,
                                       .request = &request.base,
                                       .parent = w->call,
                                       .timeout_ms = ASK_MS,
                                       .as_user = true};

    if (rpc_call_cancelled(w->call)) {
        rpc_call_fail(w->call, FLY_CANCELLED, "the caller has left", (struct fly_bytes){.size = 0});
        wait_destroy(f, w);
        return;
    }
    if (s->asking_count >= (w->is_woken ? ASKING_WOKEN_MAX : ASKING_MAX) &&
        s->location == LINE_ELSEWHERE) {
        return; /* the next answer makes room */
    }
    if (w->answer != NULL && !request.look) {
        request.ticket = w->answer->ticket;
        request.refused = false;
    }
    w->ask_ms = LINE_NEVER;
    w->is_woken = false;
    if (s->location == LINE_HERE) {
        ask_here(f, w, &request, now);
    } else if (front_send(f, &remote, on_answered, f, w->id)) {
        w->is_asking = true;
        s->asking_count++;
    } else {
        ask_later(f, w, now.boot_ms);
    }
}

void waits_begin(struct front *f, const struct front_request *in)
{
    const Fly__V1__WaitRequest *q = in->message;
    const int64_t deadline_ms = rpc_call_deadline_ms(in->call);
    const int64_t latest_ms = deadline_ms != 0 ? deadline_ms - REPLY_MARGIN_MS : INT64_MAX;
    const bool waits = !q->holders && (q->look || q->ticket[0] != '\0');
    struct line_state *s = line_state(f);

    if (s->wait_count == WAITS_MAX) {
        front_refuse_overloaded(in->call, "waiters");
        return;
    }
    struct wait *w = calloc(1, sizeof *w);

    FLY_CHECK(w != NULL);
    w->id = ++s->last_wait_id;
    w->call = in->call;
    w->place = line_ticket_place(q->ticket);
    w->ask_ms = in->now.boot_ms;
    w->until_ms =
        earlier_ms(in->now.boot_ms + (waits ? earlier_ms(q->wait_ms, WAIT_MAX_MS) : 0), latest_ms);
    w->give_up_ms =
        earlier_ms(in->now.boot_ms + PATIENCE_MS + directory_peer_allowance_ms(f->config.directory),
                   latest_ms);
    w->give_up_ms = w->until_ms > w->give_up_ms && !q->look ? w->until_ms : w->give_up_ms;
    fly_list_append(&s->waits, &w->link);
    s->wait_count++;
    ask(f, w, in->now);
}

void waits_wake(struct front *f, uint64_t place)
{
    struct line_state *s = line_state(f);

    EACH_WAIT(w, s)
    {
        if (w->place == place) { /* also while it asks: that answer may be older than the turn */
            w->is_woken = true;
            w->ask_ms = 0;
            s->waits_due_ms = 0;
        }
    }
}

void waits_ask_all(struct front *f)
{
    struct line_state *s = line_state(f);

    EACH_WAIT(w, s)
    {
        w->ask_ms = 0;
        s->waits_due_ms = 0;
    }
}

void waits_tick(struct front *f, struct owner_now now)
{
    struct line_state *s = line_state(f);

    if (now.boot_ms < s->waits_due_ms) {
        return;
    }
    s->waits_due_ms = INT64_MAX;
    EACH_WAIT(w, s)
    {
        if (w->is_asking) {
            continue;
        }
        if (w->ask_ms <= now.boot_ms) {
            ask(f, w, now);
        } else if (w->ask_ms == LINE_NEVER && w->until_ms <= now.boot_ms) {
            reply(f, w);
        } else {
            schedule(f, w);
        }
    }
}

void waits_stop(struct front *f)
{
    EACH_WAIT(w, line_state(f))
    {
        front_refuse(w->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_STOPPING, true, NULL,
                     "the node is stopping");
        wait_destroy(f, w);
    }
}

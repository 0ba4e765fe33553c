#include "node/line/launches.h"

#include <stdlib.h>

#include "fly/v1/line_nodes.rpc.h"
#include "node/line/acting.h"
#include "node/line/feature_state.h"
#include "node/line/view.h"
#include "node/server/forward.h"
#include "proto/base/check.h"

enum {
    SETTLE_MS = 2000,       /* for which earlier launches may finish, and a new line may open */
    PATIENCE_MS = 1000,     /* with an acting node that cannot be asked */
    KEEPER_WAIT_MS = 30000, /* for the next acting node, if there were waiters */
    ASK_AGAIN_MS = 25,
    ASKING_MAX = 128, /* other calls need room on the link too */
};

struct asking {
    struct fly_list link;
    uint64_t id;
    struct line_question *question;
    int64_t began_ms;
    int64_t latest_ms;  /* the launch needs the rest of its caller's time */
    int64_t give_up_ms; /* with a line that does not answer */
    bool awaits_line;   /* it must not go on without an answer */
    int64_t ask_ms;     /* LINE_NEVER: a question is under way */
};

static struct asking *asking_at(const struct line_state *s, const struct fly_list *link)
{
    return link != &s->launches ? FLY_CONTAINER(link, struct asking, link) : NULL;
}

/* Returns its question. */
static struct line_question *asking_end(struct front *f, struct asking *k)
{
    struct line_question *question = k->question;

    fly_list_drop(&k->link);
    line_state(f)->launch_count--;
    free(k);
    return question;
}

static void ask_again(struct front *f, struct asking *k, int64_t now_ms)
{
    k->ask_ms = now_ms + earlier_ms(2 + now_ms - k->began_ms, ASK_AGAIN_MS);
    line_state(f)->launches_due_ms = earlier_ms(line_state(f)->launches_due_ms, k->ask_ms);
}

static int64_t give_up_ms(const struct front *f, const struct asking *k, int64_t now_ms)
{
    const int64_t patient_ms =
        now_ms + PATIENCE_MS + directory_peer_allowance_ms(f->config.directory);

    return earlier_ms(patient_ms, k->latest_ms + PATIENCE_MS / 10);
}

/* The line's waiters are out of sight, and the launch might take their machines. */
static void await_line(struct front *f, struct asking *k, struct owner_now now)
{
    struct front_request in = front_request_of(k->question->call, now);
    const int64_t deadline_ms = rpc_call_deadline_ms(in.call);
    struct read_demand read;

    if (!k->awaits_line) {
        if (!demand_read(f, &in, &k->question->demand, &read)) {
            front_line_drop(asking_end(f, k));
            return;
        }
        if (!view_has_listed(f, &read)) {
            front_line_answer(f, asking_end(f, k), NULL, now);
            return;
        }
        if (!k->question->lacks_vms) {
            front_line_probe(f, asking_end(f, k), now);
            return;
        }
        k->awaits_line = true;
        k->latest_ms = earlier_ms(k->question->began_ms + KEEPER_WAIT_MS,
                                  deadline_ms != 0 ? deadline_ms - (deadline_ms - now.boot_ms) / 8
                                                   : INT64_MAX);
    }
    if (now.boot_ms + ASK_AGAIN_MS < k->latest_ms && !rpc_call_cancelled(in.call)) {
        k->give_up_ms = give_up_ms(f, k, now.boot_ms);
        k->began_ms = now.boot_ms - ASK_AGAIN_MS; /* the next line gets its time to settle */
        ask_again(f, k, now.boot_ms);
        return;
    }
    struct refusal r;

    refusal_set(&r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                "try again in a moment; `flyrpc members` shows which nodes are down",
                "others wait in the line, and this edge cannot reach the node that keeps it");
    r.cause = FLY__V1__CAUSE__CAUSE_EARLIER_WAITERS;
    refusal_turn_away(in.call, &r);
    front_line_drop(asking_end(f, k));
}

/* `answer` is NULL if there was none. */
static void take_answer(struct front *f, struct asking *k, const Fly__V1__NodeWaitReply *answer,
                        struct owner_now now)
{
    const int64_t wait_ms = answer != NULL && answer->unsettled ? SETTLE_MS : 0;

    if (answer != NULL ? answer->awaits_waiters : presence_term(f, now.boot_ms) != 0) {
        if (k->question->demand.launch->take) { /* it only had to learn whether somebody waits */
            k->question->spec.terms.fixed_end = true;
            front_line_answer(f, asking_end(f, k), NULL, now);
        } else {
            await_line(f, k, now);
        }
        return;
    }
    if (answer != NULL) {
        k->give_up_ms = give_up_ms(f, k, now.boot_ms);
    }
    if (now.boot_ms + ASK_AGAIN_MS <
        (answer != NULL ? earlier_ms(k->began_ms + wait_ms, k->latest_ms) : k->give_up_ms)) {
        ask_again(f, k, now.boot_ms);
    } else {
        front_line_answer(f, asking_end(f, k), answer, now);
    }
}

static void on_answered(void *user, uint64_t id, struct rpc_reply *reply)
{
    struct front *f = user;
    struct line_state *s = line_state(f);
    const Fly__V1__NodeWaitReply *answer = (const Fly__V1__NodeWaitReply *)reply->message;
    struct asking *k = asking_at(s, s->launches.next);

    if (s->launches_asking-- >= ASKING_MAX) {
        s->launches_due_ms = 0;
    }
    while (k != NULL && k->id != id) {
        k = asking_at(s, k->link.next);
    }
    answer = reply->status == FLY_OK && answer->reply != NULL ? answer : NULL;
    if (answer != NULL) {
        presence_hear(f, answer->state, host_now().boot_ms);
    }
    if (k != NULL && answer != NULL && answer->state == NULL &&
        !front_line_applies(&k->question->demand)) {
        front_line_answer(f, asking_end(f, k), NULL,
                          host_now()); /* by the previous release's rules */
    } else if (k != NULL && reply->status == FLY_INVALID_ARGUMENT && reply->detail.size > 0) {
        front_relay(f, k->question->call, reply);
        front_line_drop(asking_end(f, k));
    } else if (k != NULL) {
        take_answer(f, k, answer, host_now());
    }
    rpc_reply_fini(reply);
}

static void ask_here(struct front *f, struct asking *k, const Fly__V1__WaitRequest *request,
                     struct owner_now now)
{
    struct front_request in = front_request_of(k->question->call, now);
    struct acting_answer answer;

    in.message = request;
    if (acting_judge(line_state(f)->acting, &in, &answer)) {
        take_answer(f, k, &answer.pb, now);
    } else {
        front_line_drop(asking_end(f, k));
    }
}

static void ask(struct front *f, struct asking *k, struct owner_now now)
{
    struct line_state *s = line_state(f);
    Fly__V1__WaitRequest request = FLY__V1__WAIT_REQUEST__INIT;
    Fly__V1__NodeWaitRequest forwarded = FLY__V1__NODE_WAIT_REQUEST__INIT;

    request.demand = &k->question->demand;
    request.look = true;
    request.wait_ms = (uint32_t)(now.boot_ms - k->began_ms);
    forwarded.request = &request;
    forwarded.launching = true;
    forwarded.awaited_term = presence_term(f, now.boot_ms);
    if (s->location == LINE_HERE) {
        ask_here(f, k, &request, now);
        return;
    }
    if (s->launches_asking >= ASKING_MAX && now.boot_ms < k->latest_ms) {
        k->give_up_ms = give_up_ms(f, k, now.boot_ms); /* the next answer makes room */
        return;
    }
    const struct remote_call remote = {.to = line_remote_node(f),
                                       .method = &rpc_line_nodes_wait,
                                       .request = &forwarded.base,
                                       .parent = k->question->call,
                                       .timeout_ms = k->give_up_ms - now.boot_ms,
                                       .as_user = true};

    if (remote.timeout_ms > 0 && front_send(f, &remote, on_answered, f, k->id)) {
        k->ask_ms = LINE_NEVER;
        s->launches_asking++;
    } else {
        take_answer(f, k, NULL, now);
    }
}

void launches_begin(struct front *f, struct line_question *question, struct owner_now now)
{
    struct line_state *s = line_state(f);
    const int64_t deadline_ms = rpc_call_deadline_ms(question->call);

    if (s->launch_count == FRONT_LAUNCHES_MAX) {
        front_refuse_overloaded(question->call, "launches");
        front_line_drop(question);
        return;
    }
    struct asking *k = calloc(1, sizeof *k);

    FLY_CHECK(k != NULL);
    k->id = ++s->last_wait_id;
    k->question = question;
    k->began_ms = k->ask_ms = now.boot_ms;
    k->latest_ms =
        now.boot_ms + (deadline_ms != 0 ? deadline_ms - now.boot_ms : FRONT_LAUNCH_MS) / 2;
    k->give_up_ms = give_up_ms(f, k, now.boot_ms);
    fly_list_append(&s->launches, &k->link);
    s->launch_count++;
    ask(f, k, now);
}

void launches_tick(struct front *f, struct owner_now now)
{
    struct line_state *s = line_state(f);

    if (now.boot_ms < s->launches_due_ms) {
        return;
    }
    s->launches_due_ms = INT64_MAX;
    for (struct asking *k = asking_at(s, s->launches.next), *next = NULL; k != NULL; k = next) {
        next = asking_at(s, k->link.next);
        if (k->ask_ms <= now.boot_ms) {
            ask(f, k, now);
        } else {
            s->launches_due_ms = earlier_ms(s->launches_due_ms, k->ask_ms);
        }
    }
}

void launches_stop(struct front *f)
{
    struct line_state *s = line_state(f);

    for (struct asking *k = asking_at(s, s->launches.next), *next = NULL; k != NULL; k = next) {
        next = asking_at(s, k->link.next);
        front_turn_away(k->question->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_STOPPING, true,
                        NULL, "the node is stopping");
        front_line_drop(asking_end(f, k));
    }
}

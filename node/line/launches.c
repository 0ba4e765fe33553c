#include "node/line/launches.h"

#include <stdlib.h>

#include "fly/v1/line_nodes.rpc.h"
#include "node/line/acting.h"
#include "node/line/feature_state.h"
#include "node/server/forward.h"
#include "proto/base/check.h"

enum {
    SETTLE_MS = 2000,   /* for which earlier launches may finish, and a new line may open */
    PATIENCE_MS = 1000, /* with an acting node that cannot be asked */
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
    return earlier_ms(now_ms + PATIENCE_MS + directory_peer_allowance_ms(f->config.directory),
                      k->latest_ms + PATIENCE_MS / 10);
}

/* `answer` is NULL if there was none. */
static void take_answer(struct front *f, struct asking *k, const Fly__V1__NodeWaitReply *answer,
                        struct owner_now now)
{
    const int64_t wait_ms = answer != NULL && answer->unsettled ? SETTLE_MS : 0;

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
    if (k != NULL) {
        take_answer(f, k, reply->status == FLY_OK && answer->reply != NULL ? answer : NULL,
                    host_now());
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

void launches_turn(struct front *f, struct owner_now now)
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

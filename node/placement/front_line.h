/*
 * front_line - applies the line to a launch.
 *
 * A reservation always asks the line, and a plain launch does while somebody waits. The
 * answer lets it go anywhere, confines it to some machines, or leaves it only
 * the VMs that its key already has. node/line asks the question, because it knows the acting node.
 */
#ifndef FLY_NODE_PLACEMENT_FRONT_LINE_H
#define FLY_NODE_PLACEMENT_FRONT_LINE_H

#include "fly/v1/line_nodes.pb-c.h"
#include "node/server/handler.h"

/* For programs. flyrpc words its own hint, by the refusal's cause. */
#define FRONT_LINE_HINT "wait in the line, with Line.Wait or POST /v1/line"

/* A launch that has been read, and waits for the line. */
struct line_question {
    struct rpc_call *call;
    Fly__V1__Demand demand; /* borrows from the call's request */
    struct launch_spec spec;
    int64_t began_ms;
    bool lacks_vms; /* its key is known to have none */
};

/* Must end each question with front_line_answer, front_line_probe or front_line_drop. */
typedef void front_line_ask(struct front *f, struct line_question *question, struct owner_now now);

struct front_line {
    front_line_ask *ask;
    bool (*has_waiters)(struct front *f, struct owner_now now);
    /* Answers as LineNodes.Awaited. False: `keeper` must be asked, which may be NULL. */
    bool (*find_awaited)(struct front *f, const Fly__V1__AwaitedRequest *q, int64_t *until_ms,
                         const struct gossip_member **keeper);
};

void front_line_attach(struct front *f, struct front_line line);

/* Whether the demand is for a reservation, a whole machine or devices. */
bool front_line_applies(const Fly__V1__Demand *demand);
/* False: refused here. */
bool front_line_check_urgent(struct front *f, const struct front_request *in,
                             const Fly__V1__LaunchRequest *q);

/* Goes on with the launch, and frees the question. `answer` is NULL if the line gave none. */
void front_line_answer(struct front *f, struct line_question *question,
                       const Fly__V1__NodeWaitReply *answer, struct owner_now now);
/* Frees the question, and answers with the VMs that its key already has. If there are none, the
 * question is asked again, with `lacks_vms`. */
void front_line_probe(struct front *f, struct line_question *question, struct owner_now now);
/* Its call has been answered. */
void front_line_drop(struct line_question *question);

#endif

/*
 * front_round - one question for all hosts, whose answers are put together.
 */
#ifndef FLY_NODE_PLATFORM_BASE_FRONT_ROUND_H
#define FLY_NODE_PLATFORM_BASE_FRONT_ROUND_H

#include "node/platform/platform_base/handler.h"

struct round_kind {
    const ProtobufCMessageDescriptor *reply; /* its field 2: hosts that do not answer */
    const struct rpc_method *method;         /* for other nodes, … */
    enum agent_question question;            /* … and for the agent here */
    /* The method's request about `what`, good until the next one. */
    const ProtobufCMessage *(*request)(uint32_t slice, const void *what);
    /* Puts in what the agent here does not know: the machine's name is borrowed. */
    void (*complete)(const struct front *f, char *machine, ProtobufCMessage *reply);
    /* Of a number that all answers have together; NULL: there is none. */
    uint64_t *(*total)(ProtobufCMessage *reply);
    bool paged; /* the agent answers in pages (`comes` in struct agent_told) */
};
/* `call` is NULL when its caller has gone. */
typedef void round_done(struct front *f, struct rpc_call *call, const ProtobufCMessage *all,
                        void *user);
/* It is the call's answer. */
round_done front_round_answer;
/* `about`: for the agent here. False: refused here, and `done` does not run. */
bool front_round(struct front *f, struct rpc_call *call, const struct round_kind *kind,
                 const void *what, const struct agent_upload *about, round_done *done, void *user);
/* Writes the slices of the hosts that a round leaves out, and returns their number. A reply that
 * has the field `absent` names them there. */
uint32_t front_round_unasked(const struct front *f, uint32_t slices[static STREAMS_MAX]);
/* Answers another node's call with what the agent here says. */
void front_round_here(struct front *f, struct rpc_call *call, const struct round_kind *kind,
                      const struct agent_upload *about);
/* Asks the agent here; `done` finds the call by its ticket in `served`. Else refused here. */
void front_ask_agent(struct front *f, struct rpc_call *call, enum agent_question question,
                     const struct agent_upload *about, fetch_done *done, void *user);

#endif

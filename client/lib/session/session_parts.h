/* session_parts - what the session*.c files share. Nobody else includes it. */
#ifndef FLY_CLIENT_SESSION_PARTS_H
#define FLY_CLIENT_SESSION_PARTS_H

#include "client/lib/session/session.h"

/* Connects to the first edge that answers before `until_ms`, and makes it the current one. If all
 * fail, `failure` is that of the last in their order. */
enum fly_status session_race(struct session *session, int64_t until_ms, struct failure *failure);
void session_prepare_interrupts(void);
/* Readable after session_interrupt. */
int session_interrupt_fd(void);
/* When a call that may take so long must have ended; boot clock. */
int64_t session_end_of(const struct session *session, int64_t timeout_ms);
/* The time of all calls was over in a later one: it is not that one that was slow. */
void session_say_time_over(const struct session *session, struct failure *failure);
/* A no from which no other edge will shrink. */
bool session_is_answer(const struct session *session, const struct failure *failure);
/* The current edge refused. While another one that has just started was not asked again, a no that
 * it may know better becomes a reason to ask it. */
void session_weigh(struct session *session, struct failure *failure);
/* Counts an answer; one too much is dropped, and `failure` filled. */
enum fly_status session_count_answer(struct session *session, struct rpc_reply *reply,
                                     struct failure *failure);

/* session_edges.c. The session has a new connection, whose edge is the current choice. */
void session_edges_follow(struct session *session);
/* Adds what that edge has told since to the choices. */
void session_edges_take(struct session *session);
void session_disconnect(struct session *session);

/* session_old_edge.c. True: the edge is too old for any request, and `failure` says so. */
bool session_refuses_edge(const Fly__V1__HelloReply *hello, struct failure *failure);

#endif

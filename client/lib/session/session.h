/*
 * session - one person's connection to a cluster: connect to an edge with HELLO, call with a
 * deadline, again after a break, through another edge if there is one. Shell.
 *
 * It stays with the edge that works. An edge that cannot be reached, breaks off, says that it goes
 * away or cannot reach an owner, or does not answer within half of the time, is left for the next
 * one; what may be called again there is the caller's to say, as ever (rpc_reply.sent).
 *
 * While it is connected, it learns of new edges by itself, also if its caller only reads a stream.
 *
 * One thread at a time. A call can be interrupted (session_interrupt, from a signal handler; or
 * stop_fd, for this session alone): it then ends with CANCELLED, and reply.sent says whether it may
 * have been executed.
 */
#ifndef FLY_CLIENT_SESSION_H
#define FLY_CLIENT_SESSION_H

#include <stdbool.h>
#include <stdint.h>

#include "client/lib/session/choices.h"
#include "fly/v1/edge.pb-c.h"
#include "proto/base/rng.h"
#include "proto/model/cluster_version.h"
#include "proto/rpc/channel.h"

/* What the calls of a session may take together: a server says how many pages there are, and how
 * much is on each. */
struct session_limits {
    int64_t time_ms;  /* 0: nothing is limited */
    int64_t until_ms; /* boot */
    uint64_t bytes;   /* of all answers */
    uint64_t left;    /* of them */
    uint32_t answers; /* that came */
};

/* What carries a connection's bytes. */
enum session_transport {
    SESSION_SOCKET,
    SESSION_NNG_STREAM,  /* libnng's TCP stream, to the RPC port */
    SESSION_NNG_GATEWAY, /* libnng's REQ socket, for an address that begins with nng+ */
};

struct session {
    const char *addr; /* a list of edges (address.h) */
    const char *token;
    const char *ca_pem; /* NULL: none; tls+tcp cannot be spoken then */
    struct fly_rng rng; /* for pauses and choices; seeded by session_init */
    struct choices choices;
    bool resolved;                /* the list's names were looked up since a connection failed */
    struct nng_way *way;          /* what the channel goes through; NULL: nothing */
    struct rpc_channel *channel;  /* NULL: not connected */
    struct edge_news *news;       /* of that connection; may be NULL */
    Fly__V1__HelloReply *hello;   /* of the last connection; NULL before the first */
    int64_t hello_boot_ms;        /* when it came */
    int64_t connect_ms;           /* how long that connection took */
    int64_t allowance_ms;         /* for the distance that it showed; 0 on a LAN */
    int64_t user_until_ms;        /* boot: the allowance ends at the user's deadline; 0: none */
    struct frame_trace trace;     /* of all its calls; random unless session_trace says */
    bool span_given;              /* of `trace`; else each call has a new one */
    struct fly_bytes metadata;    /* goes with every call: encoded entries, borrowed */
    struct session_limits limits; /* session_limit */
    char early[ADDRESS_URL_SIZE]; /* an edge that had just started when it was asked; or empty */
    bool patient; /* it is amid several calls: an edge that is gone may be restarting */
    int stop_fd;  /* while it is readable this session is as good as interrupted; -1: none */

    bool prefers_nng;                    /* dial with libnng where it can; false by default */
    enum session_transport transport;    /* of the last connection */
    char fallback_reason[RPC_TEXT_SIZE]; /* why libnng could not dial it; or empty */
};

/* A refusal as a person and a program need it. */
struct failure {
    enum fly_status status;
    uint32_t reason;      /* fly.v1.Reason */
    Fly__V1__Cause cause; /* read it with failure_cause */
    bool retryable;
    bool sent;      /* false: certainly not executed */
    bool connected; /* false: there was no connection */
    bool moved;     /* the next call goes to another edge */
    char message[RPC_TEXT_SIZE];
    char hint[RPC_TEXT_SIZE];
    struct {
        char setting[32]; /* "": the hint recommends no setting */
        char value[64];
        char lead[128];
    } advice;                  /* as fly.v1.SettingAdvice */
    Fly__V1__Refusal *refusal; /* for its tags; NULL: none came */
};

/* Borrows both texts. Installs nothing and connects nothing. */
void session_init(struct session *session, const char *addr, const char *token);
/* A second session with the settings, limits and current node of `other`, and its own connection.
 * When it moves to another node, `other` stays. */
void session_init_beside(struct session *session, const struct session *other);
void session_fini(struct session *session);
/* From now on all calls together end within that time, and their answers hold so many bytes at
 * most. A call past it fails with DEADLINE_EXCEEDED or FAILED_PRECONDITION, and says which limit it
 * was. Streams are not counted. */
void session_limit(struct session *session, int64_t time_ms, uint64_t bytes);
/* Until the next connection, the questions for the edges replace the pings. A silent edge is then
 * left after 12 s instead of 6 s. */
void session_stop_pinging(struct session *session);
/* Timeouts suit a LAN. This moves the end of one back by the allowance for distance, but not beyond
 * the user's deadline or the session's limit. session_connect and the calls below do so themselves.
 */
int64_t session_deadline(const struct session *session, int64_t until_ms);
/* The same for a timeout that begins now. */
int64_t session_timeout(const struct session *session, int64_t timeout_ms);
/* All calls belong to this trace, as children of its span. */
void session_trace(struct session *session, const struct frame_trace *trace);
/* What every call goes with; timeout_ms 0: none. */
struct rpc_call_options session_options(const struct session *session, int64_t timeout_ms);

/* Connects if there is no connection that is alive, to the current edge or one of the others.
 * FLY_OK, or `failure` is filled. */
enum fly_status session_connect(struct session *session, int64_t timeout_ms,
                                struct failure *failure);
/* Names the transport of the last connection for people. */
void session_describe_transport(const struct session *session, char *out, size_t size);
/* Connects if need be and calls once; with several edges to go to, a call gets half of the time, so
 * that some is left for another. FLY_OK: `reply` holds the message; else `failure` is filled.
 * Finish both in every case. `failure` may be NULL. */
enum fly_status session_call(struct session *session, const struct rpc_method *method,
                             const ProtobufCMessage *request, int64_t timeout_ms,
                             struct rpc_reply *reply, struct failure *failure);
/* The same for calls that may be made twice: breaks and passing refusals are tried again, with
 * pauses, until the time is over. Nothing listening at the first try ends at once, unless the
 * session is `patient`. attempts.h says which failure is reported. */
enum fly_status session_call_again(struct session *session, const struct rpc_method *method,
                                   const ProtobufCMessage *request, int64_t timeout_ms,
                                   struct rpc_reply *reply, struct failure *failure);

/* After a call or stream that may be made twice: whether a second try can help. `was_connected`:
 * some try was. */
bool session_worth_again(const struct session *session, const struct failure *failure,
                         bool was_connected);
/* After a call or stream that failed: leaves an edge of which nothing better is to be expected, and
 * says so in failure->moved. */
void session_move_on(struct session *session, struct failure *failure);

/* Connects, and refuses with the reason OLDER_NODE unless the cluster's version has the change. */
enum fly_status session_requires(struct session *session, enum cluster_change change,
                                 int64_t timeout_ms, struct failure *failure);
/* The edge's wall clock now, by its HELLO; our own before the first. Milliseconds. */
int64_t session_wall_ms(const struct session *session);
/* Waits; false when interrupted. */
bool session_pause(int64_t pause_ms);

/* Async-signal-safe: ends the call or pause under way, and every later one at once. */
void session_interrupt(void);
bool session_interrupted(void);
/* Clears an interrupt, so that a command can undo its work. Returns whether there was one. */
bool session_resume(void);
/* Interrupted, or its stop_fd is readable. */
bool session_stopped(const struct session *session);
/* Async-signal-safe: waiting for a connection with no request on its way or in doubt. */
bool session_idle(void);

/* Fills `failure` from how a call ended. */
void failure_from_reply(struct failure *failure, const struct rpc_reply *reply);
/* Fills it with one of our own, which is not about reaching an edge. Returns `status`. */
enum fly_status failure_set(struct failure *failure, enum fly_status status, const char *message);
void failure_fini(struct failure *failure);
/* Never UNSTATED. */
Fly__V1__Cause failure_cause(const struct failure *failure);

#endif

/*
 * widening - lets the window of a stream with bulk data follow the distance to its sender.
 *
 * The receiver grants credit beyond the configured window, to the stream and to its connection, so
 * a stalled stream takes nothing from the others. Senders of every release accept such credit. The
 * receiver measures the time from a grant until the application takes a message that needed it, and
 * proto/wire/window.h sizes the window from that. This header is not installed.
 */
#ifndef FLY_RPC_WIDENING_H
#define FLY_RPC_WIDENING_H

#include "proto/rpc/inbox.h"
#include "proto/rpc/link.h"
#include "proto/wire/window.h"

struct rpc_call;
struct rpc_stream;

enum { WIDENING_TOTAL_MAX = 32 << 20 }; /* credit beyond the configured windows, in one process */

/* These mark a stream, before its messages flow. Its window then adapts, and its own messages leave
 * half of the connection's out-buffer to other calls. */
void rpc_stream_widen(struct rpc_stream *stream);
void rpc_call_widen(struct rpc_call *call);
/* These mark a stream whose reader may stall for long, on a connection that others share. Its
 * messages then return their credit to the connection as they arrive, so only the stream's own
 * window bounds them. The application must limit the number of such streams. Call these before
 * another thread reads the stream. */
void rpc_stream_may_stall(struct rpc_stream *stream);
void rpc_call_may_stall(struct rpc_call *call);
/* Whether the call's connection has no room for bulk data, as transport_crowded decides. */
bool rpc_call_is_crowded(const struct rpc_call *call);
/* The part of WIDENING_TOTAL_MAX that streams hold now. */
uint32_t widening_total(void);

/* --- for the two ends of a stream; all under the connection's lock --- */

struct widening {
    bool on;
    struct window window;
    uint32_t extra; /* of the inbox's window */
    uint64_t taken; /* credit of all messages that the application has taken */
    struct {
        bool runs;
        uint64_t mark; /* a message that begins here or later has needed the grant */
        uint64_t taken;
        int64_t began_ms;
    } probe;
};

void widening_begin(struct widening *w, const struct rpc_inbox *inbox);
/* The application has taken `taken` bytes of credit, and the inbox wants to grant `grant`. Returns
 * what to grant instead. Flush after a grant. */
uint32_t widening_grant(struct widening *w, struct rpc_inbox *inbox, struct rpc_link *link,
                        uint32_t taken, uint32_t grant);
/* No more messages will be kept. */
void widening_end(struct widening *w, struct rpc_link *link);

#endif

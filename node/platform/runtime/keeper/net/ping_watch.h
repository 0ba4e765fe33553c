/*
 * ping_watch - explains lost pings in the VM's log. slirp4netns can pass on a ping only if the
 * host's net.ipv4.ping_group_range includes its group. Source: icmp(7). Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_PING_WATCH_H
#define FLY_NODE_RUNTIME_KEEPER_NET_PING_WATCH_H

#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/log/output.h"
#include "node/platform/runtime/keeper/net/inside.h"

/* Initially all zero. */
struct ping_watch {
    struct loop *loop;
    const struct inside *inside;
    struct output *output;
    struct loop_timer timer;
    bool watching;
    bool told; /* a keeper says it only once */
};

/* Costs nothing further if the host allows pings. */
void ping_watch_begin(struct ping_watch *w, struct loop *loop, const struct inside *inside,
                      struct output *output);
/* Looks a last time, so the VM must still have its network. */
void ping_watch_end(struct ping_watch *w);
/* Ends the watch without a last look, because pings no longer pass slirp4netns. */
void ping_watch_cancel(struct ping_watch *w);

#endif

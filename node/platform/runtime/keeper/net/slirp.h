/*
 * slirp - runs slirp4netns, which carries a VM's outgoing traffic, in its sandbox, and restarts it
 * when it exits. A routed replica sends from the address of its eth0, and outbound.h sets its
 * default route. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_SLIRP_H
#define FLY_NODE_RUNTIME_KEEPER_NET_SLIRP_H

#include "node/platform/runtime/keeper/base/child.h"
#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/log/output.h"
#include "node/platform/runtime/keeper/net/inside.h"
#include "node/platform/runtime/keeper/net/ping_watch.h"

#define SLIRP_DEVICE "tap0"

enum { SLIRP_MTU = 65520 };

struct slirp {
    bool host_ids; /* the VM has no user namespace */
    struct loop *loop;
    struct fly_list *children;
    struct output *output;
    const struct inside *inside;
    void (*changed)(struct slirp *slirp); /* the process is ready, or has exited */

    struct child process;
    pid_t vm;        /* the VM's process 1; 0: stopped */
    bool starting;   /* the process is not ready yet */
    bool down;       /* the log says that the VM has no network */
    bool ipv6;       /* the host had an IPv6 address when the process started */
    uint32_t subnet; /* subnet.h */
    struct loop_watch ready;
    int exit_fd; /* slirp4netns exits when this is closed */
    struct loop_timer restart;
    int64_t started_ms;
    int64_t backoff_ms;
    struct ping_watch pings;
};

/* The members before `process` are set. Failures go to the VM's log. */
void slirp_start(struct slirp *slirp, pid_t vm);
/* Kills the process, if there is one; `changed` then follows. */
void slirp_stop(struct slirp *slirp);

#endif

/*
 * join_reach - the joiner's side of join_probe: listens on the node's ports, decides which address
 * to probe, and explains a failure. Shell.
 */
#ifndef FLY_NODE_CLUSTER_JOIN_JOIN_REACH_H
#define FLY_NODE_CLUSTER_JOIN_JOIN_REACH_H

#include <pthread.h>

#include "node/cluster/join/join_probe.h"
#include "proto/auth/credential.h"

enum { JOIN_REACH_LIST_SIZE = 256 };

enum join_verdict {
    JOIN_UNCHECKED, /* on loopback, or with ports that are in use */
    JOIN_REACHED,
    JOIN_REACHED_AT_SOURCE, /* only at `source`, which a router translates to this machine */
    JOIN_UNREACHED,
};

struct join_reach {
    /* Set by the caller. */
    struct join_probe probe;     /* its ports */
    char told[CONFIG_HOST_SIZE]; /* the address to advertise; "": find one */
    bool only_warns;             /* the node joins even if the cluster cannot reach it */
    bool unattended;             /* a script runs the command, and may open the firewall next */
    /* Results. */
    enum join_verdict verdict;
    char own[CONFIG_HOST_SIZE];    /* this machine's address on the way to the admitting node */
    char source[CONFIG_HOST_SIZE]; /* the same, as that node sees it */
    char admitter[NODE_NAME_SIZE];
    char blocked[JOIN_REACH_LIST_SIZE]; /* such as "7400/udp (no answer), 7401/tcp (refused)" */
    /* While it is open. */
    int fds[JOIN_PROBE_PORTS_MAX];
    int stop_fd;
    pthread_t listener;
};

/* Listens, and prepares the first probe. False: a port is unavailable, so nothing can be checked.
 */
bool join_reach_open(struct join_reach *reach, const char *own);
/* Judges the result of a probe. True: reach->probe is another one to ask for. */
bool join_reach_next(struct join_reach *reach, const char *admitter,
                     const struct join_probe_result *result);
void join_reach_close(struct join_reach *reach);
/* Whether the verdict keeps the node from joining. */
bool join_reach_refuses(const struct join_reach *reach);
/* Prints the cause and the fix of JOIN_UNREACHED to standard error. */
void join_reach_explain(const struct join_reach *reach);

#endif

/* haproxy_thread - the state that HAProxy's thread (haproxy.c) shares with the loop
 * (haproxy_shared.c). */
#ifndef FLY_NODE_NET_PROXY_HAPROXY_THREAD_H
#define FLY_NODE_NET_PROXY_HAPROXY_THREAD_H

#include <pthread.h>
#include <stdatomic.h>

#include "node/platform/net/proxy/haproxy_parts.h"

struct haproxy {
    struct haproxy_config config;
    int dir;
    int wake;
    pthread_t thread;
    atomic_int state;
    atomic_ushort hosts_port;
    atomic_ushort lan_port;
    atomic_int http_error;
    atomic_bool full;
    struct traffic_log traffic;
    struct blocked_set blocked;

    pthread_mutex_t mutex;            /* guards this block */
    uint64_t served[PLAN_COPIES_MAX]; /* VMs that it asks */
    uint32_t served_count;
    struct plan_copy *wanted;
    uint32_t wanted_count;
    char *wanted_replicas;
    bool news;
    bool ending;

    /* the thread's */
    struct plan *plan;
    struct haproxy_process process;
    struct haproxy_retired retired;
    struct haproxy_layout layout;
    struct silent_hosts silent;
    bool begun;        /* something was wanted */
    bool has_replicas; /* HAProxy has layout.replicas */
    bool ready;
    int64_t since_ms; /* it was started */
    int64_t start_ms; /* not before */
    int64_t pause_ms;
    int64_t ready_ms; /* how long a start may take; it stays high on a machine that was slow once */
    int64_t count_ms; /* when the counters are read next */
};

/* Makes the thread take another step. */
void haproxy_ring(struct haproxy *h);

#endif

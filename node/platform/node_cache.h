/*
 * node_cache - keeps the host's VM records in the file `vm-cache`, and gives them to the agent and
 * the table of names while etcd has no quorum. node/platform/runtime/agent/agent_core_cache.h has
 * the rules. Shell.
 */
#ifndef FLY_NODE_PLATFORM_NODE_CACHE_H
#define FLY_NODE_PLATFORM_NODE_CACHE_H

#include "node/platform/runtime/agent/agent_core_cache.h"

#define NODE_CACHE_FILE "vm-cache"

struct node;

struct node_cache {
    struct agent_cache *records; /* NULL: this node runs no programs, or is `dev` */
    struct late_file *file;      /* NULL until the first write */
    bool current;                /* `records` follow the log's events */
    bool changed;                /* since the last write */
    bool in_use;                 /* the table of names has cached records */
    int64_t log_seen_ms;         /* when the log was last available, or the node started */
};

void node_cache_open(struct node *n);
void node_cache_close(struct node *n);
/* The log's record of this VM changed. */
void node_cache_event(struct node *n, uint64_t id);
/* Saves changes. Returns the machine's name if the cache is to be used now, else NULL. */
const char *node_cache_turn(struct node *n, bool log_available, int64_t now_ms);
/* Gives all records to an agent that is ready and has none. */
void node_cache_tell(struct node *n);
/* The agent's report about a cached record. */
void node_cache_report(struct node *n, const struct agent_step *report);

#endif

/*
 * agent_core_cache - a host's copy of its own VM records, and the rule for when the agent gets them
 * in place of the log's (decision 0037). The stored form is
 *
 *   u32 magic | u8 version | u32 count | count records
 *
 * Caller's memory, zeroed. Pure: no clock, no heap.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_AGENT_CORE_CACHE_H
#define FLY_NODE_RUNTIME_AGENT_AGENT_CORE_CACHE_H

#include "node/platform/runtime/agent/agent_core.h"
#include "proto/base/bytes.h"

enum {
    AGENT_CACHE_WAIT_MS = 8000,          /* less than the ingress waits before it drops routes */
    AGENT_CACHE_STANDBY_WAIT_MS = 60000, /* a standby that leads suggests that there is a quorum */
    AGENT_CACHE_RECORD_MAX = 512,
    AGENT_CACHE_BYTES_MAX = 16 + AGENT_VMS_MAX * AGENT_CACHE_RECORD_MAX,
};

struct agent_cache {
    uint32_t count;
    struct vm vms[AGENT_VMS_MAX]; /* none is healthy: only the agent can tell that */
};

struct agent_cache_host {
    bool log_in_etcd;
    bool quarantined; /* or declared lost */
    bool standby_leads;
};

/* How long the host waits for its log before it uses the cache; -1: it must not have a cache. */
int64_t agent_cache_wait_ms(const struct agent_cache_host *host);

/* Takes a record of the log; that of a destroyed VM removes it. True: the stored form changed. */
bool agent_cache_put(struct agent_cache *c, const struct vm *vm);
const struct vm *agent_cache_find(const struct agent_cache *c, uint64_t id);
/* A cached record, for agent_core_want. */
struct agent_vm agent_cache_record(const struct vm *vm, int64_t wall_ms);

size_t agent_cache_encode(const struct agent_cache *c, uint8_t out[static AGENT_CACHE_BYTES_MAX]);
/* False: damaged, or of another version. The cache is then empty. */
bool agent_cache_decode(struct agent_cache *c, struct fly_bytes bytes);

#endif

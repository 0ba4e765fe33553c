/*
 * store - a map that all replicas see alike, as etcd's transactions are: whatever it is asked
 * happens at one moment, or never. What the network does with requests and answers is the world's
 * affair.
 */
#ifndef FLY_TESTS_SIM_ETCD_LOG_STORE_H
#define FLY_TESTS_SIM_ETCD_LOG_STORE_H

#include "node/etcd/core/replica.h"

enum {
    STORE_ENTRIES_MAX = 4096,
    STORE_ENTRY_BYTES = 32,
    STORE_PAGES_MAX = 512,
    STORE_PAGE_BYTES = 1024
};

struct store_entry {
    bool there;
    size_t size;
    uint8_t data[STORE_ENTRY_BYTES];
};

struct store_page {
    uint64_t index; /* of the snapshot; 0: free */
    uint32_t page;
    size_t size;
    uint8_t data[STORE_PAGE_BYTES];
};

struct store {
    struct replica_lead lead;
    struct replica_floor floor;
    struct store_entry entries[STORE_ENTRIES_MAX];
    uint64_t last;
    struct store_page pages[STORE_PAGES_MAX];
    /* What a server that is behind still answers. */
    struct replica_lead old_lead;
    uint64_t old_last;
    /* What one that is far behind does: the log had left. */
    struct replica_lead left_lead;
    struct replica_floor left_floor;
};

enum store_server { STORE_FRESH, STORE_BEHIND, STORE_FAR_BEHIND };

/* What an answer borrows. */
struct store_room {
    struct replica_entry entries[REPLICA_READ_MAX];
};

/* `server`: the one that is asked, which counts if it is only to read. */
void store_ask(struct store *s, const struct replica_ask *ask, enum store_server server,
               struct replica_answer *out, struct store_room *room);

#endif

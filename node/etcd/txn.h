/*
 * txn - what a replica asks, as transactions on etcd, and their answers.
 *
 *   flylight/1/CLUSTER/SLICE/lead               "TERM BOOT"
 *                            e/INDEX            an entry: term, sum, data
 *                            s/INDEX/PAGE       of a snapshot
 *                            floor              "INDEX FIRST SIZE SUM DIGEST"
 *
 * INDEX and PAGE have 16 and 8 hex digits, so that their order is that of the keys. Pure.
 */
#ifndef FLY_ETCD_TXN_H
#define FLY_ETCD_TXN_H

#include "node/etcd/core/replica.h"

enum { TXN_PREFIX_SIZE = 96 };

/* Of a slice in a cluster. */
void txn_prefix(const char *cluster, uint32_t slice, char out[static TXN_PREFIX_SIZE]);
/* The first key of its entries, and the key after the last. */
void txn_entry_range(const char *cluster, uint32_t slice, char first[static TXN_PREFIX_SIZE],
                     char end[static TXN_PREFIX_SIZE]);
/* A packed TxnRequest, from malloc. */
struct fly_bytes txn_pack(const char *prefix, const struct replica_ask *ask);

/* An answer and what it borrows; `fini` frees it. */
struct txn_answer {
    struct replica_answer answer;
    struct replica_entry entries[REPLICA_READ_MAX];
    void *message;
};

/* DATA_LOSS: the store has what none of us wrote. */
enum fly_status txn_read(enum replica_ask_kind kind, uint64_t id, struct fly_bytes reply,
                         struct txn_answer *out, struct fly_error *error);
void txn_answer_fini(struct txn_answer *answer);

#endif

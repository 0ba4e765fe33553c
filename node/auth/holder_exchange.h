/*
 * holder_exchange - the other nodes that hold the cluster's keys, and the exchange of small records
 * with them. The loop's thread only.
 *
 * A feature that replicates a record describes its messages in a `struct exchange_kind`. This
 * module calls each holder regularly and after a change, one call at a time, and checks the proofs.
 * Among many holders, each is called less often, so that a node's rate of calls stays the same.
 *
 * All exchanges share one table of holders. An exchange whose replies carry a proof fills the
 * table, by calling every node that may hold the keys; the exchange of the backup settings does so
 * on every key holder. Other exchanges reach only proved holders, so their requests may contain
 * secrets.
 */
#ifndef FLY_NODE_AUTH_HOLDER_EXCHANGE_H
#define FLY_NODE_AUTH_HOLDER_EXCHANGE_H

#include "node/server/handler.h"
#include "node/server/pool.h"

enum { HOLDERS_MAX = DIRECTORY_SLICES_MAX };

/* Another node that may hold the keys. A node that restarts gets a new entry. */
struct holder {
    struct node_id id;
    uint32_t generation;
    bool listed;
    bool proved;              /* by its latest message */
    int64_t awaited_until_ms; /* 0: it has answered since it appeared or announced a newer record */
};

struct holder_table {
    struct holder entries[HOLDERS_MAX];
    size_t used; /* the later entries have never been listed */
    struct holder_exchange *exchanges;
    struct token_public_key oldest_issuer; /* as last seen; a rotation ends by dropping it */
};

struct holders_view {
    size_t rank;   /* live holders with a lower id; the holder with rank 0 acts */
    size_t count;  /* live holders, including this node */
    bool informed; /* no answer is awaited */
};

/* An `index` is less than HOLDERS_MAX. */
const struct holder *holder_at(const struct front *f, size_t index);
/* NULL: the entry is not a live node that has proved that it holds the keys. */
const struct gossip_member *holder_member(const struct front *f, size_t index);
const struct gossip_member *holder_named(const struct front *f, const char *name);
struct holders_view holders_view(const struct front *f, int64_t now_ms);
/* For this node's messages. Borrowed. */
ProtobufCBinaryData holder_own_proof(struct front *f);
/* Whether both this node and the caller hold the keys. */
bool holder_is_caller(const struct front *f, const struct rpc_call *call,
                      ProtobufCBinaryData proof);

struct exchange_kind {
    const struct rpc_method *method;
    int64_t timeout_ms;
    bool retries; /* repeats a failed call before the regular time */
    /* The time between the regular calls to one of a few nodes. */
    int64_t (*interval_ms)(const struct front *f, bool proved);
    /* The request may borrow from the feature and the pool. */
    const ProtobufCMessage *(*request)(struct front *f, size_t index, struct pool *pool);
    /* NULL: the replies carry no proof. */
    ProtobufCBinaryData (*proof)(const ProtobufCMessage *reply);
    /* Runs when a call ends. `reply` NULL: the call failed, or the node lacks the keys. */
    void (*reply)(struct front *f, size_t index, const ProtobufCMessage *reply);
};

/* Embed it in the feature's state. */
struct holder_exchange {
    struct front *f;
    const struct exchange_kind *kind;
    struct holder_exchange *next;
    void *notes;
    size_t note_size;
    struct {
        bool calling;
        int64_t due_ms;
        int64_t rest_ms; /* postpones the next regular call if this one succeeds */
    } calls[HOLDERS_MAX];
};

/* `notes` is the feature's array of HOLDERS_MAX notes about the holders. A note is zeroed when its
 * entry passes to another node. */
void holder_exchange_init(struct holder_exchange *x, struct front *f,
                          const struct exchange_kind *kind, void *notes, size_t note_size);
/* Makes the calls that are due, and returns when the next one is due. */
int64_t holder_exchange_turn(struct holder_exchange *x, int64_t now_ms);
/* Makes a call to every holder due now. */
void holder_exchange_hurry(struct holder_exchange *x);
/* Enters a caller that holder_is_caller has accepted. A caller that `has_news` is called back, and
 * its answer is awaited. False: the caller is not a known member, or the table is full. */
bool holder_exchange_heard(struct holder_exchange *x, const struct rpc_call *call, bool has_news,
                           int64_t now_ms, size_t *index);

#endif

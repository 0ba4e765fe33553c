/*
 * replica_parts - what the files of a replica share: replica.c the log, keep.c snapshots, ask.c
 * what both need. Pure.
 */
#ifndef FLY_NODE_ETCD_CORE_REPLICA_PARTS_H
#define FLY_NODE_ETCD_CORE_REPLICA_PARTS_H

#include "node/etcd/core/replica.h"

__attribute__((format(printf, 3, 4))) void replica_end(struct replica *r, enum fly_status status,
                                                       const char *format, ...);
/* The sum of what it summed up and of the parts behind it. */
void replica_sum(uint8_t sum[static REPLICA_SUM_BYTES], const struct fly_bytes *parts,
                 size_t count);
/* A request on this line, sent at once. */
struct replica_ask *replica_ask(struct replica *r, struct replica_line *line,
                                enum replica_ask_kind kind);

/* keep.c: whether the log ended there, and goes on elsewhere. */
bool keep_has_left(const struct replica_floor *floor);
/* Begins to keep what is founded. */
void keep_found(struct replica *r);
/* Begins to load the floor's snapshot. */
void keep_load(struct replica *r);
void keep_load_answer(struct replica *r, const struct replica_answer *answer);
/* The next request of a snapshot that is being kept; none if there is none. */
void keep_step(struct replica *r);
void keep_answer(struct replica *r, const struct replica_answer *answer);

#endif

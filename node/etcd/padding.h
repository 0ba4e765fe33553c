/*
 * padding - bounds the memory of etcd's Raft log.
 *
 * etcd 3.4 and 3.5 keep the last 5,000 entries in memory, whatever their size: 1.3 GB of snapshot
 * pages. So a large request is followed by empty writes, until the entries average at most 8 KiB.
 */
#ifndef FLY_ETCD_PADDING_H
#define FLY_ETCD_PADDING_H

#include "node/etcd/h2.h"

/* Sends the empty writes for a request of that size. Their answers have the id 0. */
void padding_send(struct h2 *h, size_t request_bytes);

#endif

/*
 * fetch - a peer fetches the rows that it lacks from another peer, with several pages in flight.
 */
#ifndef FLY_NODE_CLUSTER_FILE_FETCH_H
#define FLY_NODE_CLUSTER_FILE_FETCH_H

#include "node/cluster_file/replica.h"

/* Makes the calls that are due, and returns when the next one is due. */
int64_t file_fetch_turn(struct file_replica *r, int64_t now_ms);
void file_fetch_serve(const struct file_replica *r, const struct front_request *in);

#endif

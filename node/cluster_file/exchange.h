/*
 * exchange - the calls between peers about the cluster's machines file.
 *
 * A peer learns another's votes only from the replies to its own polls, one at a time, so it never
 * sees them out of order. A peer with news says so in its poll, and is polled in turn. A cluster
 * without a file therefore makes calls only when its members change.
 */
#ifndef FLY_NODE_CLUSTER_FILE_EXCHANGE_H
#define FLY_NODE_CLUSTER_FILE_EXCHANGE_H

#include "node/cluster_file/replica.h"

/* Makes the agreement's peers those that gossip lists. */
void file_exchange_look(struct file_replica *r);
/* Makes the calls that are due, and returns when the next one is due. */
int64_t file_exchange_turn(struct file_replica *r, int64_t now_ms);
/* Makes a poll of every peer due. */
void file_exchange_hurry(struct file_replica *r, bool has_news);
/* Whether an admin has revoked the node, or has declared its slice lost. */
bool file_voter_is_removed(const struct front *f, const struct file_voter *voter);
/* Whether the member is a peer that keeps a copy, alive or not. */
bool file_is_kept_by(const struct front *f, const struct gossip_member *m);

void file_exchange_serve_poll(struct file_replica *r, const struct front_request *in);

#endif

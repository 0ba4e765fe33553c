/* parts - what the files of this directory share. node_parts.h declares what they offer the node.
 */
#ifndef FLY_NODE_LOOP_CLUSTER_PARTS_H
#define FLY_NODE_LOOP_CLUSTER_PARTS_H

#include "node/loop/node_parts.h"

/* self.c */
uint64_t node_random_u64(void);
uint16_t node_url_port(const char *url);
uint16_t node_nng_port(const struct node *n);

/* slice_streams.c */
void node_publish(struct node *n, struct owner_now now);

/* slice_review.c */
void node_judge_slices(struct node *n, struct owner_now now);

/* version.c */
/* `looks`: the periodic look at the members is due. True: the version has risen. */
bool node_version_turn(struct node *n, bool looks);
/* Lists the live members that are too old as dead. */
void node_version_review(const struct node *n, struct gossip_member *members, uint32_t count);

#endif

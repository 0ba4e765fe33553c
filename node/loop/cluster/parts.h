/* parts - what the files of this directory share. node_parts.h declares what they offer the node.
 */
#ifndef FLY_NODE_LOOP_CLUSTER_PARTS_H
#define FLY_NODE_LOOP_CLUSTER_PARTS_H

#include "node/loop/node_parts.h"

/* self.c */
uint64_t node_random_u64(void);
uint32_t node_software(void);
uint16_t node_url_port(const char *url);
uint16_t node_nng_port(const struct node *n);

/* slice_streams.c */
void node_publish(struct node *n, struct owner_now now);

/* slice_review.c */
void node_judge_slices(struct node *n, struct owner_now now);
void node_bound_slice(struct node *n);

#endif

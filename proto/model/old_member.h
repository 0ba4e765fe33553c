/* old_member - what a program says of a node that is too old to work with. */
#ifndef FLY_PROTO_MODEL_OLD_MEMBER_H
#define FLY_PROTO_MODEL_OLD_MEMBER_H

#include <stdbool.h>
#include <stdint.h>

#define OLD_MEMBER_STEPS "stop that node, and run this release's installer on it"

struct old_refusal {
    char text[240];
};

/* `release` is a text such as "0.12.0". Every release states one, so any other text is not old.
 * `version` is the cluster's, or 0. */
bool old_member_is(const char *release, uint32_t version);
struct old_refusal old_member_refusal(const char *name, uint32_t software, uint32_t version);
/* For a new node that meets the running cluster of such a node. It includes the steps. */
struct old_refusal old_cluster_refusal(const char *name, uint32_t software);

#endif

/*
 * quorum - which sets of peers may speak for an edition's voters. Pure.
 *
 * A majority of the voters is enough. Voters may also be gone for good, because an admin removed
 * them or because they lost their votes. All remaining peers together then take the majority's
 * place. A set has one flag for each of the agreement's peers.
 */
#ifndef FLY_NODE_CLUSTER_FILE_CORE_QUORUM_H
#define FLY_NODE_CLUSTER_FILE_CORE_QUORUM_H

#include "node/cluster_file/core/agreement.h"

bool quorum_decides(const struct agreement *a, const struct file_edition *e, const bool *set);
/* Whether one peer of the set must know of any decision by these voters. */
bool quorum_witnesses(const struct agreement *a, const struct file_edition *e, const bool *set);
/* Whether a decision by these voters may have vanished with lost votes. */
bool quorum_may_have_lost(const struct agreement *a, const struct file_edition *e);
/* Makes today's peers the edition's voters, and returns whether that has changed them. */
bool quorum_update_voters(const struct agreement *a, struct file_edition *e);
uint64_t quorum_view(const struct agreement *a);

#endif

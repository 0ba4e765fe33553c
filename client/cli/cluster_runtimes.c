#include "client/cli/cluster_runtimes.h"

#include <stdbool.h>
#include <string.h>

static bool is_peer(const Fly__V1__Member *member)
{
    for (size_t i = 0; i < member->n_roles; i++) {
        if (strcmp(member->roles[i], "peer") == 0) {
            return true;
        }
    }
    return false;
}

const Fly__V1__Member *cluster_without_runtime(const Fly__V1__MembersReply *all)
{
    const Fly__V1__Member *first = NULL;

    if (all->n_missing > 0) {
        return NULL;
    }
    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *member = all->members[i];
        if (!is_peer(member)) {
            continue;
        }
        if (member->runtime_obstacle[0] == '\0') {
            return NULL;
        }
        if (first == NULL || strcmp(member->name, first->name) < 0) {
            first = member;
        }
    }
    return first;
}

const char *cluster_runtime_obstacle(const Fly__V1__MembersReply *all, const char *slice)
{
    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *member = all->members[i];
        /* With several slices, the member does not say which one is its own. */
        if (member->n_slices == 1 && strcmp(member->slices[0]->slice, slice) == 0) {
            return member->runtime_obstacle;
        }
    }
    return "";
}

/*
 * standby_parts - what the files of the agent's standbys share.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_STANDBY_PARTS_H
#define FLY_NODE_RUNTIME_AGENT_STANDBY_PARTS_H

#include "node/runtime/agent/agent_parts.h"
#include "node/runtime/standby/layout.h"

struct id_set {
    uint64_t *ids;
    size_t count;
};

struct standbys {
    struct id_set permitted; /* groups */
    struct id_set waiting;   /* VMs */
    struct fly_list runs;    /* of flyvolume */
    bool swept;              /* of what an earlier agent left */
};

/* Creates the state on first use. */
struct standbys *standbys_of(struct agent *a);
bool permits_include(const struct standbys *s, uint64_t group);
void permits_set(struct agent *a, uint64_t group, bool open);
/* Lets the VMs that wait try again. */
void permits_wake(struct agent *a);
/* Whether the volume has an image where VMs look for it. */
bool standbys_have_image(const struct agent *a, const char *owner, const char *volume);

#endif

/*
 * front_multipart - a request with several parts, each for another kind of machine.
 *
 * Its VMs are one launch of several (front_together.c), whose spec describes another part from VM
 * to VM. The line chooses a machine for each VM first, so that no part takes the only machine of a
 * later one, and nothing is created unless all seem to fit.
 */
#ifndef FLY_NODE_PLACEMENT_FRONT_MULTIPART_H
#define FLY_NODE_PLACEMENT_FRONT_MULTIPART_H

#include "fly/v1/line_nodes.pb-c.h"
#include "node/server/handler.h"

struct request_part {
    struct launch_spec spec; /* only what describes its machines, and names its VMs */
    uint32_t count;
    char spares[REGION_LIST_MAX - 1][FLY_NAME_SIZE];
    uint32_t spare_count;
};

/* One allocation. */
struct request_parts {
    char machines[FLY_PARTS_VMS_MAX][FLY_NAME_SIZE]; /* for each VM; empty: there is no plan */
    uint32_t lacking_part;                           /* these three: as in fly.v1.NodeWaitReply */
    bool never_fits;
    bool never_matches;
    uint32_t count;
    struct request_part parts[];
};

/* Checks the number and the fields of further parts, if there are any. False: refused here. */
bool front_multipart_check(struct rpc_call *call, const Fly__V1__Demand *demand);
/* Gives the spec of the first part its `parts`, if there are further ones. False: refused here. */
bool front_multipart_read(struct front *f, struct rpc_call *call, const Fly__V1__Demand *demand,
                          struct launch_spec *spec);
void front_multipart_follow(const Fly__V1__NodeWaitReply *answer, struct request_parts *parts);
/* Makes the spec describe the VM with this index. */
void front_multipart_select(const struct front *f, uint32_t vm, struct launch_spec *spec);

#endif

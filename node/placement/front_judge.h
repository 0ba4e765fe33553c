/* front_judge - describes launches and the catalog's machines for proto/model/placing.h. */
#ifndef FLY_NODE_PLACEMENT_FRONT_JUDGE_H
#define FLY_NODE_PLACEMENT_FRONT_JUDGE_H

#include "node/server/handler.h"
#include "proto/model/placing.h"

/* Borrows from `spec`. */
struct placing_spec front_judge_spec(const struct front *f, const struct launch_spec *spec);

/* What all machines of a slice share, so that a scan looks it up once. */
struct judged_slice {
    bool reachable;
    bool runs;
    const struct host_facts *host; /* NULL: none has reported */
};

struct judged_slice front_judge_slice(const struct front *f, uint32_t slice);
/* Borrows from both. Only the owner judges the memory that a host's other programs use. */
struct placing_machine front_judge_machine(const struct judged_slice *slice,
                                           const struct catalog_machine *m);
/* The lacks of one machine of this slice. */
uint32_t front_judge_lacks(const struct front *f, uint32_t slice, const struct catalog_machine *m,
                           const struct placing_spec *spec);

#endif

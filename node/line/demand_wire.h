/* demand_wire - reads a waiter's demand by the rules of a launch. */
#ifndef FLY_NODE_LINE_DEMAND_WIRE_H
#define FLY_NODE_LINE_DEMAND_WIRE_H

#include "fly/v1/line.pb-c.h"
#include "node/line/core/demand.h"
#include "node/placement/core/launch.h"
#include "node/server/handler.h"
#include "proto/model/quota/quota.h"

enum { DEMAND_PACKED_MAX = 1536 * FLY_PARTS_MAX };

struct read_demand {
    struct line_demand parts[FLY_PARTS_MAX];
    uint32_t part_count;
    bool urgent;
    uint32_t ttl_s; /* these two: as front_times_read has them */
    uint32_t until_s;
    bool nested;
    bool has_quota;
    struct quota quota;
    uint64_t digest; /* for its ticket */
    /* A fly.v1.Demand with only the fields that the list of waiters shows. */
    uint8_t packed[DEMAND_PACKED_MAX];
    size_t packed_size;
};

/* `message` may be NULL. False: the call has been refused. */
bool demand_read(struct front *f, const struct front_request *in, const Fly__V1__Demand *message,
                 struct read_demand *out);
/* What one part asks of a machine, without its times. */
struct launch_spec demand_as_launch(const struct front *f, const struct line_demand *d);

#endif

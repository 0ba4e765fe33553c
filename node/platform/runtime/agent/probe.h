/*
 * probe - whether the kernel lets root do what every container needs.
 *
 * The probe tries each operation. Only a refusal counts: a lack of memory or processes may pass,
 * and must not turn a host off. Features that a host can do without, such as loop devices and
 * nftables, are no obstacle.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_PROBE_H
#define FLY_NODE_RUNTIME_AGENT_PROBE_H

#include <stdint.h>

#include "fly/v1/admin.pb-c.h"
#include "proto/model/runtime_obstacle.h"

/* The first user and group ID of containers. Most hosts have no accounts from here on. */
#define CONTAINER_IDS_MIN UINT32_C(0x70000000)

/* Takes a few milliseconds, and leaves nothing behind. */
enum runtime_obstacle probe_kernel(void);
/* Only root can find this out. */
Fly__V1__DatabaseGuard probe_database_guard(void);

#endif

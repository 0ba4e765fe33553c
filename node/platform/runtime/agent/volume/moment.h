/*
 * moment - checks and starts an export of several volumes (VOLUME_FORMAT_MOMENT).
 */
#ifndef FLY_NODE_RUNTIME_AGENT_VOLUME_MOMENT_H
#define FLY_NODE_RUNTIME_AGENT_VOLUME_MOMENT_H

#include "fly/v1/volume_transfers.pb-c.h"
#include "node/platform/runtime/agent/agent_parts.h"

static inline bool moment_is_asked(const Fly__V1__OpenVolumeTransfer *q)
{
    return q->format == FLY__V1__VOLUME_FORMAT__VOLUME_FORMAT_MOMENT;
}

enum fly_status moment_check(struct agent *a, const Fly__V1__OpenVolumeTransfer *q,
                             struct fly_error *error);
/* For a request that has passed the check. Otherwise like volume_script_run. */
bool moment_start(struct agent *a, struct child_run *child, const Fly__V1__OpenVolumeTransfer *q,
                  const char *words, int stream);

#endif

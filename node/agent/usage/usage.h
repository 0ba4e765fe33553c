/* usage - what VMs use of this host. The agent's thread. */
#ifndef FLY_NODE_AGENT_USAGE_USAGE_H
#define FLY_NODE_AGENT_USAGE_USAGE_H

#include "proto/base/bytes.h"

/* The answer to AGENT_USAGE for at most `max` VMs. The caller frees its data. */
struct fly_writer usage_measure(int vms_dir, struct fly_bytes ids, size_t max);

#endif

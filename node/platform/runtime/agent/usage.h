/* usage - what VMs use of this host. The agent's thread. */
#ifndef FLY_NODE_RUNTIME_AGENT_USAGE_H
#define FLY_NODE_RUNTIME_AGENT_USAGE_H

#include "proto/base/bytes.h"

/* The answer to AGENT_USAGE for at most `max` VMs. The caller frees its data. */
struct fly_writer usage_measure(int vms_dir, struct fly_bytes ids, size_t max);

/* One more byte after the ids asks for each VM's id and the three members of its start_state, which
 * are 0 if it has none. */
enum { USAGE_START_SIZE = 32, USAGE_STARTS_MAX = 1024 };

#endif

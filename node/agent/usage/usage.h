/* usage - what VMs use of this host. The agent's thread. */
#ifndef FLY_NODE_AGENT_USAGE_USAGE_H
#define FLY_NODE_AGENT_USAGE_USAGE_H

#include "node/agent/agent.h"

void usage_answer(int vms_dir, const struct agent_hooks *hooks, struct fly_bytes ids,
                  uint64_t ticket);

#endif

/*
 * network - keeps the rules of the host's router (node/runtime/keeper/net/host_router.h) equal to
 * the node's plan. The rules stay in force while the node or the agent is down. The agent's thread.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_NETWORK_NETWORK_H
#define FLY_NODE_RUNTIME_AGENT_NETWORK_NETWORK_H

#include <stdint.h>

#include "proto/base/bytes.h"

struct agent;

/* AGENT_NETWORK. The answer comes once the rules are in force. */
void network_answer(struct agent *a, struct fly_bytes question, uint64_t ticket);
void network_close(struct agent *a);

#endif

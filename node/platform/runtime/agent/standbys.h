/*
 * standbys - the agent's part of standby volumes (node/platform/runtime/standby/layout.h): it runs
 * flyvolume for the node, moves the bytes of rounds, and keeps VMs away from volumes that they must
 * not write.
 *
 * A VM with a volume of a group starts only while the node has permitted that group. Permits are
 * in memory, so a host that boots has none.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_STANDBYS_H
#define FLY_NODE_RUNTIME_AGENT_STANDBYS_H

#include "fly/v1/common.pb-c.h"
#include "node/platform/runtime/agent/agent.h"

struct agent;

/* AGENT_STANDBY: `question` is a packed fly.v1.StandbyOrder, and the answer a StandbyAnswer. */
void standbys_answer(struct agent *a, struct fly_bytes question, uint64_t ticket);
/* FLY_OK: the VM may start. ABORTED: not yet, and the agent's core is told when to try again.
 * FAILED_PRECONDITION: one of its volumes has left this host. */
enum fly_status standbys_admit(struct agent *a, uint64_t vm, const Fly__V1__Workload *w,
                               struct fly_error *error);
/* Orders that are in progress continue. */
void standbys_close(struct agent *a);

#endif

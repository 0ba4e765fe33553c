/* doctor_clock - doctor's finding about a jump of the responding node's clock. */
#ifndef FLY_CLIENT_COMMAND_CLUSTER_DOCTOR_CLOCK_H
#define FLY_CLIENT_COMMAND_CLUSTER_DOCTOR_CLOCK_H

#include "client/command/cluster/doctor_nodes.h"

/* Returns whether it has added a finding. */
bool doctor_check_clock_jump(struct doctor *d, const Fly__V1__MembersReply *all);

#endif

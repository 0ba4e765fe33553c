/* doctor_gossip - reports the nodes between which TCP works and UDP does not. */
#ifndef FLY_CLIENT_COMMAND_CLUSTER_DOCTOR_GOSSIP_H
#define FLY_CLIENT_COMMAND_CLUSTER_DOCTOR_GOSSIP_H

#include "client/command/doctor/doctor_report.h"
#include "fly/v1/admin.pb-c.h"

void doctor_check_gossip(struct doctor *d, const Fly__V1__MembersReply *all);

#endif

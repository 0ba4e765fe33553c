/* doctor_gossip - reports the nodes that are too far away, or that only TCP reaches. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_GOSSIP_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_GOSSIP_H

#include "client/command/doctor/doctor_report.h"
#include "fly/v1/admin.pb-c.h"

void doctor_check_gossip(struct doctor *d, const Fly__V1__MembersReply *all);

#endif

/* doctor_nodes - the checks of `flyrpc doctor` that need only the list of members. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_NODES_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_NODES_H

#include "client/command/doctor/doctor_report.h"
#include "fly/v1/admin.pb-c.h"

bool doctor_lacks_quorum(const Fly__V1__MembersReply *all);
/* Checks quorum, reachability, ports, clocks and certificates. */
void doctor_check_nodes(struct doctor *d, const Fly__V1__MembersReply *all, int64_t now_ms);
void doctor_check_versions(struct doctor *d, const Fly__V1__MembersReply *all);

#endif

/*
 * doctor_limits - names the access limits that an older member cannot enforce. A limit can be set
 * only when every member knows it, but an older node may join afterwards.
 */
#ifndef FLY_CLIENT_COMMAND_CLUSTER_DOCTOR_LIMITS_H
#define FLY_CLIENT_COMMAND_CLUSTER_DOCTOR_LIMITS_H

#include "client/command/doctor/doctor_report.h"
#include "fly/v1/admin.pb-c.h"

void doctor_check_limits(struct doctor *d, const Fly__V1__MembersReply *all);

#endif

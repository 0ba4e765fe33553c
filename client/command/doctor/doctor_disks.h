/* doctor_disks - the checks of `flyrpc doctor` for the disks of hosts, and for volumes. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_DISKS_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_DISKS_H

#include "client/cli/machine_list.h"
#include "client/command/doctor/doctor_report.h"
#include "fly/v1/admin.pb-c.h"

/* Needs no quorum. */
void doctor_check_failed_disks(struct doctor *d, const Fly__V1__MembersReply *all);
/* Removes the hosts whose disk has failed, because their other faults only follow from that. */
void doctor_omit_failed_hosts(const Fly__V1__MembersReply *all, struct machine_list *list);
void doctor_check_disk_space(struct doctor *d, const Fly__V1__MembersReply *all,
                             const struct machine_list *list);
void doctor_check_volumes(struct doctor *d, const Fly__V1__MembersReply *all);
/* The disk of the node on this machine, if there is one. */
void doctor_check_local_disk(struct doctor *d, const Fly__V1__MembersReply *all);

#endif

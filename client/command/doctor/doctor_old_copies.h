/* doctor_old_copies - the findings about the copies that promotions have left behind. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_OLD_COPIES_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_OLD_COPIES_H

#include "client/command/doctor/doctor_report.h"
#include "fly/v1/standby.pb-c.h"

/* `list` NULL: the cluster did not answer. */
void doctor_check_old_copies(struct doctor *d, const Fly__V1__ListStandbysReply *list);
/* Whether the group's last round has failed for lack of disk space on the standby's host. */
bool doctor_standby_lacks_space(const Fly__V1__VolumeGroup *g);

#endif

/*
 * doctor_twin_volumes - finds volumes that have the same owner and name on two hosts. A deploy
 * creates the second one while the first one's host is shut down, and each then has its own data.
 */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_TWIN_VOLUMES_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_TWIN_VOLUMES_H

#include "client/command/doctor/doctor_report.h"

/* `all` may be NULL. */
void doctor_check_twin_volumes(struct doctor *d, const Fly__V1__VolumesReply *all);

#endif

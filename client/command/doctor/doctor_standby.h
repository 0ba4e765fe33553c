/* doctor_standby - the checks of `flyrpc doctor` for standbys and unprotected data. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_STANDBY_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_STANDBY_H

#include "client/command/doctor/doctor_report.h"
#include "fly/v1/apps.pb-c.h"

/* An app stays healthy without its standby, so no other check notices. */
void doctor_check_standbys(struct doctor *d);
/* Volumes without any standby. They are a problem only if the app is protected. */
void doctor_check_protection(struct doctor *d, const Fly__V1__AppStatus *status);

#endif

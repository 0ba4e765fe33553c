/* doctor_notify - checks that alerts and heartbeats arrive. Only an admin may ask. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_NOTIFY_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_NOTIFY_H

#include "client/command/doctor/doctor_report.h"

void doctor_check_notifications(struct doctor *d);

#endif

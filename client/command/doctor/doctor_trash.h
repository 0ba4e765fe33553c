/* doctor_trash - reports the hosts that have just evicted entries of their trash. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_TRASH_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_TRASH_H

#include "client/command/doctor/doctor_report.h"

void doctor_check_trash(struct doctor *d, int64_t now_ms);

#endif

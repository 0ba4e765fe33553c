/* doctor_tending - reports machines that stay closed for too long, or that nobody tends. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_TENDING_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_TENDING_H

#include "client/cli/machine_list.h"
#include "client/command/doctor/doctor_report.h"

void doctor_check_tending(struct doctor *d, const struct machine_list *list);

#endif

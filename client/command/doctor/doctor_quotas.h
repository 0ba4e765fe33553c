/* doctor_quotas - finds quotas on kinds of devices that no machine has. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_QUOTAS_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_QUOTAS_H

#include "client/cli/machine_list.h"
#include "client/command/doctor/doctor_report.h"

void doctor_check_quotas(struct doctor *d, const struct machine_list *list);

#endif

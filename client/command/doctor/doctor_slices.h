/* doctor_slices - the findings about the slices of removed peers. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_SLICES_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_SLICES_H

#include "client/cli/machine_list.h"
#include "client/command/doctor/doctor_report.h"

void doctor_check_slices(struct doctor *d, const struct machine_list *list);

#endif

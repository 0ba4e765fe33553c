/* doctor_store - reports slices that should be replicated, and peers that hand nothing over. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_STORE_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_STORE_H

#include "client/command/doctor/doctor_report.h"

void doctor_check_store(struct doctor *d);

#endif

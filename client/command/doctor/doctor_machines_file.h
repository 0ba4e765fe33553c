/* doctor_machines_file - reports that the peers have lost the cluster's machines file. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_MACHINES_FILE_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_MACHINES_FILE_H

#include "client/command/doctor/doctor_report.h"

void doctor_check_machines_file(struct doctor *d);

#endif

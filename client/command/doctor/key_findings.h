/*
 * key_findings - what `flyrpc doctor` reports about the cluster's keys.
 */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_KEY_FINDINGS_H
#define FLY_CLIENT_COMMAND_DOCTOR_KEY_FINDINGS_H

#include "client/command/doctor/doctor_report.h"

void doctor_check_keys(struct doctor *d);

#endif

/*
 * domain_findings - what `flyrpc doctor` reports about domains and their certificates.
 */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOMAIN_FINDINGS_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOMAIN_FINDINGS_H

#include "client/command/doctor/doctor_report.h"

/* Reports nothing if the user can see no domain. */
void doctor_check_domains(struct doctor *doctor);

#endif

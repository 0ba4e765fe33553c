/* doctor_clock - doctor's finding about a jump of a node's clock. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_CLOCK_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_CLOCK_H

#include "client/command/doctor/doctor_nodes.h"

/* Adds the finding for a member with `clock_jump`. `own_ms` is this computer's wall clock. */
void doctor_report_clock_jump(struct doctor *d, const Fly__V1__Member *member, int64_t own_ms);

#endif

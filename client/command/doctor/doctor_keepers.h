/* doctor_keepers - programs that still run under the processes of a release that is too old. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_KEEPERS_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_KEEPERS_H

#include "client/command/doctor/doctor_report.h"
#include "fly/v1/admin.pb-c.h"

/* Only an admin sees them. */
void doctor_check_keepers(struct doctor *d);

#endif

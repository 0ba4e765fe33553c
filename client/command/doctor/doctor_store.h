/* doctor_store - the findings about the store. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_STORE_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_STORE_H

#include "client/command/doctor/doctor_report.h"
#include "fly/v1/admin.pb-c.h"

void doctor_check_store(struct doctor *d);
/* Reports a fault of the store that absent members alone do not explain. False: there is none. */
bool doctor_explains_store(struct doctor *d, const Fly__V1__MembersReply *all);
void doctor_report_full_disk(struct doctor *d, const char *node);

#endif

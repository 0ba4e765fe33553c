/* backup_findings - what `flyrpc doctor` reports about backups. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_BACKUP_FINDINGS_H
#define FLY_CLIENT_COMMAND_DOCTOR_BACKUP_FINDINGS_H

#include "client/command/doctor/doctor_report.h"

/* Reports nothing for a cluster that has neither volumes nor backups. */
void doctor_check_backups(struct doctor *d);

#endif

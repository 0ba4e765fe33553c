/* backup_findings - what `flyrpc doctor` reports about backups. */
#ifndef FLY_CLIENT_COMMAND_BACKUP_FINDINGS_H
#define FLY_CLIENT_COMMAND_BACKUP_FINDINGS_H

#include "client/cli/command.h"

/* `fix` NULL: all is well. `key` is that of an alert (proto/model/check_worker.h), or NULL; after
 * a ?, that alert could not be checked. */
typedef void backup_finding(void *user, const char *text, const char *fix, const char *key);

/* Reports nothing for a cluster that has neither volumes nor backups, or is too old for them. */
void backup_findings(struct command *command, backup_finding *report, void *user);

#endif

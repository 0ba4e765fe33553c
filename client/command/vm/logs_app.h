/*
 * logs_app - `flyrpc logs` for an app: finds the logs of its replicas, and keeps finding new ones.
 */
#ifndef FLY_CLIENT_COMMAND_VM_LOGS_APP_H
#define FLY_CLIENT_COMMAND_VM_LOGS_APP_H

#include "client/apps/app_calls.h"
#include "client/command/vm/log_merge.h"

struct log_choice {
    uint32_t release;    /* 0: any */
    const char *process; /* NULL: all */
    /* Includes destroyed replicas that ran at or after this time, in the format of a line's time.
     * NULL: only if `release` is set or the app has no replica. */
    const char *since;
};

/* Calls `found` for each log that matches. `view` has the app's record, or is NULL for the replicas
 * that command_vm_word found. Returns an exit code, and has shown any failure. */
typedef void log_found(void *user, const struct log_origin *origin);
int logs_app_each(struct command *command, const struct app_view *view,
                  const struct log_choice *choice, log_found *found, void *user);

/* Reads or follows those logs through `merge`. Returns an exit code, and has shown any failure. */
int logs_app_read(struct command *command, const struct app_view *view,
                  const struct log_choice *choice, struct log_merge *merge, bool follow);

#endif

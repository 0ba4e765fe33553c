/*
 * databases - keeps the databases that a replica has written outside any volume. They enter the
 * trash when the replica's directory is removed, under an id that follows from the VM's.
 */
#ifndef FLY_AGENT_TRASH_DATABASES_H
#define FLY_AGENT_TRASH_DATABASES_H

#include "node/agent/agent_parts.h"
#include "node/trash/store.h"

enum { DATABASES_ARGUMENTS = 7 };

struct databases_command {
    const char *argv[DATABASES_ARGUMENTS + 1];
    char tool[PATH_MAX];
    struct trash_entry entry;
};

/* The program that `flykeeper --clean` must run before the VM's directory is removed. argv[0] is
 * NULL if the VM is not a replica, or its app was purged. */
void databases_saver(const struct local *l, struct databases_command *out);
/* After the VM's directory has been removed. */
void databases_saved(const struct local *l);
/* Keeps nothing of the replicas that the app's destruction at `destroyed_ms` removes. */
void databases_purge(struct agent *a, const char *owner, const char *name, int64_t destroyed_ms);

/* TRASH_ACTION_PREDICT: answers with the entries that removing the app's replicas would create. */
void databases_predict(struct agent *a, const char *owner, const char *name, uint64_t ticket);
void databases_close(struct agent *a);

#endif

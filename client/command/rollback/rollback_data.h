/* rollback_data - the automatic snapshots that a rollback restores with --with-data, or offers. */
#ifndef FLY_CLIENT_COMMAND_ROLLBACK_ROLLBACK_DATA_H
#define FLY_CLIENT_COMMAND_ROLLBACK_ROLLBACK_DATA_H

#include "client/deploy/deploy_target.h"

struct rollback_data {
    bool wanted;       /* --with-data */
    bool yes;          /* --yes */
    bool after_cancel; /* the command has cancelled a rollout */
    char number[16];
};

/* The number of the live release, if --with-data should keep that release and only undo what the
 * last, failed rollout has written. NULL: the usual default applies. */
const char *rollback_data_default(const struct deploy_target *t, struct rollback_data *data);
/* The wanted processes are those of the release `number`. With --with-data, it sets `t->restores`
 * after asking on a terminal. Returns an exit code, and has shown any failure. */
int rollback_data_choose(struct deploy_target *t, const struct rollback_data *data,
                         uint32_t number);

#endif

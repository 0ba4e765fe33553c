/* set_program - the part of `flyrpc apps set` that changes what a single program runs, and where.
 */
#ifndef FLY_CLIENT_COMMAND_APPS_SET_PROGRAM_H
#define FLY_CLIENT_COMMAND_APPS_SET_PROGRAM_H

#include "client/deploy/deploy_target.h"

struct program_change {
    struct deploy_target *target; /* after deploy_target_load */
    const json_t *record;         /* client/deploy/kept/record.h; it has the new options */
    const json_t *before;         /* its earlier options */
    const json_t *changes;        /* the changed options; null: removed */
    json_t *waiting;              /* by option: why only the next deploy can apply its change */
};

/* Applies the command, --entrypoint, --worker and --arch as far as the stored release allows, and
 * corrects `waiting` accordingly. May call command_usage. */
void set_program_apply(const struct program_change *change);
/* Whether the process runs the main process's files or image. */
bool set_program_is_main_code(const struct deploy_target *t, const struct deploy_process *p);

#endif

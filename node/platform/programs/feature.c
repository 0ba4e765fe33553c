/*
 * feature - launches programs in VMs, and serves their logs, statistics and commands. These calls
 * need a host's agent, which the calls of node/vms do not.
 */
#include "node/platform/programs/exec/exec.h"
#include "node/platform/programs/feature_state.h"
#include "node/platform/programs/programs.h"

extern const struct front_method exec_methods[], keeper_methods[], log_methods[],
    old_process_methods[], retained_log_methods[], run_methods[];

static void create(struct front *f)
{
    fly_list_init(&programs_state(f)->readers);
}

static void stop(struct front *f)
{
    front_logs_stop(f);
    execs_stop(f->config.platform->execs);
}

static bool idle(const struct front *f)
{
    return programs_state(f)->reader_count == 0;
}

const struct feature programs_feature = {
    .methods = FEATURE_METHODS(exec_methods, keeper_methods, log_methods, old_process_methods,
                               retained_log_methods, run_methods),
    .state_size = sizeof(struct programs_state),
    .create = create,
    .stop = stop,
    .idle = idle,
};

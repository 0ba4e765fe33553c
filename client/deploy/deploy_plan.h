/*
 * deploy_plan - what `flyrpc deploy` is to start: what the command line says, then what the app's
 * files say, then what most apps want.
 */
#ifndef FLY_CLIENT_DEPLOY_PLAN_H
#define FLY_CLIENT_DEPLOY_PLAN_H

#include "client/app/app.h"
#include "client/deploy/deploy_source.h"
#include "client/spec/launch_options.h"

struct deploy_plan {
    struct launch_input input; /* begins with what the command line says */
    const char *branch;        /* of the repository; NULL: not told */
    bool isolated;             /* somebody else wrote what it is made of */
    struct deploy_source source;
    struct app app;
    char script[APP_SCRIPT_SIZE];
    /* what nobody said: it stays as it was at the deploy before, if there was one */
    bool any_count;
    bool any_cores;
    bool any_memory;
};

/* Fills the rest. Calls command_usage if there is nothing to start. */
void deploy_plan_make(struct deploy_plan *plan, struct command *command);
/* Shows it on stdout. */
void deploy_plan_put(const struct deploy_plan *plan, const struct command *command);
/* The program as `launch` has it, for good: builds what is to be built. */
struct fly_bytes deploy_plan_pack(struct deploy_plan *plan, struct command *command);

/* Memory of a copy, where the copies before have so much: what somebody chose then stays, and more
 * than is usual for such an app. */
uint64_t deploy_plan_memory(const struct deploy_plan *plan, uint64_t before);

#endif

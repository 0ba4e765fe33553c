/*
 * deploy_plan - what `flyrpc deploy` is to start: what the command line says, then what the app's
 * files say, then what most apps want.
 */
#ifndef FLY_CLIENT_DEPLOY_PLAN_DEPLOY_PLAN_H
#define FLY_CLIENT_DEPLOY_PLAN_DEPLOY_PLAN_H

#include "client/deploy/deploy_target.h"
#include "client/deploy/plan/runtime.h"
#include "client/deploy/request/request.h"
#include "client/deploy/source/source.h"
#include "client/source/detect/app.h"
#include "client/workload/launch_options.h"

struct deploy_plan {
    struct launch_input input; /* begins with what the command line says */
    const char *branch;        /* of the repository; NULL: not told */
    bool isolated;             /* somebody else wrote what it is made of */
    bool of_copy;              /* the app is a copy: see client/deploy/kept/isolation.h */
    const char *word;          /* names the source; NULL: the current directory */
    enum request_trust trust;
    struct builder_options builder;
    json_t *options;    /* given explicitly, now or earlier (client/deploy/kept/record.h) */
    json_t *from_file;  /* object: the options that flylight.toml gave; NULL: none */
    json_t *build_args; /* of --build-arg; NULL: none */
    json_t *kept;       /* array: what the previous release contributes, for people */
    json_t *processes;  /* array: the other processes, as --plan --json shows them */
    bool named;         /* by --name or by a file, and not after its source */
    bool renamed;       /* --name differs from the name that it would have had */
    bool any_port;      /* neither an option nor a file names the program's port */
    struct fly_error undetected; /* why the files give no way to start it */
    int64_t worker_after_ms;     /* as in deploy_target.h */
    struct deploy_source source;
    struct app app;
    struct runtime_choice runtime;
    char script[APP_SCRIPT_SIZE];
    /* what nobody said: it stays as it was at the deploy before, if there was one */
    bool any_count;
    bool any_cores;
    bool any_memory;
    bool any_limit; /* also with --memory shared */
};

/* Fetches the source. */
void deploy_plan_find_source(struct deploy_plan *plan, struct command *command);
/* Reads its files, and names the app. */
void deploy_plan_make(struct deploy_plan *plan);
/* Reads the files again, after the command in `options` has changed. */
void deploy_plan_detect(struct deploy_plan *plan);
/* Adds the volumes of [mounts] to the program's. */
void deploy_plan_mount(struct deploy_plan *plan);
/* Fills the rest, once `options` is complete. `first`: the app has no release yet. Calls
 * command_usage if there is nothing to start. */
void deploy_plan_finish(struct deploy_plan *plan, struct command *command, bool first);
/* Adds the variables of [env] and [cron] to the program's. */
void deploy_plan_take_variables(struct deploy_plan *plan, const struct command *command);
/* A command as the arguments of an image's entry point. `words` has room for WORKLOAD_WORDS_MAX.
 * Returns their number. */
size_t deploy_plan_split(const char *start, char **words);
/* The same for the app's own image. A generated one runs the command as a host would. */
size_t deploy_plan_image_words(const struct app *app, const char *start, char **words);
/* The program as `launch` has it, for good: builds what is to be built. */
struct fly_bytes deploy_plan_pack(struct deploy_plan *plan, struct command *command);

/* plan/size.c */
/* Completes the main process's size in plan->input, as for a first deploy. */
void deploy_size_fill(struct deploy_plan *plan);
/* The memory limit of a program for which nobody has chosen one. */
uint64_t deploy_size_default_limit(const struct app *app);
/* Keeps the earlier size where neither the command line nor a file states one. */
void deploy_size_inherit(struct deploy_plan *plan, uint32_t cores, uint64_t memory_bytes,
                         struct reservation reserved);
/* Gives a stored process the cores and memory that `size` states. True: the size has changed. */
bool deploy_size_change(struct deploy_process *p, const struct launch_input *size);
/* Sizes a further process. `declared` is its entry in [processes], `tables` has its [[vm]], and
 * `live` may be NULL. */
void deploy_size_other(struct deploy_process *p, const json_t *declared, const struct app *tables,
                       const Fly__V1__AppProcess *live, const struct deploy_process *first);

/* Whether a process has an image that --pull applies to. */
bool deploy_processes_name_registry_image(const struct deploy_plan *plan);

#endif

/*
 * runtime - chooses where an app without a Dockerfile is built and runs: with the programs
 * of the hosts, or in an image from a generated Dockerfile. An app keeps that choice until
 * --runtime changes it.
 */
#ifndef FLY_CLIENT_DEPLOY_PLAN_RUNTIME_H
#define FLY_CLIENT_DEPLOY_PLAN_RUNTIME_H

#include "client/deploy/builder/builder.h"
#include "client/deploy/source/source.h"
#include "client/source/runtime/recipe.h"
#include "client/workload/launch_options.h"

struct runtime_choice {
    /* The caller sets these. */
    const struct program *previous; /* of the release to replace; NULL: the app is new */
    const struct variables *kept;   /* of that release, or of a preset; may be NULL */
    const json_t *earlier;          /* the result of runtime_record for that release, or NULL */
    bool writes;                    /* --write-dockerfile */

    char reason[APP_WORD_SIZE]; /* "": the app needs no runtime, or has its own image */
    struct recipe recipe;
};

/* What the choice reads and changes. */
struct runtime_inputs {
    struct app *app;
    struct deploy_source *source;
    const struct launch_input *input;
    const char *option; /* the value of --runtime; NULL: not given */
    bool isolated;
    const struct builder_options *builder;
};

/* Sets app->generated, and makes such a program an APP_BUILD. May call command_usage. */
void runtime_choose(struct runtime_choice *choice, const struct runtime_inputs *in,
                    struct command *command);
/* After deploy_source_survey: gives the source its Dockerfile and build arguments. */
void runtime_generate(struct runtime_choice *choice, const struct runtime_inputs *in);
/* The image tags by runtime, which the caller frees. NULL: no Dockerfile was generated. */
json_t *runtime_record(const struct runtime_choice *choice);
/* Adds `runtime` to the JSON of --plan, or prints the choice if `plan` is NULL. */
void runtime_put_plan(const struct runtime_choice *choice, const struct deploy_source *source,
                      json_t *plan);

#endif

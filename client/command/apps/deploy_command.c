/* flyrpc deploy - chooses between a Compose project and an app with one source for its processes.
 */
#include <stdlib.h>
#include <string.h>

#include "client/cli/dispatch.h"
#include "client/deploy/compose/project.h"
#include "client/deploy/compose/stack_deploy.h"
#include "client/deploy/deploy_again.h"
#include "client/deploy/deploy_argument.h"
#include "client/deploy/deploy_follow.h"
#include "client/deploy/kept/record.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

static void take_secrets(struct deploy *d)
{
    for (size_t i = 0; i < d->secret_count && !d->inherit.only_plan; i++) {
        variables_take_secret(&d->plan.input.program.variables, d->secrets[i]);
    }
}

/* An app keeps its kind, whatever files come and go in its directory. */
static int deploy_source(struct deploy *d)
{
    const bool leaves = json_object_get(d->inherit.unset, RECORD_COMPOSE) != NULL;

    take_secrets(d);
    if (json_object_get(d->compose, "file") != NULL || (!leaves && project_is_only_choice(d))) {
        const int code = stack_deploy(d);
        return code == DEPLOY_OTHER_KIND ? deploy_app(d) : code;
    }
    const int code = deploy_app(d);
    if (code == DEPLOY_OTHER_KIND &&
        (d->plan.source.kind != DEPLOY_FOLDER || d->command.program_count > 0)) {
        command_usage("%s is a Compose project: choose another --name, or replace all its services "
                      "with --unset compose",
                      d->plan.input.name);
    }
    return code == DEPLOY_OTHER_KIND ? stack_deploy(d) : code;
}

static int deploy_kept_files(struct deploy *d)
{
    take_secrets(d);
    const int code = redeploy_restore_files(d);
    const int deployed = code == EXIT_DONE ? stack_deploy(d) : code;
    if (deployed == DEPLOY_OTHER_KIND) {
        command_usage("%s is no longer a Compose project", d->plan.input.name);
    }
    return deployed;
}

COMMAND_MAIN(command_deploy)
{
    static struct deploy d;
    static char **given; /* values of variables get covered */

    given = (char **)calloc((size_t)argc, sizeof *given);
    FLY_CHECK(given != NULL);
    for (int i = 0; i < argc; i++) {
        given[i] = strdup(argv[i]);
        FLY_CHECK(given[i] != NULL);
    }
    deploy_options_parse(&d, argc, argv);
    d.target.since_ms = fly_clock_boot_ms();
    if (d.follows) {
        return command_end(&d.command, deploy_follow(&d, argc, given));
    }
    if (d.redeploy.version != NULL && d.command.word_count == 0) {
        return command_end(&d.command, deploy_kept_files(&d));
    }
    if (!deploy_argument_check(&d)) {
        return command_end(&d.command, EXIT_ERROR);
    }
    project_default_source(&d);
    deploy_plan_find_source(&d.plan, &d.command);
    return command_end(&d.command, deploy_source(&d));
}

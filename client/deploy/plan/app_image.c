#include "client/deploy/plan/app_image.h"

#include "client/cli/say.h"
#include "client/deploy/builder/host_build.h"
#include "client/deploy/kept/persistent.h"
#include "client/lib/advice.h"

/* Only the files of a site's image are used, so any architecture will do. */
static struct builder_request request_of(const struct deploy_plan *plan, struct command *command)
{
    const bool is_site = plan->app.kind == APP_SITE;

    return (struct builder_request){.command = command,
                                    .options = &plan->builder,
                                    .app = &plan->input,
                                    .arch = is_site ? NULL : plan->input.arch,
                                    .isolated = plan->isolated,
                                    .any_arch = is_site};
}

static struct dockerfile_build build_of(const struct deploy_plan *plan)
{
    const struct deploy_source *source = &plan->source;
    const bool generated = source->generated != NULL;

    return (struct dockerfile_build){
        .context = source->path,
        .file = generated ? "the generated Dockerfile" : source->context.dockerfile,
        .text = source->generated,
        .files = generated ? &source->context : NULL,
        .withheld = source->context.withheld,
        .ignorefile = source->context.ignorefile,
        .target = source->build_target,
        .args = generated ? source->generated_args : source->build_args,
        .name = plan->input.name,
        .pull = plan->input.program.live.pull == IMAGE_PULL_ALWAYS,
        .cloned = source->is_copy};
}

const char *app_image_build(const struct deploy_plan *plan, struct command *command)
{
    const struct builder_request request = request_of(plan, command);
    const struct dockerfile_build build = build_of(plan);
    struct fly_error error = {0};

    if (build.text != NULL) {
        command_step(command, "prepare_build", NULL, "building on %s", plan->source.runtime);
    }
    const char *image = builder_build(
        &request, &build, request.any_arch ? NULL : plan->input.program.live.workload, &error);
    if (image == NULL) {
        if (build.text != NULL) {
            command_say(command, "%s",
                        advice_has_command_line()
                            ? "--write-dockerfile saves the Dockerfile for you to edit"
                            : "to change how the app is built, add a Dockerfile of your own");
        }
        command_usage("%s", error.text);
    }
    return image;
}

void app_image_plan(struct deploy_plan *plan, struct command *command)
{
    const struct builder_request request = request_of(plan, command);
    const struct dockerfile_build build = build_of(plan);
    json_t *described = app_has_dockerfile(&plan->app) ? builder_plan(&request, &build) : NULL;

    plan->source.builder = described != NULL ? persistent_hold(described) : NULL;
}

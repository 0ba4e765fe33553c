#include "client/deploy/program/plan.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/cli/print.h"
#include "client/deploy/builder/plan_lines.h"
#include "client/deploy/kept/file_settings.h"
#include "client/deploy/kept/publishing.h"
#include "client/lib/output/shape_size.h"
#include "client/lib/output/shape_summary.h"
#include "client/workload/vm_sleep.h"
#include "proto/base/check.h"

/* Both return an array of option values, which the caller frees. */
static json_t *describe_mounts(const struct vm_volumes *volumes)
{
    json_t *lines = json_array();

    for (size_t i = 0; i < volumes->count; i++) {
        const Fly__V1__Volume *v = volumes->list[i];
        (void)json_array_append_new(
            lines, json_sprintf("%s:%s%s", v->name, v->path, v->read_only ? ":ro" : ""));
    }
    return lines;
}

static json_t *describe_links(const struct vm_links *links)
{
    json_t *lines = json_array();

    for (size_t i = 0; i < links->count; i++) {
        char text[VM_LINK_TEXT_SIZE];
        (void)json_array_append_new(lines, json_string(vm_link_text(links->list[i], text)));
    }
    return lines;
}

/* Frees `lines`. */
static void put_lines(const char *label, json_t *lines)
{
    plan_print_lines(label, lines);
    json_decref(lines);
}

static json_t *describe(const struct plan_report *report)
{
    const struct deploy_plan *plan = report->subject;
    const struct launch_input *input = &plan->input;
    const struct app *app = &plan->app;
    json_t *names = json_array();
    const char *name = NULL;
    json_t *value = NULL;

    json_object_foreach(app->env, name, value)
    {
        FLY_CHECK(json_array_append_new(names, json_string(name)) == 0);
    }
    json_t *all = json_pack(
        "{s:s?,s:s?,s:s?,s:s?,s:s?,s:i,s:i,s:s?,s:i,s:I,s:i,s:o,s:o,s:o,s:o,s:O,s:i,s:o,s:b}",
        "start", app->start[0] != '\0' ? app->start : NULL, "site",
        app->kind == APP_SITE ? app->site : NULL, "image",
        app->kind == APP_IMAGE ? app->image : NULL, "build",
        app->kind == APP_BUILD ? app->build : NULL, "before",
        app->release[0] != '\0' ? app->release : NULL, "volumes", (int)input->program.volumes.count,
        "port", (int)input->program.workload.port, "health",
        input->program.workload.health[0] != '\0' ? input->program.workload.health : NULL, "cores",
        (int)input->cores, "memory_bytes", (json_int_t)input->memory_bytes, "count",
        (int)input->count, "variables", names, "dropped_variables",
        shape_summary_names(report->summary, SUMMARY_REMOVED, "variable"), "mounts",
        describe_mounts(&input->program.volumes), "links", describe_links(&input->program.links),
        "processes", plan->processes, "sleep_ms", (int)input->program.workload.sleep_ms, "publish",
        publishing_list_of(&input->program.workload), "private",
        input->program.workload.unpublished);
    (void)json_object_set_new(all, "file_settings", file_settings_describe(app));
    (void)shape_reservation(all, VM_SIZE_RESERVATION(input));
    deploy_source_put_plan(&plan->source, all);
    runtime_put_plan(&plan->runtime, &plan->source, all);
    return all;
}

static void put_process(const json_t *process)
{
    const char *start = json_string_value(json_object_get(process, "start"));
    const char *image = json_string_value(json_object_get(process, "image"));
    const struct reservation reservation = shape_reservation_of(process);
    char size[COMMAND_SIZE_TEXT];
    char text[RPC_TEXT_SIZE];

    command_size_text((uint32_t)json_integer_value(json_object_get(process, "cores")),
                      (uint64_t)json_integer_value(json_object_get(process, "memory_bytes")),
                      reservation, size);
    (void)snprintf(text, sizeof text, "%s, %d with %s each: %s%s%s",
                   json_string_value(json_object_get(process, "name")),
                   (int)json_integer_value(json_object_get(process, "count")), size,
                   image != NULL ? image : "", image != NULL && start != NULL ? " " : "",
                   start != NULL ? start : "");
    command_put_line("process", text);
}

static void put_replicas(const struct launch_input *input)
{
    const char *last = strrchr(input->region, ',');
    const bool anywhere = strcasecmp(last != NULL ? last + 1 : input->region, "any") == 0;
    const size_t named = !anywhere      ? strlen(input->region)
                         : last != NULL ? (size_t)(last - input->region)
                                        : 0;
    char text[COMMAND_SIZE_TEXT + COMMAND_REGIONS_SIZE + 64];
    char size[COMMAND_SIZE_TEXT];

    command_size_text(input->cores, input->memory_bytes, VM_SIZE_RESERVATION(input), size);
    (void)snprintf(text, sizeof text, "%u with %s each, in %s%.*s%s%s", input->count, size,
                   named > 0 ? "region " : "", (int)named, input->region,
                   named > 0 && anywhere ? ", or else " : "", anywhere ? "any region" : "");
    command_put_line("replicas", text);
}

static void put_details(const struct plan_report *report)
{
    const struct deploy_plan *plan = report->subject;
    const struct app *app = &plan->app;
    char text[COMMAND_SIZE_TEXT + 64];
    const char *name = NULL;
    json_t *entry = NULL;

    command_put_line(app->kind == APP_SITE    ? "serves"
                     : app->kind == APP_IMAGE ? "image"
                     : app->kind == APP_BUILD ? "builds"
                                              : "starts",
                     app->kind == APP_SITE    ? (app_has_steps(app)     ? "the build's output"
                                                 : app->site[0] != '\0' ? app->site
                                                                        : ".")
                     : app->kind == APP_IMAGE ? app->image
                     : app->kind == APP_BUILD ? app->build
                                              : app->start);
    if (app->kind != APP_PROGRAM && (app->command != NULL || app->start[0] != '\0')) {
        command_put_line("starts", app->command != NULL ? app->command : app->start);
    }
    runtime_put_plan(&plan->runtime, &plan->source, NULL);
    plan_lines_put_steps(app);
    if (plan->input.program.workload.port != 0) {
        (void)snprintf(text, sizeof text, "%u", plan->input.program.workload.port);
        command_put_line("port", text);
    }
    vm_sleep_put_line(plan->input.program.workload.sleep_ms);
    if (app->release[0] != '\0') {
        command_put_line("before", app->release);
    }
    json_object_foreach(app->cron, name, entry)
    {
        const char *times = json_string_value(entry);
        (void)snprintf(text, sizeof text, "%s, at %.*s", name, (int)strcspn(times, "\n"), times);
        command_put_line("cron", text);
    }
    if (plan->input.program.volumes.count > 0) {
        command_put_line("volumes", "the old replica stops before the new replica starts");
    }
    put_lines("mounts", describe_mounts(&plan->input.program.volumes));
    put_lines("publishes", publishing_list_of(&plan->input.program.workload));
    if (plan->input.program.workload.unpublished) {
        command_put_line("publishes", "nothing: the app is private");
    }
    put_lines("links", describe_links(&plan->input.program.links));
    plan_print_lines("keeps", report->kept);
    put_replicas(&plan->input);
    for (size_t i = 0; i < json_array_size(plan->processes); i++) {
        put_process(json_array_get(plan->processes, i));
    }
    deploy_source_put_plan(&plan->source, NULL);
}

struct plan_report program_plan_report(const struct deploy_plan *plan, json_t *summary)
{
    return (struct plan_report){.name = plan->input.name,
                                .found = plan->app.why,
                                .notes = json_incref(plan->app.notes),
                                .kept = plan->kept,
                                .summary = summary,
                                .subject = plan,
                                .describe = describe,
                                .put_details = put_details};
}

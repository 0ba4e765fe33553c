#include "client/deploy/compose/plan.h"

#include <string.h>

#include "client/cli/print.h"
#include "client/deploy/builder/builder.h"
#include "client/deploy/compose/values.h"
#include "client/deploy/kept/publishing.h"
#include "client/lib/output/shape_size.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

static void append(json_t *list, const char *text)
{
    (void)json_array_append_new(list, json_string(text));
}

static const char *find_shown(const struct stack_service *service, const char *part)
{
    for (size_t i = 0; i < service->source_count; i++) {
        if (strcmp(service->sources[i].part.name, part) == 0) {
            return service->sources[i].shown;
        }
    }
    return "";
}

static json_t *describe_mounts(const struct stack_service *service)
{
    const Fly__V1__Workload *w = stack_workload(service);
    json_t *lines = json_array();

    for (size_t i = 0; i < w->n_volumes; i++) {
        const Fly__V1__Volume *v = w->volumes[i];
        append(lines,
               stack_format("%s: volume %s%s%s%s%s%s", v->path, v->name,
                            v->subpath[0] != '\0' ? "/" : "", v->subpath,
                            v->seed[0] != '\0' ? ", with the files of " : "",
                            find_shown(service, v->seed), v->read_only ? ", read-only" : ""));
    }
    for (size_t i = 0; i < w->n_files; i++) {
        append(lines, stack_format("%s: %s, read-only", w->files[i]->path,
                                   find_shown(service, w->files[i]->source)));
    }
    for (size_t i = 0; i < w->container->n_host_paths; i++) {
        const Fly__V1__HostPath *p = w->container->host_paths[i];
        append(lines, stack_format("%s: %s of the host%s", p->path, p->source,
                                   p->read_only ? ", read-only" : ""));
    }
    for (size_t i = 0; i < w->container->n_tmpfs; i++) {
        append(lines, stack_format("%s: tmpfs", w->container->tmpfs[i]->path));
    }
    return lines;
}

static json_t *describe_ports(const Fly__V1__Workload *w)
{
    json_t *lines = json_array();
    char text[PUBLISHED_TEXT_SIZE];

    for (size_t i = 0; i < w->n_publish; i++) {
        published_format(w->publish[i], text);
        append(lines, stack_format("%s%s", w->publish[i]->loopback ? "127.0.0.1:" : "", text));
    }
    return lines;
}

static json_t *describe_service(const struct stack_service *service)
{
    const struct deploy_process *p = &service->process;
    const Fly__V1__Workload *w = stack_workload(service);
    json_t *dependencies = json_array();

    for (size_t i = 0; i < w->service->n_depends_on; i++) {
        append(dependencies, w->service->depends_on[i]->process);
    }
    json_t *object = json_pack(
        "{s:s,s:s,s:s?,s:s?,s:i,s:i,s:I,s:i,s:o,s:o,s:o}", "name", service->name, "process",
        service->name, "image", json_string_value(stack_get(SERVICE_KEY(service, "image"))),
        "build", json_string_value(stack_get(SERVICE_KEY(service, "build", "context"))), "count",
        (int)p->count, "cores", (int)p->cores, "memory_bytes", (json_int_t)p->memory_bytes, "port",
        (int)w->port, "publish", describe_ports(w), "mounts", describe_mounts(service),
        "depends_on", dependencies);
    (void)json_object_set(object, "builder",
                          service->builder != NULL ? service->builder : json_null());
    FLY_CHECK(shape_reservation(object, VM_SIZE_RESERVATION(p)));
    return object;
}

static void put_service(const struct stack_service *service)
{
    const struct deploy_process *p = &service->process;
    json_t *described = describe_service(service);
    const char *context = value_member(described, "build");
    char size[COMMAND_SIZE_TEXT];

    command_size_text(p->cores, p->memory_bytes, VM_SIZE_RESERVATION(p), size);
    (void)putchar('\n');
    command_put_line("service", service->name);
    command_put_line(context[0] != '\0' ? "builds" : "image",
                     context[0] != '\0' ? context : value_member(described, "image"));
    builder_put_line(service->builder);
    if (service->has_host_limit && p->reserved.memory_bytes != 0) {
        char reserved[FLY_TIME_TEXT_SIZE];
        fly_size_format(p->reserved.memory_bytes, reserved);
        command_put_line(
            "replicas",
            stack_format("%u with %.*s and %s reserved each; only the host limits its memory",
                         p->count, (int)strcspn(size, ","), size, reserved));
    } else {
        command_put_line("replicas", stack_format("%u with %s each", p->count, size));
    }
    if (stack_workload(service)->port != 0) {
        command_put_line("port",
                         stack_format("%u, at the app's address", stack_workload(service)->port));
    }
    plan_print_lines("publishes", json_object_get(described, "publish"));
    plan_print_lines("mounts", json_object_get(described, "mounts"));
    plan_print_lines("after", json_object_get(described, "depends_on"));
    json_decref(described);
}

static json_t *describe(const struct plan_report *report)
{
    const struct stack *stack = report->subject;
    json_t *services = json_array();

    for (size_t i = 0; i < stack->count; i++) {
        FLY_CHECK(json_array_append_new(services, describe_service(&stack->services[i])) == 0);
    }
    return json_pack("{s:o,s:O,s:O,s:O,s:o}", "services", services, "unsupported",
                     stack->unsupported, "missing", stack->missing, "host_access",
                     stack->host_access, "compose", compose_printable(&stack->project));
}

static void put_details(const struct plan_report *report)
{
    const struct stack *stack = report->subject;

    plan_print_lines("keeps", report->kept);
    for (size_t i = 0; i < stack->count; i++) {
        put_service(&stack->services[i]);
    }
    (void)putchar('\n');
    json_t *notes = note_folds_apply(stack->folds, stack->notes);
    plan_print_lines("note", notes);
    json_decref(notes);
    plan_print_lines("needs", stack->host_access);
    plan_print_lines("missing", stack->missing);
    plan_print_lines("refused", stack->unsupported);
}

struct plan_report stack_plan_report(const struct stack *stack, json_t *kept, json_t *summary)
{
    const char *found = value_text(json_array_get(stack->project.files, 0));
    json_t *notes = json_copy(stack->notes);

    for (size_t i = 1; i < json_array_size(stack->project.files); i++) {
        found = stack_format("%s, %s", found, value_text(json_array_get(stack->project.files, i)));
    }
    FLY_CHECK(json_array_extend(notes, stack->missing) == 0);
    return (struct plan_report){.name = stack->app,
                                .found = found,
                                .kept = kept,
                                .notes = notes,
                                .summary = summary,
                                .subject = stack,
                                .describe = describe,
                                .put_details = put_details};
}

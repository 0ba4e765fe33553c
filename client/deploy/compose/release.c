#include "client/deploy/compose/release.h"

#include <string.h>

#include "client/deploy/compose/secrets.h"
#include "client/deploy/compose/used_files.h"
#include "client/deploy/compose/values.h"
#include "client/deploy/kept/attached.h"
#include "client/deploy/kept/record.h"
#include "client/deploy/prepare/redeploy.h"
#include "client/deploy/prepare/stated.h"
#include "client/deploy/prepare/whole_app.h"
#include "client/lib/output/shape_summary.h"
#include "proto/base/check.h"

/* A recorded selection also lists the services whose file stated these, by name. */
#define STATED_MEMORY "memory"
#define STATED_COUNT "count"

static bool stated(const json_t *earlier, const char *what, const char *service)
{
    return json_object_get(json_object_get(earlier, what), service) != NULL;
}

static void keep_size(struct stack_service *service, const Fly__V1__AppProcess *live,
                      const json_t *earlier)
{
    struct deploy_process *p = &service->process;
    const struct reservation reserved = VM_SIZE_RESERVED_OF(live);

    p->cores = live->cores;
    p->reserved.millicores = reserved.millicores;
    if (!service->states_count && !stated(earlier, STATED_COUNT, p->name)) {
        p->count = live->count;
    }
    if (!service->states_memory && !stated(earlier, STATED_MEMORY, p->name) &&
        live->memory_bytes >= p->reserved.memory_bytes) {
        p->memory_bytes = live->memory_bytes;
        if (reserved.memory_bytes == 0) { /* `flyrpc scale --memory` reserves all of it */
            p->reserved.memory_bytes = 0;
        }
    }
}

int release_keep_sizes(struct stack *stack, const struct deploy_target *t, const json_t *earlier)
{
    struct host_memory memory;
    const int code = deploy_host_memory(t->command, t->of.region, &memory);

    for (size_t i = 0; i < stack->count; i++) {
        struct stack_service *service = &stack->services[i];
        struct deploy_process *p = &service->process;
        const Fly__V1__AppProcess *live = deploy_target_live(t, p->name);
        if (!service->states_memory && memory.usual_bytes >= p->reserved.memory_bytes) {
            p->memory_bytes = memory.usual_bytes;
        } else if (p->memory_bytes > memory.largest_bytes &&
                   memory.largest_bytes > p->reserved.memory_bytes) {
            p->memory_bytes = memory.largest_bytes; /* a higher limit would never be reached */
        }
        if (live != NULL && live->service != NULL) {
            keep_size(service, live, earlier);
        }
        service->has_host_limit = !service->states_memory && p->memory_bytes == memory.usual_bytes;
        /* The digest depends on this form, which a size from the app's record also has. */
        p->reserved = vm_size_reserved(p->reserved, p->memory_bytes);
    }
    return code;
}

void release_keep_links(struct stack *stack, struct deploy *d, json_t *kept)
{
    static const Fly__V1__Workload none = FLY__V1__WORKLOAD__INIT;
    const struct vm_links *given = &d->plan.input.program.links;
    const struct attached attached = {.app = stack->app, .unlink = d->inherit.unlink, .kept = kept};
    struct vm_links *links = deploy_allocate(sizeof *links);

    for (; links->count < given->count; links->count++) {
        links->list[links->count] = given->list[links->count];
    }
    attached_keep_links(&attached, links,
                        deploy_target_inherits(&d->target) ? &d->target.previous->workload : &none);
    for (size_t i = 0; i < stack->count; i++) {
        stack_workload(&stack->services[i])->links = links->list;
        stack_workload(&stack->services[i])->n_links = links->count;
    }
}

/* --- the release --- */

/* Returns the previous digest. */
static uint8_t *swap_folder(const struct stack_service *service, uint8_t *digest)
{
    uint8_t *previous = stack_workload(service)->folder.data;

    stack_workload(service)->folder.data = digest;
    return previous;
}

/* Sets `made_of`, before the services have their secrets. */
static void identify(const struct stack *stack, struct deploy_release *of)
{
    struct deploy_release code = {.number = 0};
    uint8_t *uploaded[DEPLOY_PROCESSES_MAX] = {NULL};

    for (size_t i = 0; i < stack->count; i++) {
        struct deploy_release own = {.number = 0};
        uploaded[i] = swap_folder(&stack->services[i], stack->services[i].files_digest);
        deploy_release_mark_code(own.made_of, stack_workload(&stack->services[i]));
        deploy_release_mix(&code, own.made_of, sizeof own.made_of);
    }
    /* deploy_release_mix leaves the first bytes, which identify the code */
    memcpy(of->made_of, code.made_of + sizeof code.made_of / 2, sizeof code.made_of / 2);
    for (size_t i = 0; i < stack->count; i++) {
        const struct fly_bytes bytes = program_bytes(stack->services[i].process.program);
        deploy_release_mix(of, bytes.data, bytes.size);
        (void)swap_folder(&stack->services[i], uploaded[i]);
    }
}

static json_t *stated_sizes(const struct stack *stack)
{
    json_t *sizes = json_object();

    for (size_t i = 0; i < stack->count; i++) {
        const struct stack_service *s = &stack->services[i];
        const bool is_known = s->states_memory || s->has_host_limit;
        (void)json_object_set_new(
            sizes, s->name,
            json_pack("{s:o*,s:o*}", "count",
                      s->states_count ? json_integer(s->process.count) : NULL,
                      s->states_memory ? "memory_bytes" : "default_bytes",
                      is_known ? json_integer((json_int_t)s->process.memory_bytes) : NULL));
    }
    return sizes;
}

static void write_record(const struct stack *stack, struct deploy *d, const json_t *selection)
{
    json_t *own = json_deep_copy(selection);
    json_t *memory = json_object();
    json_t *count = json_object();

    for (size_t i = 0; i < stack->count; i++) {
        const struct stack_service *service = &stack->services[i];
        (void)json_object_set_new(memory, service->name,
                                  service->states_memory ? json_true() : NULL);
        (void)json_object_set_new(count, service->name, service->states_count ? json_true() : NULL);
    }
    (void)json_object_set_new(own, STATED_MEMORY, memory);
    (void)json_object_set_new(own, STATED_COUNT, count);
    if (json_object_size(stack->options) > 0) {
        (void)json_object_set(own, RECORD_SERVICES, stack->options);
    }
    json_t *options = json_pack("{s:o}", RECORD_COMPOSE, own);
    for (size_t i = 0; i < app_setting_count; i++) {
        const char *name = app_settings[i].name;
        if (app_settings[i].scope == SETTING_OF_APP &&
            json_object_get(d->plan.from_file, name) == NULL) {
            (void)json_object_set(options, name, json_object_get(d->plan.options, name));
        }
    }
    json_t *earlier = record_read(&d->target.previous->variables);
    deploy_write_record(d, options, NULL);
    stated_write(d, stated_sizes(stack));
    if (!json_equal(options, json_object_get(earlier, "options"))) {
        d->target.record_changes = true;
    }
    json_decref(earlier);
    json_decref(options);
}

/* NULL: a redeploy clones the repository. */
static json_t *describe_files(const struct stack *stack, const struct deploy *d)
{
    if (d->redeploy.record != NULL) { /* it also has the files that an edit has stopped using */
        return json_incref(d->redeploy.record);
    }
    return d->target.of.address[0] == '\0'
               ? used_files_collect(stack, d->plan.source.path, d->plan.isolated)
               : NULL;
}

/* Only a service with `init` needs a rule, because process 1 gets its signal alone anyway. */
static void choose_stop_rules(const struct stack *stack, struct deploy_target *t)
{
    for (size_t i = 0; i < stack->count; i++) {
        const char *name = stack->services[i].name;
        Fly__V1__Workload *w = stack_workload(&stack->services[i]);
        if (w->container != NULL && w->container->pid1) {
            continue;
        }
        const Fly__V1__Workload *live = deploy_target_find_workload(t, name);
        const bool is_new = deploy_target_live(t, name) == NULL ||
                            (live != NULL && live->container != NULL && live->container->pid1);
        w->signals_main = is_new || (live != NULL && live->signals_main);
    }
}

int release_make(const struct stack *stack, struct deploy *d, const json_t *selection)
{
    struct deploy_target *t = &d->target;

    deploy_describe_source(d);
    identify(stack, &t->of);
    choose_stop_rules(stack, t);
    t->process_count = stack->count;
    for (size_t i = 0; i < stack->count; i++) {
        t->processes[i] = stack->services[i].process;
        t->processes[i].count = d->request->without_replicas ? 0 : t->processes[i].count;
    }
    write_record(stack, d, selection);
    secrets_give(stack, d);
    shape_summary_extend(t->ignored, stack->ignored);
    return redeploy_keep_files(d, describe_files(stack, d));
}

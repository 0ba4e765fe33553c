#include "client/command/apps/set_settings.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/apps/app_service.h"
#include "client/cli/say.h"
#include "client/command/apps/set_program.h"
#include "client/deploy/kept/attached.h"
#include "client/deploy/kept/edit.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "client/deploy/plan/deploy_plan.h"
#include "client/deploy/prepare/whole_app.h"
#include "client/lib/advice.h"

/* The digest of a program does not cover its workload, so `made_of` must reflect a change. */
static void mark_if_changed(struct deploy_target *t, const Fly__V1__Workload *before,
                            const Fly__V1__Workload *after)
{
    const size_t size = fly__v1__workload__get_packed_size(after);
    uint8_t *old = deploy_allocate(fly__v1__workload__get_packed_size(before));
    uint8_t *new = deploy_allocate(size);

    (void)fly__v1__workload__pack(after, new);
    if (fly__v1__workload__pack(before, old) != size || memcmp(old, new, size) != 0) {
        deploy_release_mix(&t->of, new, size);
    }
}

void set_write_record(struct deploy_target *t, const json_t *record)
{
    Fly__V1__Variable variable = FLY__V1__VARIABLE__INIT;
    const size_t size = json_dumpb(record, NULL, 0, JSON_COMPACT | JSON_SORT_KEYS);

    variable.name = (char *)(uintptr_t)RECORD_VARIABLE;
    variable.value = deploy_allocate(size + 1);
    (void)json_dumpb(record, variable.value, size, JSON_COMPACT | JSON_SORT_KEYS);
    variables_replace(&t->processes[0].program->variables, &variable);
}

/* --- options --- */

/* The command's options, and null for each one that it unsets. Ports have their own rules. */
static json_t *list_changes(const struct deploy *d)
{
    json_t *changes = persistent_hold(json_object());

    for (size_t i = 0; i < app_setting_count; i++) {
        const char *name = app_settings[i].name;
        if (app_settings[i].kept != SETTING_KEPT_AS_OPTION || strcmp(name, "publish") == 0) {
            continue;
        }
        (void)json_object_set(changes, name,
                              json_object_get(d->inherit.unset, name) != NULL
                                  ? json_null()
                                  : json_object_get(d->plan.options, name));
    }
    return changes;
}

/* Applies the changes to recorded options. Adds null for each option that they contradict. */
static void change_options(json_t *options, json_t *changes)
{
    const struct record_change change = {persistent_hold(json_object()),
                                         persistent_hold(json_object()), ""};
    json_t *before = persistent_hold(json_copy(options));
    const char *name = NULL;
    json_t *value = NULL;

    json_object_foreach(changes, name, value)
    {
        (void)json_object_set(json_is_null(value) ? change.unset : change.given, name, value);
    }
    record_remove_decided(&change, options);
    (void)json_object_update(options, change.given);
    json_object_foreach(before, name, value)
    {
        if (json_object_get(options, name) == NULL) {
            (void)json_object_set(changes, name, json_null());
        }
    }
}

/* Whether only a deploy from the source can make this change take effect. */
static bool waits_for_deploy(const struct app_setting *setting, const json_t *value)
{
    return setting->needs_source || (setting->detected && json_is_null(value));
}

/* By option: why its change waits. Removing what was never set changes nothing. */
static json_t *list_waiting(json_t *changes, const json_t *before)
{
    json_t *waiting = persistent_hold(json_object());
    const char *name = NULL;
    const json_t *value = NULL;

    json_object_foreach(changes, name, value)
    {
        const struct app_setting *setting = app_setting_named(name);
        if (waits_for_deploy(setting, value) &&
            (!json_is_null(value) || json_object_get(before, name) != NULL)) {
            (void)json_object_set_new(
                waiting, name,
                json_string(setting->needs_source
                                ? "the release was made for the earlier value"
                                : "only the source says what applies without it"));
        }
    }
    return waiting;
}

static void say_waiting(const struct deploy *d, json_t *waiting)
{
    const char *name = NULL;
    const json_t *reason = NULL;

    json_object_foreach(waiting, name, reason)
    {
        command_note(
            d->command,
            "the change of %s is recorded, but takes effect only with the next deploy of %s: %s",
            name, d->target.name, json_string_value(reason));
    }
}

/* `before` is the workload as it was stored. */
static void edit_process(struct deploy_target *t, struct deploy_process *p,
                         const Fly__V1__Workload *before, json_t *changes)
{
    if (json_object_size(changes) > 0) {
        edit_workload(&p->program->workload, changes, false);
    }
    mark_if_changed(t, before, &p->program->workload);
}

/* The changes that a process of a program takes now. */
static json_t *changes_of_process(const struct deploy_target *t, const struct deploy_process *p,
                                  json_t *changes)
{
    json_t *own = persistent_hold(json_object());
    const char *name = NULL;
    json_t *value = NULL;

    json_object_foreach(changes, name, value)
    {
        const struct app_setting *setting = app_setting_named(name);
        const bool applies =
            p == &t->processes[0] || setting->scope == SETTING_OF_EACH_PROCESS ||
            (setting->scope == SETTING_OF_MAIN_CODE && set_program_is_main_code(t, p));
        if (applies && app_setting_is_of_process(setting) && !waits_for_deploy(setting, value)) {
            (void)json_object_set(own, name, value);
        }
    }
    return own;
}

static void change_program(struct deploy *d, json_t *record, const json_t *before, json_t *changes)
{
    Fly__V1__Workload *stored = deploy_allocate(d->target.process_count * sizeof *stored);
    json_t *options = json_object_get(record, "options");
    struct deploy_target *t = &d->target;
    const Fly__V1__Workload *w = &t->processes[0].program->workload;
    const char *how = json_string_value(json_object_get(changes, "health"));
    const bool hides = json_is_string(json_object_get(changes, "private"));

    for (size_t i = 0; i < t->process_count; i++) {
        stored[i] = t->processes[i].program->workload;
        if (hides) { /* also a process that has its own image */
            t->processes[i].program->workload.n_publish = 0;
        }
    }
    if (hides) {
        (void)json_object_del(options, "publish");
        t->public_ports = FLY__V1__APP_PUBLIC__APP_PUBLIC_OFF;
    }
    change_options(options, changes);
    const struct program_change change = {t, record, before, changes,
                                          list_waiting(changes, before)};
    set_program_apply(&change);
    if (how != NULL && strcmp(how, "any") != 0 && json_object_get(options, "health-cmd") == NULL) {
        (void)json_object_set(changes, "health-cmd", json_null()); /* it replaces a HEALTHCHECK */
    }
    for (size_t i = 0; i < t->process_count; i++) {
        edit_process(t, &t->processes[i], &stored[i],
                     changes_of_process(t, &t->processes[i], changes));
    }
    t->processes[0].program->workload.finds_port =
        w->health[0] == '/' && json_object_get(options, "port") == NULL &&
        (stored[0].finds_port || strcmp(stored[0].health, "any") == 0);
    if (w->unpublished && t->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_ON) {
        command_usage("--public: the app is private; add %s", ADVISE_SETTING("unset", "private"));
    }
    say_waiting(d, change.waiting);
}

static json_t *member(json_t *object, const char *key)
{
    if (!json_is_object(json_object_get(object, key))) {
        (void)json_object_set_new(object, key, json_object());
    }
    return json_object_get(object, key);
}

static void drop_if_empty(json_t *object, const char *key)
{
    if (json_object_size(json_object_get(object, key)) == 0) {
        (void)json_object_del(object, key);
    }
}

/* As in a deploy, an option without a service goes to the first one, unless it is for each. */
static void change_project(struct deploy *d, const struct deploy_process *chosen, json_t *options,
                           json_t *changes)
{
    struct deploy_target *t = &d->target;
    json_t *project = member(options, RECORD_COMPOSE);
    json_t *services = member(project, RECORD_SERVICES);
    json_t *of_app = persistent_hold(json_object());
    const char *name = NULL;
    json_t *value = NULL;

    for (size_t i = 0; i < t->process_count; i++) {
        struct deploy_process *p = &t->processes[i];
        json_t *own = persistent_hold(json_object());
        json_object_foreach(changes, name, value)
        {
            const struct app_setting *setting = app_setting_named(name);
            const bool for_each = setting->scope == SETTING_OF_EACH_PROCESS || json_is_null(value);
            const bool is_kept = json_object_get(json_object_get(services, p->name), name) != NULL;
            const bool by_default = i == 0 || (for_each && (is_kept || !json_is_null(value)));
            if (!app_setting_is_of_process(setting)) {
                (void)json_object_set(of_app, name, value);
            } else if (chosen != NULL ? p == chosen : by_default) {
                (void)json_object_set(own, name, value);
            }
        }
        change_options(member(services, p->name), own);
        drop_if_empty(services, p->name);
        const Fly__V1__Workload stored = p->program->workload;
        edit_process(t, p, &stored, own);
    }
    drop_if_empty(project, RECORD_SERVICES);
    say_waiting(d, list_waiting(of_app, options));
    change_options(options, of_app);
}

bool set_options(struct deploy *d, const struct deploy_process *chosen)
{
    struct deploy_target *t = &d->target;
    json_t *changes = list_changes(d);

    if (json_object_size(changes) == 0) {
        return false;
    }
    json_t *record = record_read(&t->processes[0].program->variables);
    if (!json_is_object(json_object_get(record, "options"))) {
        command_usage("the release of %s does not record its options: deploy it once from its "
                      "source",
                      t->name);
    }
    json_t *options = json_object_get(persistent_hold(record), "options");
    const json_t *before = persistent_hold(json_deep_copy(options));
    if (app_service_is_project(t->live)) {
        change_project(d, chosen, options, changes);
    } else if (chosen == NULL || chosen == &t->processes[0]) {
        change_program(d, record, before, changes);
    } else {
        command_usage("the process %s has no options of its own: omit it, or use its configuration "
                      "file",
                      chosen->name);
    }
    t->record_changes = !json_equal(before, options);
    set_write_record(t, record);
    return true;
}

/* --- what the release itself keeps --- */

bool set_links(struct deploy *d)
{
    struct deploy_target *t = &d->target;
    const struct attached attached = {.app = t->name, .unlink = d->inherit.unlink};
    const struct vm_links *given = &d->plan.input.program.links;

    if (given->count == 0 && json_array_size(d->inherit.unlink) == 0) {
        return false;
    }
    struct vm_links *links = deploy_allocate(sizeof *links);
    for (; links->count < given->count; links->count++) {
        links->list[links->count] = given->list[links->count];
    }
    attached_keep_links(&attached, links, &t->processes[0].program->workload);
    for (size_t i = 0; i < t->process_count; i++) {
        Fly__V1__Workload *w = &t->processes[i].program->workload;
        const Fly__V1__Workload before = *w;
        w->links = links->list;
        w->n_links = links->count;
        mark_if_changed(t, &before, w);
    }
    return true;
}

bool set_placement(struct deploy *d, struct deploy_process *chosen)
{
    struct deploy_target *t = &d->target;
    const struct launch_input *input = &d->plan.input;
    struct deploy_process *p = chosen != NULL ? chosen : &t->processes[0];

    p->count = input->count != 0 ? input->count : p->count;
    (void)deploy_size_change(p, input);
    if (input->region[0] != '\0' && strcasecmp(input->region, t->of.region) != 0 &&
        !fly_copy_string(t->of.region, sizeof t->of.region, input->region)) {
        command_usage("--region: the list is limited to %zu bytes", sizeof t->of.region - 1);
    }
    if (d->failover_given) {
        deploy_choose_failover(d);
    }
    return input->count != 0 || input->cores != 0 || input->memory != NULL ||
           input->region[0] != '\0' || d->failover_given;
}

#include "client/command/rollback/rollback_keeps.h"

#include <string.h>

#include "client/deploy/kept/attached.h"
#include "client/deploy/kept/filled.h"
#include "client/deploy/kept/narrowing.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "client/deploy/prepare/redeploy.h"
#include "proto/model/container/env_names.h"
#include "proto/model/ports/published.h"

#define COMPLETED FLY__V1__SERVICE_CONDITION__SERVICE_CONDITION_COMPLETED

void rollback_say(const struct deploy_target *t, const json_t *notes)
{
    for (size_t i = 0; i < json_array_size(notes); i++) {
        command_say(t->command, "%s", json_string_value(json_array_get(notes, i)));
    }
}

static bool has_live_content(const struct deploy_target *t, uint32_t number)
{
    for (size_t i = 0; t->current != NULL && i < t->releases.count; i++) {
        const struct deploy_release *one = &t->releases.list[i];
        if (one->number == number) {
            return memcmp(one->made_of, t->current->made_of, sizeof one->made_of) == 0;
        }
    }
    return false;
}

/* Whether a deploy followed the release `number`, and then only changes such as `secrets set`. The
 * event of any change but a deploy names its cause in parentheses. */
static bool undoes_deploy(const struct deploy_target *t, uint32_t number)
{
    const Fly__V1__App *app = t->view.app;
    const Fly__V1__AppEvent *next = NULL;
    bool reached = false;

    for (size_t i = 0; app != NULL && i < app->n_history && !reached; i++) {
        const Fly__V1__AppEvent *event = app->history[i];
        if (event->kind != FLY__V1__APP_EVENT_KIND__APP_EVENT_DEPLOYED) {
            continue;
        }
        if (event->release > number && !has_live_content(t, event->release)) {
            return false;
        }
        next = event->release > number ? event : next;
        reached = event->release <= number + 1;
    }
    return reached && next != NULL && strchr(next->text, '(') == NULL;
}

void rollback_keep_audience(struct deploy_target *t, struct deploy_process *p, uint32_t number,
                            json_t *notes)
{
    Fly__V1__Workload *w = &p->program->workload;
    const Fly__V1__Variable *record = variables_get(&p->program->variables, RECORD_VARIABLE);
    const struct narrowing n = {.app = t->name,
                                .live = t->live,
                                .process = p->name,
                                .is_main = p == &t->processes[0],
                                .is_open = t->previous != NULL && t->previous->workload.open,
                                .undoes_deploy = undoes_deploy(t, number),
                                .record = record != NULL ? record->value : NULL,
                                .notes = notes};
    const bool was_open = w->open;
    char port[PUBLISHED_TEXT_SIZE];

    if (!narrowing_apply(&n, w) || w->service != NULL) {
        return; /* a service's digest covers its workload */
    }
    deploy_release_mix(&t->of, "narrowed", strlen("narrowed"));
    deploy_release_mix(&t->of, w->unpublished ? "1" : "0", 1);
    if (was_open && !w->open) {
        deploy_release_mix(&t->of, "closed", strlen("closed"));
    }
    for (size_t i = 0; i < w->n_publish; i++) {
        published_format(w->publish[i], port);
        deploy_release_mix(&t->of, port, strlen(port));
    }
    if (record != NULL) {
        Fly__V1__Variable changed = *record;
        changed.value = narrowing_record(record->value, w);
        variables_replace(&p->program->variables, &changed);
    }
}

void rollback_keep_links(struct deploy_target *t)
{
    bool adds = false;

    for (size_t i = 0; i < t->process_count; i++) {
        adds = attached_add_links(&t->processes[i].program->workload, &t->previous->workload,
                                  deploy_allocate(sizeof(struct vm_links))) ||
               adds;
    }
    if (adds) {
        command_say(t->command, "keeping the links that release %u did not have", t->of.number);
        deploy_release_mix(&t->of, "links", strlen("links"));
    }
}

/* --- variables --- */

static void replace_persistent(struct variables *earlier, json_t *current, bool restores_env)
{
    json_t *wanted = persistent_hold(json_copy(current));
    const char *name = NULL;
    const json_t *variable = NULL;

    if (!restores_env) {
        persistent_clear(earlier);
    }
    for (size_t i = earlier->count; i > 0; i--) {
        if (earlier->list[i - 1]->secret) {
            (void)variables_drop(earlier, earlier->list[i - 1]->name);
        }
    }
    json_object_foreach(current, name, variable)
    {
        if (restores_env && !json_is_true(json_array_get(variable, 1))) {
            (void)json_object_del(wanted, name);
        }
    }
    persistent_from_json(earlier, wanted);
}

/* The processes of an app usually share their variables, so each note appears once. */
static void note_names(json_t *notes, const char *what, json_t *names, const char *advice)
{
    json_t *note = persistent_hold(json_sprintf("keeping the later changes of these %s: %s%s", what,
                                                service_secrets_list(names), advice));

    for (size_t i = 0; i < json_array_size(notes); i++) {
        if (json_equal(note, json_array_get(notes, i))) {
            return;
        }
    }
    if (json_object_size(names) > 0) {
        (void)json_array_append(notes, note);
    }
}

/* Names what was set, changed or removed. Both objects have the form of persistent_to_json. */
static void note_newer(json_t *before, json_t *after, json_t *notes)
{
    json_t *all = persistent_hold(json_copy(before));
    json_t *variables = persistent_hold(json_object());
    json_t *secrets = persistent_hold(json_object());
    const char *name = NULL;
    const json_t *pair = NULL;

    (void)json_object_update(all, after);
    json_object_foreach(all, name, pair)
    {
        if (!persistent_is_internal(name) &&
            !json_equal(json_object_get(before, name), json_object_get(after, name))) {
            (void)json_object_set_new(json_is_true(json_array_get(pair, 1)) ? secrets : variables,
                                      name, json_true());
        }
    }
    note_names(notes, "variables", variables,
               "; `flyrpc env` changes them, and --restore-env rolls them back too");
    note_names(notes, "secrets", secrets, "");
}

/* `current` has the form of persistent_to_json. */
static void keep_variables(struct program *earlier, json_t *current, bool restores_env,
                           json_t *notes)
{
    const json_t *old = filled_secrets(&earlier->variables);
    const char *name = NULL;
    const json_t *kind = NULL;

    filled_clear(earlier);
    json_t *before = persistent_to_json(&earlier->variables);
    replace_persistent(&earlier->variables, current, restores_env);
    note_newer(before, persistent_to_json(&earlier->variables), notes);
    (void)filled_apply(earlier);
    const json_t *now = filled_secrets(&earlier->variables);
    json_t *files = json_object_get(filled_read(&earlier->variables), "files");
    json_object_foreach(files, name, kind)
    {
        const json_t *value = json_object_get(now, name);
        if (value != json_object_get(old, name) && !json_equal(value, json_object_get(old, name)) &&
            earlier->workload.service != NULL) {
            (void)json_array_append_new(
                notes, json_sprintf("warning: a file that %s mounts has the earlier value of the "
                                    "secret %s until the next deploy",
                                    earlier->workload.service->process, name));
        }
    }
}

/* Names the places that a secret fills in the live service, and no longer in the earlier one. */
static void check_filled(const struct program *earlier, const struct program *now, json_t *notes)
{
    const json_t *record = filled_read(&now->variables);
    json_t *lost = persistent_hold(json_object());
    const char *name = NULL;
    const json_t *value = NULL;

    json_object_foreach(json_object_get(record, "filled"), name, value)
    {
        const Fly__V1__Variable *variable = variables_get(&earlier->variables, name);
        if (variable != NULL && !variable->secret) {
            (void)json_object_set_new(lost, name, json_true());
        }
    }
    if (json_object_get(record, "secret_command") != NULL &&
        json_object_get(filled_read(&earlier->variables), "secret_command") == NULL) {
        (void)json_object_set_new(lost, "the command", json_true());
    }
    if (json_object_size(lost) > 0) {
        (void)json_array_append_new(
            notes, json_sprintf("warning: in the earlier version of %s, no secret fills %s",
                                now->workload.service->process, service_secrets_list(lost)));
    }
}

static void copy_variable(struct variables *to, const struct variables *from, const char *name)
{
    const Fly__V1__Variable *variable = variables_get(from, name);

    (void)variables_drop(to, name);
    if (variable != NULL) {
        variables_replace(to, variable);
    }
}

/* A service's place in the project: its dependencies, and the whole release's links and records. */
static void take_place(struct program *program, const struct program *of)
{
    Fly__V1__Service *service = deploy_allocate(sizeof *service);

    *service = *program->workload.service;
    service->depends_on = of->workload.service->depends_on;
    service->n_depends_on = of->workload.service->n_depends_on;
    program->workload.service = service;
    program->workload.links = of->workload.links;
    program->workload.n_links = of->workload.n_links;
    copy_variable(&program->variables, &of->variables, RECORD_VARIABLE);
    copy_variable(&program->variables, &of->variables, ENV_SECRETS_RECORD);
    copy_variable(&program->variables, &of->variables, ENV_SOURCE_RECORD);
}

void rollback_keep_in_service(struct program *earlier, const struct program *now, bool restores_env,
                              json_t *notes)
{
    keep_variables(earlier, filled_persistent(&now->variables), restores_env, notes);
    check_filled(earlier, now, notes);
    take_place(earlier, now);
}

/* --- services that run to completion --- */

/* Whether a service of the wanted release waits for this one to complete. With `excuse`, such
 * services also start after it has failed. */
static bool is_awaited(const struct deploy_target *t, const char *name, bool excuse)
{
    bool awaited = false;

    for (size_t i = 0; i < t->process_count; i++) {
        const Fly__V1__Service *service = t->processes[i].program->workload.service;
        for (size_t k = 0; service != NULL && k < service->n_depends_on; k++) {
            Fly__V1__ServiceDependency *on = service->depends_on[k];
            if (strcmp(on->process, name) == 0) {
                awaited = awaited || on->condition == COMPLETED;
                on->optional = on->optional || excuse;
            }
        }
    }
    return awaited;
}

/* NULL: the live release has no such service. */
static struct program *find_live(const struct deploy_target *t, const struct secrets_process *live,
                                 const char *name)
{
    const bool project = t->current != NULL && app_service_is_project(t->live);

    for (size_t i = 0; project && i < t->live->n_processes; i++) {
        if (strcmp(live[i].name, name) == 0 && live[i].program->workload.service != NULL) {
            return live[i].program;
        }
    }
    return NULL;
}

/* A service that has exited only in the live release may be the reason for the rollback. */
static bool is_job(const struct deploy_target *t, const char *name, const struct program *now,
                   uint32_t number)
{
    const json_int_t ends =
        json_integer_value(json_object_get(filled_read(&now->variables), "ends"));

    return deploy_target_live(t, name)->completed &&
           (is_awaited(t, name, false) || (ends > 0 && ends <= number));
}

static bool is_unchanged(const struct deploy_target *t, const struct deploy_process *p)
{
    const Fly__V1__Release *stored = p->program->workload.release;

    return stored != NULL && strcmp(stored->digest, deploy_target_live(t, p->name)->digest) == 0;
}

static void keep_job(struct deploy_target *t, struct deploy_process *p, struct program *now,
                     uint32_t number)
{
    if (now == NULL && is_awaited(t, p->name, false)) {
        (void)is_awaited(t, p->name, true);
        command_say(t->command,
                    "the one-shot service %s returns; the rollback continues if it fails", p->name);
    } else if (now != NULL && !is_unchanged(t, p) && is_job(t, p->name, now, number)) {
        struct program *kept = deploy_allocate(sizeof *kept);
        program_init(kept);
        kept->workload = now->workload;
        kept->arch = now->arch;
        kept->given = true;
        variables_copy(&kept->variables, &now->variables);
        take_place(kept, p->program);
        p->program = p->files = kept;
        p->rests = !t->view.app->stopped;
        t->record_changes = true; /* the next rollback must not choose this release again */
        command_say(t->command,
                    "the one-shot service %s keeps its current version, because the data stays as "
                    "it is; `flyrpc rollback %s/%s %u` runs the earlier one",
                    p->name, t->name, p->name, number);
    }
}

/* --- a whole release --- */

int rollback_keep_in_release(struct deploy_target *t, uint32_t number, bool restores_env,
                             bool keeps_jobs)
{
    static struct secrets_process live[DEPLOY_PROCESSES_MAX];
    struct secrets_process wanted[DEPLOY_PROCESSES_MAX];
    struct service_secrets secrets;
    const struct secrets_change change = {.app = t->name,
                                          .processes = wanted,
                                          .count = t->process_count,
                                          .rolls_back = t->current != NULL,
                                          .notes = persistent_hold(json_array())};
    const int code = deploy_target_read_secrets(t, &secrets, live);

    if (code != EXIT_DONE || t->process_count == 0) {
        return code;
    }
    for (size_t i = 0; i < t->process_count; i++) {
        struct deploy_process *p = &t->processes[i];
        if (keeps_jobs && p->program->workload.service != NULL) {
            keep_job(t, p, find_live(t, live, p->name), number);
        }
        wanted[i] = (struct secrets_process){.name = p->name, .program = p->program};
    }
    service_secrets_assign(&secrets, &change);
    for (size_t i = 0; i < t->process_count; i++) {
        struct program *program = wanted[i].program;
        const struct program *now = find_live(t, live, wanted[i].name);
        keep_variables(program,
                       program->workload.service == NULL
                           ? filled_persistent(&t->previous->variables)
                           : wanted[i].variables,
                       restores_env, change.notes);
        if (now != NULL && program->workload.service != NULL) {
            check_filled(program, now, change.notes);
        }
    }
    t->record_changes = service_secrets_write(&secrets, wanted, t->process_count) ||
                        t->record_changes || redeploy_files_differ(t);
    rollback_say(t, change.notes);
    return EXIT_DONE;
}

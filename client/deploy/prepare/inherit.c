#include "client/deploy/prepare/inherit.h"

#include <stdio.h>
#include <string.h>

#include "client/apps/app_directory.h"
#include "client/deploy/kept/attached.h"
#include "client/deploy/kept/filled.h"
#include "client/deploy/kept/isolation.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/publishing.h"
#include "client/deploy/kept/record.h"
#include "client/deploy/prepare/release_files.h"
#include "client/deploy/rollout/first_limits.h"
#include "client/lib/advice.h"
#include "client/source/files/tool.h"
#include "client/worker/push.h"
#include "proto/base/check.h"

/* --- whose name it is --- */

/* What a release without a record reveals of its origin; "": it may be this source. */
static void infer_origin(const struct deploy_inherit *in, char out[static ORIGIN_SIZE])
{
    const struct deploy_plan *plan = in->plan;
    const struct deploy_release *current = in->target->current;
    const bool was_image = in->target->previous->workload.image != NULL;
    const bool is_image = plan->app.kind == APP_IMAGE || plan->app.kind == APP_BUILD;

    out[0] = '\0';
    if (current->address[0] != '\0') {
        origin_of_repository(current->address, out);
    } else if (was_image ? !is_image : plan->source.kind == DEPLOY_IMAGE) {
        (void)fly_copy_string(out, ORIGIN_SIZE, was_image ? "an image" : "a directory");
    } else if (plan->source.kind == DEPLOY_IMAGE && plan->source.origin[0] != '/') {
        origin_of_image(current->source, out);
    }
}

/* A deploy that fails later counts too: the user's next command is likely to be for its app. */
static void mark_directory(const struct deploy_inherit *in)
{
    const struct deploy_source *source = &in->plan->source;
    const Fly__V1__HelloReply *hello = in->target->command->session.hello;

    if (!in->only_plan && hello != NULL && in->target->view.app != NULL) {
        app_directory_mark(hello->cluster, in->target->view.app,
                           source->kind == DEPLOY_FOLDER && !source->is_copy ? source->path : NULL);
    }
}

/* The change names the revision that this check has seen, so no other push can come in between. */
static void check_push(struct deploy_target *t, json_t *notes)
{
    const char *live = t->live->source;
    const Fly__V1__AppFollow *follow = t->view.app->follow;
    const enum push_history history = push_compare(live);

    if (history != PUSH_CONTINUES && !push_is_forced()) {
        command_usage("non-fast-forward: the %s history does not contain the live commit (%s): %s, "
                      "or replace it with 'git push -o force' (--force does not reach the cluster)",
                      history == PUSH_DIVERGES ? "pushed" : "shallow", live,
                      history == PUSH_DIVERGES ? "merge that commit"
                                               : "run 'git fetch --unshallow'");
    }
    t->replaces_commit = history == PUSH_DIVERGES;
    if (t->replaces_commit) {
        (void)json_array_append_new(
            notes, json_sprintf("warning: the pushed history does not contain the live commit, "
                                "which this deploy replaces: %s",
                                live));
    }
    if (follow != NULL) {
        (void)json_array_append_new(
            notes, json_sprintf("%s follows the branch %s, whose next commit replaces this push",
                                t->name, follow->branch));
    }
}

/* A checkout whose history has the pushed commit is the same project. */
static bool continues_push(const struct deploy_inherit *in, const char *origin)
{
    const struct deploy_source *source = &in->plan->source;
    const char *live = in->target->live != NULL ? in->target->live->source : "";
    const size_t digits = strspn(live, "0123456789abcdef");
    char commit[WORKLOAD_SOURCE_MAX + 1];
    char base[WORKLOAD_SOURCE_MAX + 1];
    const char *const argv[] = {"git", "-C", source->path, "merge-base", commit, "HEAD", NULL};

    if (strcmp(origin, DEPLOY_PUSH_ORIGIN) != 0 || digits == 0 || source->kind != DEPLOY_FOLDER ||
        source->is_copy) {
        return false;
    }
    (void)snprintf(commit, sizeof commit, "%.*s", (int)digits, live);
    tool_ask_line(argv, base, sizeof base);
    return strncmp(base, commit, digits) == 0;
}

bool deploy_inherit_check_name(const struct deploy_inherit *in, const json_t *record, json_t *notes)
{
    const struct deploy_plan *plan = in->plan;
    const char *name = plan->input.name;
    const char *origin = json_string_value(json_object_get(record, "origin"));
    const char *repository = json_string_value(json_object_get(record, "repository"));
    char inferred[ORIGIN_SIZE] = "";
    char why[RPC_TEXT_SIZE];
    char text[2 * RPC_TEXT_SIZE + ORIGIN_SIZE];

    if (origin == NULL && in->target->current != NULL) {
        infer_origin(in, inferred);
    }
    origin = origin != NULL ? origin : inferred;
    const bool differs = origin[0] != '\0' && strcmp(origin, plan->source.origin) != 0 &&
                         (repository == NULL || strcmp(repository, plan->source.repository) != 0);
    if (deploy_target_name_taken(in->target, why)) {
        (void)snprintf(text, sizeof text, "%s: choose another %s", why,
                       ADVISE_ACTION(ADVICE_CHOOSE_NAME));
    } else if (!plan->named && app_is_pending(in->target->view.app) &&
               strcmp(in->target->owner, deploy_claims(in->target->command).subject) != 0) {
        /* No origin shows that this source is meant for that app, whose owner could read it. */
        (void)snprintf(text, sizeof text,
                       "the app %s belongs to %s: choose another %s, or deploy that app with %s",
                       name, in->target->owner, ADVISE_ACTION(ADVICE_CHOOSE_NAME),
                       ADVISE_SETTING("name", name));
    } else if (differs && !plan->named && !continues_push(in, origin)) {
        (void)snprintf(
            text, sizeof text,
            "the app %s was deployed from %s: choose another %s, or replace that app with %s", name,
            origin, ADVISE_ACTION(ADVICE_CHOOSE_NAME), ADVISE_SETTING("name", name));
    } else {
        if (differs) {
            (void)json_array_append_new(notes,
                                        json_sprintf("%s was last deployed from %s", name, origin));
        }
        if (in->target->live != NULL && push_commit() != NULL) {
            check_push(in->target, notes);
        }
        mark_directory(in);
        return true;
    }
    if (!in->only_plan) {
        command_usage("%s", text);
    }
    (void)json_array_append_new(notes, json_string(text));
    return false;
}

/* --- options --- */

static bool is_decided(const struct deploy_inherit *in, const char *option)
{
    return json_object_get(in->plan->options, option) != NULL ||
           json_object_get(in->unset, option) != NULL;
}

static void remove_decided(const struct deploy_inherit *in, json_t *earlier)
{
    const struct record_change change = {in->plan->options, in->unset, in->plan->app.health};

    record_remove_decided(&change, earlier);
}

/* A setting that the new files do not explain was an option, unless the old files explain it. */
static json_t *infer_options(const struct deploy_inherit *in, json_t *notes)
{
    static struct app old;
    const Fly__V1__Workload *previous = &in->target->previous->workload;
    json_t *options = record_infer(previous, &in->plan->app);
    char path[SCRATCH_PATH_SIZE];
    struct fly_error ignored = {0};

    remove_decided(in, options);
    if (json_object_get(options, "command") == NULL && json_object_get(options, "port") == NULL &&
        json_object_get(options, "health") == NULL) {
        return options;
    }
    if (in->only_plan || !deploy_files_fetch(in->target, path)) {
        (void)json_array_append_new(
            notes,
            json_sprintf("the previous release does not record which settings were options, so "
                         "those that differ from the files are kept; %s follows the files",
                         ADVISE_SETTING("unset", "NAME")));
        return options;
    }
    app_init(&old);
    (void)app_find(&old, path, &ignored);
    json_decref(options);
    options = record_infer(previous, &old);
    app_fini(&old);
    scratch_remove(path);
    return options;
}

static void keep_options(struct deploy_inherit *in, const json_t *record, json_t *notes)
{
    struct deploy_plan *plan = in->plan;

    json_t *earlier =
        record == NULL ? infer_options(in, notes) : json_incref(json_object_get(record, "options"));
    if (json_object_get(in->unset, "private") != NULL) {
        (void)json_object_del(earlier, "private");
    }
    publishing_inherit(plan->options, earlier, json_object_get(in->unset, "publish") != NULL,
                       plan->kept);
    remove_decided(in, earlier);
    record_describe(earlier, plan->kept);
    (void)json_object_update(plan->options, earlier); /* which now owns the values */
    record_apply(earlier, &plan->input, in->target->command);
    if (json_object_get(earlier, "command") != NULL ||
        json_object_get(earlier, "document-root") != NULL) {
        deploy_plan_detect(plan);
    }
    json_decref(earlier);
}

/* first_limits_check refuses a retry whose options or files ask for the opposite. */
static void keep_private(const struct deploy_inherit *in)
{
    struct deploy_plan *plan = in->plan;

    if (!first_limits_are_private(in->target) || is_decided(in, "private") ||
        is_decided(in, "publish") || json_object_get(plan->app.scalars, "private") != NULL) {
        return;
    }
    json_t *earlier = json_object();
    record_set(earlier, "private", NULL);
    (void)json_array_append_new(plan->kept, json_string("--private of the failed deploy"));
    (void)json_object_update(plan->options, earlier);
    record_apply(earlier, &plan->input, in->target->command);
    json_decref(earlier);
}

/* A primary_region gives "SIN,any", and follows the files. */
void deploy_inherit_region(const struct deploy_inherit *in)
{
    struct deploy_plan *plan = in->plan;
    const char *before = in->target->of.region;
    const char *comma = strchr(before, ',');
    const bool from_file = app_scalar_text(&plan->app, "region")[0] != '\0' && comma != NULL &&
                           region_is_any(comma + 1);

    if (plan->input.region[0] == '\0' && before[0] != '\0' && !region_is_any(before) &&
        !from_file) {
        (void)fly_copy_string(plan->input.region, sizeof plan->input.region, before);
        (void)json_array_append_new(plan->kept, json_sprintf("--region %s", before));
    }
}

void deploy_inherit_settings(struct deploy_inherit *in)
{
    static const Fly__V1__Workload none = FLY__V1__WORKLOAD__INIT;
    struct deploy_plan *plan = in->plan;
    struct deploy_target *r = in->target;

    json_decref(in->notes);
    json_decref(in->record);
    in->notes = json_array();
    const struct attached attached = {.app = plan->input.name,
                                      .unmount = in->unmount,
                                      .unlink = in->unlink,
                                      .flag_volumes = plan->input.program.volumes.count,
                                      .kept = plan->kept,
                                      .notes = in->notes};
    in->record = record_read(&r->previous->variables);
    if (!deploy_inherit_check_name(in, in->record, in->notes)) {
        r->current = NULL; /* the plan is that of a new app */
        r->live = NULL;
    }
    if (r->current != NULL) {
        keep_options(in, in->record, in->notes);
        deploy_inherit_region(in);
    }
    keep_private(in);
    plan->of_copy = r->current != NULL && isolation_originals(in->record, in->unset) != NULL;
    if (plan->of_copy) {
        isolation_close_files(&plan->app, &r->previous->workload);
    }
    deploy_plan_mount(plan);
    attached_keep(&attached, &plan->input.program,
                  deploy_target_inherits(r) ? &r->previous->workload : &none);
    FLY_CHECK(json_array_extend(plan->app.notes, in->notes) == 0);
}

static bool begins_with(const Fly__V1__Workload *w, char *const *words, size_t count)
{
    size_t same = 0;

    while (same < count && same < w->n_command && strcmp(w->command[same], words[same]) == 0) {
        same++;
    }
    return same == count;
}

/* Hosts do not store the CMD of an image, so a different command is taken for an option. */
void deploy_inherit_image_command(struct deploy_inherit *in)
{
    struct deploy_plan *plan = in->plan;
    const Fly__V1__Workload *previous = &in->target->previous->workload;
    Fly__V1__Workload *w = &plan->input.program.workload;
    const size_t entry = plan->input.program.image.entrypoint.count;

    if (in->record != NULL || previous->image == NULL || w->image == NULL ||
        is_decided(in, "command") || is_decided(in, "entrypoint") ||
        (previous->n_command == w->n_command && begins_with(previous, w->command, w->n_command))) {
        return;
    }
    if (previous->n_command <= entry || previous->n_command > WORKLOAD_WORDS_MAX ||
        !begins_with(previous, w->command, entry)) {
        command_usage("the previous release ran another entry point, and does not record whether "
                      "it had a command: give %s, or use the image's with %s",
                      ADVISE_SETTING("command", NULL), ADVISE_SETTING("unset", "command"));
    }
    json_t *earlier = json_object();
    record_set_command(earlier, previous->command + entry, previous->n_command - entry);
    record_describe(earlier, plan->kept);
    FLY_CHECK(json_object_update(plan->options, earlier) == 0);
    json_decref(earlier);
    w->n_command = previous->n_command;
    memcpy(w->command, previous->command, w->n_command * sizeof w->command[0]);
    command_say(in->target->command,
                "the previous release did not run this image's command; %s changes to it",
                ADVISE_SETTING("unset", "command"));
}

/* --- environment variables --- */

/* The variables of the app's files that `flyrpc env set` overrides. */
static void note_overridden(const struct deploy_inherit *in)
{
    struct deploy_target *t = in->target;
    const struct variables *before = &t->previous->variables;
    char text[RPC_TEXT_SIZE];
    const char *name = NULL;
    const json_t *value = NULL;

    json_object_foreach(deploy_target_inherits(t) ? in->plan->app.env : NULL, name, value)
    {
        const Fly__V1__Variable *set = variables_get(before, name);
        if (set != NULL && !set->secret && persistent_has(before, name) &&
            strcmp(set->value, json_string_value(value)) != 0) {
            (void)snprintf(text, sizeof text,
                           "the value of %s from `flyrpc env set` takes precedence over the one in "
                           "the app's files",
                           name);
            command_say(t->command, "%s", text);
            deploy_target_ignore(t, "variable", name, text);
        }
    }
}

int deploy_inherit_secrets(struct deploy_inherit *in)
{
    static struct secrets_process live[DEPLOY_PROCESSES_MAX];
    struct deploy_target *t = in->target;
    const struct variables *given = &in->plan->input.program.variables;
    const struct secrets_change change = {.app = t->name, .notes = persistent_hold(json_array())};
    const int code = deploy_target_read_secrets(t, &in->secrets, live);
    const char *name = NULL;
    const json_t *value = NULL;

    if (code != EXIT_DONE) {
        return code;
    }
    service_secrets_assign(&in->secrets, &change);
    filled_clear(t->previous);
    for (size_t i = 0; i < given->count; i++) {
        if (given->list[i]->secret) {
            (void)service_secrets_share(&in->secrets, given->list[i]->name);
        }
    }
    json_t *secrets = deploy_target_inherits(t) ? filled_secrets(&t->previous->variables) : NULL;
    json_object_foreach(secrets, name, value)
    {
        const bool is_given = variables_is_given(given, name);
        const char *in_file = json_string_value(json_object_get(in->plan->app.env, name));
        const bool is_variable = is_given && !variables_get(given, name)->secret;
        if (is_variable || (in_file != NULL && strcmp(in_file, json_string_value(value)) != 0)) {
            char text[RPC_TEXT_SIZE];
            (void)snprintf(text, sizeof text,
                           "the secret %s takes precedence over its value %s%.100s%s", name,
                           is_variable ? "among this deploy's variables; " : "in the app's files",
                           is_variable ? ADVISE_ACTION(ADVICE_CHANGE_SECRET) : "",
                           is_variable ? " changes or removes it" : "");
            command_say(t->command, "%s", text);
            deploy_target_ignore(t, "variable", name, text);
        }
    }
    note_overridden(in);
    for (size_t i = 0; i < json_array_size(change.notes); i++) {
        command_say(t->command, "%s", json_string_value(json_array_get(change.notes, i)));
    }
    return EXIT_DONE;
}

/* Gives every process the variables of --env as `flyrpc env set` would. */
static void make_persistent(struct deploy_target *t, json_t *given)
{
    for (size_t i = 0; i < t->process_count; i++) {
        if (t->processes[i].program != NULL) {
            persistent_from_json(&t->processes[i].program->variables, given);
        }
    }
}

static json_t *find_given(const struct variables *v)
{
    json_t *given = persistent_hold(json_object());

    for (size_t i = 0; i < v->count; i++) {
        const Fly__V1__Variable *one = v->list[i];
        if (!one->secret && !persistent_is_internal(one->name) &&
            variables_is_given(v, one->name)) {
            (void)json_object_set_new(given, one->name, json_pack("[s,b]", one->value, false));
        }
    }
    return given;
}

void deploy_inherit_variables(struct deploy_inherit *in)
{
    struct deploy_plan *plan = in->plan;
    struct deploy_target *r = in->target;
    struct variables *now = &plan->input.program.variables;
    const struct variables *before = &r->previous->variables;

    for (size_t i = 0; i < now->count; i++) {
        const Fly__V1__Variable *old = variables_get(before, now->list[i]->name);
        if (now->list[i]->secret &&
            (old == NULL || !old->secret || strcmp(old->value, now->list[i]->value) != 0)) {
            r->secrets_change = true;
        }
    }
    for (size_t i = 0; deploy_target_inherits(r) && i < r->process_count; i++) {
        if (r->processes[i].program != NULL) {
            persistent_keep(&r->processes[i].program->variables, before);
        }
    }
    make_persistent(r, in->keeps_env ? find_given(now) : NULL);
    const struct secrets_process first = {.name = "", .program = &plan->input.program};
    (void)service_secrets_write(&in->secrets, &first, 1);
}

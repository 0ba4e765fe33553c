#include "client/deploy/compose/compose_translator.h"

#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/say.h"
#include "client/deploy/compose/cluster.h"
#include "client/deploy/compose/images.h"
#include "client/deploy/compose/local_path.h"
#include "client/deploy/compose/plan.h"
#include "client/deploy/compose/project.h"
#include "client/deploy/compose/release.h"
#include "client/deploy/compose/secrets.h"
#include "client/deploy/compose/service_settings.h"
#include "client/deploy/compose/sources.h"
#include "client/deploy/compose/summary.h"
#include "client/deploy/compose/translate.h"
#include "client/deploy/compose/values.h"
#include "client/deploy/kept/isolation.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "client/deploy/prepare/from_file.h"
#include "client/deploy/prepare/left_out.h"
#include "client/deploy/prepare/redeploy.h"
#include "client/deploy/prepare/take_settings.h"
#include "client/deploy/prepare/whole_app.h"
#include "client/deploy/rollout/front_page.h"
#include "client/lib/advice.h"
#include "client/source/files/secret_files.h"
#include "proto/base/check.h"
#include "proto/model/cause.h"

struct job {
    struct deploy *d;
    struct stack stack;
    json_t *selection;
    json_t *record; /* of the previous release; NULL: there is none */
    bool looked_up; /* the cluster has answered */
    bool has_translated;
    /* Of reading the project for its name. */
    const char *given_name;
    const char *own_name;
    enum fly_status status;
    struct fly_error error;
};

static struct job the_job;

static json_t *recorded(const struct job *job, const char *option)
{
    return json_object_get(json_object_get(job->record, "options"), option);
}

/* --- the name and the files --- */

static void set_name(struct deploy *d, const char *own)
{
    struct launch_input *input = &d->plan.input;
    const char *name = own[0] != '\0' ? own : d->plan.source.name;

    if (input->name != NULL) {
        d->plan.named = d->plan.named || request_has(d->request, "name");
        return;
    }
    if (name[0] == '\0' && !d->inherit.only_plan) {
        command_usage_because(
            CAUSE(NEEDS_NAME),
            "the app needs a name: give one in the request, or with the key name");
    }
    d->plan.named = own[0] != '\0' && strcmp(own, d->plan.source.name) != 0;
    (void)fly_copy_string(input->name_text, sizeof input->name_text,
                          name[0] != '\0' ? name : "app");
    input->name = input->name_text;
}

/* Whether flylight.toml gave this part of a selection. */
static bool is_from_file(const json_t *selection, const char *option)
{
    return json_object_get(json_object_get(selection, RECORD_FROM_FILE), option) != NULL;
}

static void mark_from_file(json_t *selection, const char *option)
{
    (void)json_object_update_recursive(
        selection, persistent_hold(json_pack("{s:{s:b}}", RECORD_FROM_FILE, option, true)));
}

static void unmark_from_file(json_t *selection, const char *option)
{
    json_t *marks = json_object_get(selection, RECORD_FROM_FILE);

    (void)json_object_del(marks, option);
    if (json_object_size(marks) == 0) {
        (void)json_object_del(selection, RECORD_FROM_FILE);
    }
}

static void select_from_file(json_t *selection, const char *option, json_t *values)
{
    if (json_array_size(values) > 0 && json_object_get(selection, option) == NULL) {
        (void)json_object_set(selection, option, values);
        mark_from_file(selection, option);
    }
}

/* An option overrides flylight.toml, and is kept. The file's values follow the file, unless a
 * redeploy lacks it. True: the selection has changed. */
static bool keep_selection(struct job *job)
{
    static const char *const options[] = {"file", "env-file", "profile"};
    bool changed = false;

    for (size_t k = 0; k < FLY_ARRAY_COUNT(options); k++) {
        json_t *earlier = json_object_get(recorded(job, RECORD_COMPOSE), options[k]);
        const bool was_from_file = is_from_file(recorded(job, RECORD_COMPOSE), options[k]);
        if (earlier == NULL || json_object_get(job->d->compose, options[k]) != NULL ||
            json_object_get(job->d->inherit.unset, options[k]) != NULL ||
            (was_from_file && job->d->redeploy.record == NULL) ||
            (json_equal(earlier, json_object_get(job->selection, options[k])) &&
             was_from_file == is_from_file(job->selection, options[k]))) {
            continue;
        }
        (void)json_object_set(job->selection, options[k], earlier);
        (was_from_file ? mark_from_file : unmark_from_file)(job->selection, options[k]);
        for (size_t i = 0; !was_from_file && i < json_array_size(earlier); i++) {
            (void)json_array_append_new(
                job->d->plan.kept,
                json_sprintf("--%s %s", options[k], value_text(json_array_get(earlier, i))));
        }
        changed = true;
    }
    return changed;
}

/* False: the name is not this project's, so a plan is that of a new app. */
static bool check_name(struct job *job)
{
    struct deploy *d = job->d;
    json_t *notes = json_array();

    json_decref(job->record);
    job->record = record_read(&d->target.previous->variables);
    const bool own = deploy_inherit_check_name(&d->inherit, job->record, notes);
    for (size_t i = 0; i < json_array_size(notes) && !job->looked_up; i++) {
        command_note(d->command, "%s", value_text(json_array_get(notes, i)));
    }
    json_decref(notes);
    job->stack.originals = own ? isolation_originals(job->record, d->inherit.unset) : NULL;
    job->stack.kept_options =
        own ? json_object_get(recorded(job, RECORD_COMPOSE), RECORD_SERVICES) : NULL;
    return own;
}

/* The app's secrets may fill variables that the project requires, and are not known before the
 * app's name is. */
static enum fly_status read_for_name(struct job *job, struct fly_error *error)
{
    const char *name = job->d->plan.input.name;
    struct fly_error ignored = {0};

    if (project_read(&job->stack, job->d, job->selection, name, error) == FLY_OK) {
        return FLY_OK;
    }
    job->stack.any_secret = true;
    return project_read(&job->stack, job->d, job->selection, name, &ignored);
}

/* The name may come from the project, and the project's files from the app of that name. */
void compose_name_app(struct deploy *d)
{
    struct job *job = &the_job;

    if (d->plan.source.kind != DEPLOY_FOLDER) {
        command_usage("--file needs a directory or a git repository, not an image");
    }
    (void)json_object_clear(d->plan.app.scalars); /* a program's files do not count */
    compose_free(&job->stack.project);            /* the choice of a kind may have read it before */
    job->stack.any_secret = false;
    job->stack.unsupported = persistent_hold(json_array());
    job->looked_up = false;
    job->d = d;
    job->selection = persistent_hold(project_select(d));
    select_from_file(job->selection, "file", d->choices.compose_files);
    select_from_file(job->selection, "profile", d->choices.profiles);
    job->given_name = d->plan.input.name;
    job->status = read_for_name(job, &job->error);
    job->own_name = job->status == FLY_OK ? project_app_name(&job->stack) : "";
    if (job->status != FLY_OK && job->given_name == NULL && d->plan.source.name[0] == '\0') {
        command_usage("%s", job->error.text);
    }
    set_name(d, job->own_name);
    job->stack.app = d->plan.input.name;
    deploy_target_init(&d->target, d->command, job->stack.app);
    deploy_look_up(d);
    job->looked_up = d->found && check_name(job);
    if (!job->looked_up) {
        json_decref(job->record);
        job->record = NULL;
        d->target.live = NULL;
        d->target.current = NULL;
    }
}

bool compose_yields_to_command(const struct deploy *d)
{
    return recorded(&the_job, "command") != NULL && json_object_get(d->compose, "file") == NULL &&
           json_object_get(d->inherit.unset, "command") == NULL;
}

const json_t *compose_named_project(struct fly_error *error)
{
    *error = the_job.error;
    return the_job.status == FLY_OK ? the_job.stack.project.config : NULL;
}

/* Reads the project again, if the app's name, files or secrets change it. */
static int read_project(struct job *job)
{
    struct deploy *d = job->d;
    int code = redeploy_check_version(d);

    code = code == EXIT_DONE ? secrets_read(&job->stack, d) : code;
    if (code != EXIT_DONE) {
        return code;
    }
    const bool uses_app_name =
        keep_selection(job) || (job->status == FLY_OK && job->own_name[0] == '\0');
    /* In a copy, COMPOSE_PROJECT_NAME keeps its value. */
    const char *original = json_string_value(json_array_get(job->stack.originals, 0));
    const char *name = original != NULL ? original
                       : uses_app_name  ? job->stack.app
                                        : job->given_name;
    if (name != job->given_name || uses_app_name || job->stack.any_secret ||
        json_object_size(job->stack.secret_names) > 0) {
        if (job->status == FLY_OK) {
            compose_free(&job->stack.project);
        }
        job->stack.any_secret = false;
        job->status = project_read(&job->stack, d, job->selection, name, &job->error);
    }
    if (job->status != FLY_OK) {
        command_usage("%s", job->error.text);
    }
    return EXIT_DONE;
}

/* --- the settings of the app --- */

/* The options of the whole app that an earlier deploy of the project has recorded. */
static void keep_app_options(struct job *job)
{
    struct deploy *d = job->d;
    json_t *kept = persistent_hold(json_object());

    for (size_t i = 0; i < app_setting_count && recorded(job, RECORD_COMPOSE) != NULL; i++) {
        const struct app_setting *setting = &app_settings[i];
        if (setting->scope == SETTING_OF_APP && setting->kept == SETTING_KEPT_AS_OPTION) {
            (void)json_object_set(kept, setting->name, recorded(job, setting->name));
        }
    }
    record_remove_decided(&job->stack.request, kept);
    record_describe(kept, d->plan.kept);
    (void)json_object_update(d->plan.options, kept);
    record_apply(kept, &d->plan.input, d->command);
}

static void note_overridden(const struct job *job, const char *option, const char *key,
                            const json_t *stated)
{
    const json_t *used = json_object_get(job->selection, option);

    if (stated != NULL && used != NULL && !json_equal(stated, used)) {
        (void)json_array_append_new(
            job->stack.project.warnings,
            json_sprintf(CHOICES_FILE
                         ": %s is ignored: an option overrides it; to follow the file, use %s",
                         key, ADVISE_SETTING("unset", option)));
    }
}

static void note_unused_choices(const struct job *job)
{
    const struct app_choices *choices = &job->d->choices;
    struct fly_error error = {0};

    if (job->d->redeploy.version == NULL && json_array_size(choices->other_keys) > 0 &&
        app_choices_check_others(job->d->plan.source.path,
                                 "a Compose service is private if it has no ports",
                                 &error) != FLY_OK) {
        command_usage("%s", error.text);
    }
    note_overridden(job, "file", "compose_files", choices->compose_files);
    note_overridden(job, "profile", "profiles", choices->profiles);
    for (size_t i = 0; i < json_array_size(choices->other_keys); i++) {
        (void)json_array_append_new(
            job->stack.project.warnings,
            json_sprintf("%s is ignored: a Compose project has its settings in its own files",
                         value_text(json_array_get(choices->other_keys, i))));
    }
}

static void take_extension(struct job *job)
{
    const struct stack *stack = &job->stack;
    json_t *places = persistent_hold(json_object());

    deploy_take_file_settings(job->d, stack_settings_of_app(stack, places), places,
                              stack->project.warnings);
    job->d->wishes = stack_settings_wishes(stack);
}

static void choose_region(struct deploy *d)
{
    struct launch_input *input = &d->plan.input;
    struct deploy_release *of = &d->target.of;

    if (d->target.live != NULL) {
        deploy_inherit_region(&d->inherit);
    }
    if (input->region[0] == '\0') {
        command_region_list(stack_format("any"), input->region);
    }
    (void)fly_copy_string(of->region, sizeof of->region, input->region);
}

/* --- planning and deploying --- */

static int make_plan(struct deploy *d, struct plan_report *report)
{
    struct job *job = &the_job;
    const bool json = d->command->json;

    choose_region(d);
    d->command->json = false; /* a failed look is not the result */
    if (job->looked_up && cluster_describe(&job->stack, &d->target) == EXIT_DONE) {
        stack_translate(&job->stack);
        (void)release_keep_sizes(&job->stack, &d->target, recorded(job, RECORD_COMPOSE));
    }
    for (size_t i = 0; i < job->stack.count; i++) {
        sources_check(&job->stack.services[i], d->target.live);
    }
    release_keep_links(&job->stack, d, d->plan.kept);
    stack_settings_describe_kept(&job->stack, d->plan.kept);
    secrets_choose(&job->stack, d);
    json_t *summary = job->looked_up ? stack_summarise(&job->stack, d) : deploy_summary_unknown();
    secrets_mask(&job->stack);
    d->command->json = json;
    images_plan(&job->stack, d);
    *report = stack_plan_report(&job->stack, d->plan.kept, summary);
    return EXIT_DONE;
}

static void say_all(const struct command *command, const char *prefix, const json_t *sentences)
{
    for (size_t i = 0; i < json_array_size(sentences); i++) {
        command_say(command, "%s%s", prefix, value_text(json_array_get(sentences, i)));
    }
}

static void refuse_findings(const struct job *job, const json_t *findings)
{
    const size_t count = json_array_size(findings);

    if (count == 1) {
        command_usage("%s", value_text(json_array_get(findings, 0)));
    }
    if (count > 1) {
        say_all(job->d->command, "", findings);
        command_usage("%zu problems prevent the deploy; the first is %s", count,
                      value_text(json_array_get(findings, 0)));
    }
}

/* The project's commands were split into words for the secrets that were known then. */
static int read_secrets_again(struct job *job)
{
    const json_t *known = job->stack.secret_names;
    const int code = secrets_read(&job->stack, job->d);
    const char *name = NULL;
    const json_t *value = NULL;

    json_object_foreach(job->stack.secret_names, name, value)
    {
        if (code == EXIT_DONE && json_object_get(known, name) == NULL &&
            json_object_get(job->stack.project.split, name) != NULL) {
            return deploy_refuse(job->d->command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_NONE,
                                 "the secret %.64s was not known at first: try again", name);
        }
    }
    return code;
}

/* Translates the project for the app as it was just read. */
static int translate_for_app(struct job *job)
{
    struct deploy_target *t = &job->d->target;
    int code = redeploy_check_version(job->d);

    if (code == EXIT_DONE && check_name(job)) {
        code = cluster_describe(&job->stack, t);
    }
    code = code == EXIT_DONE ? read_secrets_again(job) : code;
    if (code == EXIT_DONE) {
        choose_region(job->d);
        stack_translate(&job->stack);
        refuse_findings(job, job->stack.unsupported);
        secrets_choose(&job->stack, job->d);
        refuse_findings(job, job->stack.missing);
    }
    return code;
}

/* Only the choices about secret files are read from a mounted directory's ignore files. */
static void withhold_mounted_secrets(struct stack_service *service, struct deploy *d, json_t *said)
{
    for (size_t i = 0; i < service->source_count; i++) {
        struct stack_source *source = &service->sources[i];
        const bool untrusted = service->stack->root != NULL;
        struct context choices = {
            .root = source->part.path, .ignorefile = ".flylightignore", .untrusted = untrusted};
        struct context files = {.root = source->part.path,
                                .untrusted = untrusted,
                                .is_commit = deploy_source_is_commit(&d->plan.source)};
        struct fly_error ignored = {0};
        if (!source->is_mount || source->part.path == NULL) {
            continue;
        }
        (void)context_load(&choices, &ignored);
        const struct left_out left = {
            .files = persistent_hold(secret_files_withhold(&files, &choices.ignore, false)),
            .root = files.root,
            .shown = source->shown,
            .is_running =
                d->target.current != NULL && deploy_target_live(&d->target, service->name) != NULL};
        source->part.withheld = persistent_hold(json_incref(files.withheld));
        context_fini(&choices);
        context_fini(&files);
        /* A new service may share the directory with one that runs. */
        const json_t *was_running = json_object_get(said, source->shown);
        if (was_running == NULL || (left.is_running && json_is_false(was_running))) {
            (void)json_object_set_new(said, source->shown, json_boolean(left.is_running));
            left_out_report(d, &left, NULL);
        }
    }
}

static void watch_mounted_files(const struct stack_service *service, struct deploy_target *t)
{
    for (size_t i = 0; i < json_array_size(service->mounts); i++) {
        const json_t *mount = json_array_get(service->mounts, i);
        if (strcmp(value_member(mount, "kind"), "project") != 0) {
            continue;
        }
        const char *path = local_path_find(service->stack, value_member(mount, "source")).real;
        if (path != NULL) {
            front_page_add_source(t, &(struct context){.root = path});
        }
    }
}

static int translate(struct deploy *d)
{
    struct job *job = &the_job;
    const bool first = !job->has_translated;
    struct stack *stack = &job->stack;
    int code = translate_for_app(job);

    if (code != EXIT_DONE) {
        return code;
    }
    json_t *said = persistent_hold(json_object());
    for (size_t i = 0; i < stack->count; i++) {
        withhold_mounted_secrets(&stack->services[i], d, said);
        sources_pack(&stack->services[i], d->target.live);
        watch_mounted_files(&stack->services[i], &d->target);
    }
    refuse_findings(job, stack->missing);
    release_keep_links(stack, d, first ? d->plan.kept : NULL);
    job->has_translated = true;
    if (first) {
        stack_settings_describe_kept(stack, d->plan.kept);
        say_all(d->command, "keeping ", d->plan.kept);
        note_folds_say(stack->folds, stack->notes, d->command);
    }
    code = release_keep_sizes(stack, &d->target, recorded(job, RECORD_COMPOSE));
    return code == EXIT_DONE ? release_make(stack, d, job->selection) : code;
}

/* Refuses what it can before any image is built. */
static int load_images(struct job *job)
{
    struct deploy *d = job->d;

    refuse_findings(job, job->stack.unsupported);
    int code = deploy_read_app(d);
    code = code == EXIT_DONE ? translate_for_app(job) : code;
    if (code == EXIT_DONE && !job->looked_up &&
        (keep_selection(job) || job->stack.originals != NULL || recorded(job, "arch") != NULL)) {
        code = deploy_refuse(d->command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_NONE,
                             "the app's settings could not be read at first: try again");
    }
    return code == EXIT_DONE ? images_load(&job->stack, d) : code;
}

static int prepare(struct deploy *d)
{
    struct job *job = &the_job;
    const int code = read_project(job);

    if (code != EXIT_DONE) {
        return code;
    }
    deploy_refuse_settings(d, SETTING_IN_DEPLOY, true);
    job->stack.request = (struct record_change){d->plan.options, d->inherit.unset, ""};
    keep_app_options(job);
    cluster_take_address(&job->stack, d->target.live);
    take_extension(job);
    note_unused_choices(job);
    stack_translate(&job->stack);
    return d->inherit.only_plan ? EXIT_DONE : load_images(job);
}

const struct deploy_translator compose_translator = {
    .prepare = prepare, .plan = make_plan, .translate = translate};

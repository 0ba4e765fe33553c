#include "client/deploy/plan/runtime.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/print.h"
#include "client/deploy/builder/hosts.h"
#include "client/deploy/builder/registry.h"
#include "client/deploy/kept/built_with.h"
#include "client/deploy/kept/persistent.h"
#include "client/lib/advice.h"
#include "client/source/runtime/mise.h"
#include "client/source/runtime/php_rules.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/start_script.h"

enum { REDIS_PORT = 6379 };

struct chooser {
    struct runtime_choice *choice;
    const struct runtime_inputs *in;
    struct command *command;
    bool read[APP_LANGUAGES];
    struct version_needs needs[APP_LANGUAGES];
};

static const struct version_needs *needs_of(struct chooser *c, enum app_language language)
{
    if (!c->read[language]) {
        runtime_read_needs(c->in->app, c->in->source->path, language, &c->needs[language]);
        c->read[language] = true;
    }
    return &c->needs[language];
}

static void note(const struct chooser *c, json_t *text)
{
    (void)json_array_append_new(c->in->app->notes, text);
}

static bool is_option(const struct chooser *c, const char *value)
{
    return c->in->option != NULL && strcmp(c->in->option, value) == 0;
}

static bool uses_any(const struct app *app)
{
    return app->language != APP_NO_LANGUAGE || runtime_is_used(app, APP_PYTHON) ||
           runtime_is_used(app, APP_NODE) || runtime_is_used(app, APP_GO);
}

static bool needs_installer(const struct app *app, enum app_language language)
{
    return language == APP_NODE ? app->npm[0] != '\0'
                                : language == APP_PYTHON && app->pip[0] != '\0' &&
                                      strstr(app->pip, "run uv ") == NULL;
}

/* True: `why` says what the hosts lack. Otherwise it says why they are used. */
static bool find_lack(struct chooser *c, bool waits, char why[static APP_WORD_SIZE])
{
    const struct app *app = c->in->app;
    const struct launch_input *input = c->in->input;
    const struct version_need *first = NULL;
    bool lacks = false;

    for (enum app_language l = APP_PYTHON; l <= APP_GO; l++) {
        if (runtime_is_used(app, l) && needs_of(c, l)->count > 0 && first == NULL) {
            first = &needs_of(c, l)->list[0];
        }
    }
    json_t *hosts =
        hosts_list_runtimes(c->command, input->region[0] != '\0' ? input->region : "any",
                            input->arch, waits && first != NULL);
    const bool known = json_object_size(hosts) > 0;
    (void)snprintf(why, APP_WORD_SIZE, "%s",
                   first == NULL ? "the app requires no particular version"
                   : known       ? "the hosts have the versions that the app requires"
                                 : "the hosts' versions are unknown");
    for (enum app_language l = APP_PYTHON; l <= APP_GO && !lacks; l++) {
        lacks = runtime_is_used(app, l) &&
                hosts_find_lack(hosts, &runtimes[l], needs_installer(app, l), needs_of(c, l), why);
    }
    if (!known && first != NULL) {
        note(c, json_sprintf("warning: the hosts' versions are unknown, so the version %s in %s is "
                             "not checked; %s ensures it",
                             first->range, first->source, ADVISE_SETTING("runtime", "image")));
    }
    json_decref(hosts);
    return lacks;
}

static bool keeps_host(const struct chooser *c)
{
    const struct runtime_choice *choice = c->choice;

    return is_option(c, "host") || (choice->previous != NULL && choice->earlier == NULL &&
                                    choice->previous->workload.image == NULL);
}

/* Why no image can be built; NULL: one can. */
static const char *find_build_obstacle(const struct chooser *c,
                                       char out[static 2 * FLY_ERROR_TEXT_SIZE])
{
    const struct builder_options *options = c->in->builder;
    const struct builder_request request = {.command = c->command,
                                            .options = options,
                                            .app = c->in->input,
                                            .arch = c->in->input->arch,
                                            .isolated = c->in->isolated};
    const bool only_hosts = request.isolated || options->place == BUILDER_HOST;
    struct builder builder;

    builder_choose(&request, "", &builder);
    (void)snprintf(out, (size_t)2 * FLY_ERROR_TEXT_SIZE, "%s%s",
                   only_hosts ? "" : "this computer has neither buildah nor Docker, and ",
                   builder.reason);
    return builder.place == BUILDER_NOWHERE ? out : NULL;
}

/* For an app that can use the hosts' programs. */
static bool prefers_image(struct chooser *c)
{
    const struct app *app = c->in->app;
    char *reason = c->choice->reason;
    const bool stays = keeps_host(c);
    bool lacks = find_lack(c, !stays, reason);
    char text[2 * FLY_ERROR_TEXT_SIZE];

    if (!lacks && !stays && app->image_need == APP_IMAGE_PREFERRED) {
        (void)snprintf(reason, APP_WORD_SIZE, "hosts do not build %s apps",
                       runtimes[app->language].name);
        lacks = true;
    }
    const char *obstacle = !lacks                 ? NULL
                           : is_option(c, "host") ? "--runtime host is set"
                           : stays                ? "the app keeps its runtime"
                                                  : find_build_obstacle(c, text);
    if (obstacle != NULL) {
        note(c, json_sprintf("warning: %s; the app uses the hosts' programs, because %s%s%s%s",
                             reason, obstacle, stays ? ": " : "",
                             stays ? ADVISE_SETTING("runtime", "image") : "",
                             stays ? " changes to the official image" : ""));
        (void)fly_copy_string(reason, APP_WORD_SIZE, obstacle);
    }
    return lacks && obstacle == NULL;
}

static bool wants_image(struct chooser *c)
{
    const struct app *app = c->in->app;
    char *reason = c->choice->reason;

    if (app->image_need == APP_IMAGE_REQUIRED) {
        const char *name = app->language == APP_JEKYLL ? "Jekyll" : runtimes[app->language].name;
        if (is_option(c, "host")) {
            command_usage("--runtime host: hosts do not build %s apps; use %s", name,
                          ADVISE_SETTING("runtime", "image"));
        }
        (void)snprintf(reason, APP_WORD_SIZE, "hosts do not build %s apps", name);
        return true;
    }
    if (c->choice->writes || is_option(c, "image") ||
        (c->choice->earlier != NULL && !is_option(c, "host"))) {
        (void)snprintf(reason, APP_WORD_SIZE, "%s",
                       c->choice->writes       ? "--write-dockerfile is set"
                       : is_option(c, "image") ? "--runtime image is set"
                                               : "the app keeps its runtime");
        return true;
    }
    return prefers_image(c);
}

/* A host runs the app in a copy of /app, and an image in /app itself. */
static void check_volumes(const struct vm_volumes *volumes)
{
    for (size_t i = 0; i < volumes->count; i++) {
        const Fly__V1__Volume *v = volumes->list[i];
        if (start_script_path_is(v->path, "/app")) {
            command_usage("volume '%s' at %.64s would hide the app's code: use a directory such as "
                          "/app/data or /data",
                          v->name, v->path);
        }
        if (start_script_path_below(v->path, START_SCRIPT_HOME "/app")) {
            command_usage(
                "in an image, the app's directory is /app: mount the volume '%s' at %.64s", v->name,
                v->path + strlen(START_SCRIPT_HOME));
        }
    }
}

static void take_image(struct chooser *c)
{
    struct app *app = c->in->app;

    check_volumes(&c->in->input->program.volumes);
    app_set_generated(app, c->in->source->path);
    for (enum app_language l = APP_PYTHON; l < APP_LANGUAGES; l++) {
        if (runtime_is_used(app, l)) {
            version_needs_choose(
                needs_of(c, l),
                json_string_value(json_object_get(c->choice->earlier, runtimes[l].program)),
                c->choice->recipe.tags[l]);
        }
    }
    app->kind = app->kind == APP_SITE ? APP_SITE : APP_BUILD;
    app->release_uses_entrypoint = false;
    (void)snprintf(app->build, sizeof app->build, "a generated Dockerfile");
}

/* The app's files name no runtime. */
static void choose_nothing(const struct chooser *c)
{
    const struct app *app = c->in->app;
    const char *why = app_has_dockerfile(app)  ? "the app has a Dockerfile"
                      : app->kind == APP_IMAGE ? "the app is an image"
                      : app->kind == APP_SITE  ? "the site needs no build"
                                               : "the app uses no language that Flylight knows";

    if (c->choice->writes) {
        command_usage("--write-dockerfile: %s", why);
    }
    if (c->in->option != NULL) {
        note(c, json_sprintf("--runtime is ignored: %s; %s removes it", why,
                             ADVISE_SETTING("unset", "runtime")));
    }
    if (c->choice->earlier != NULL && app->kind == APP_PROGRAM && !is_option(c, "host")) {
        command_usage("the app runs in a generated image, but its files no longer name a language: "
                      "add a Dockerfile, or use the hosts' programs with %s",
                      ADVISE_SETTING("runtime", "host"));
    }
}

/* Bun's image replaces all other steps, so an app with a second language keeps npm. */
static bool may_change_to_bun(const struct chooser *c)
{
    const struct app *app = c->in->app;
    const json_t *earlier = c->choice->earlier;

    return app->bun_lock != NULL && app->npm[0] != '\0' && app->language == APP_NO_LANGUAGE &&
           !runtime_is_used(app, APP_PYTHON) && !runtime_is_used(app, APP_GO) &&
           (earlier == NULL || json_object_get(earlier, runtimes[APP_BUN].program) != NULL);
}

static void choose_host_or_image(struct chooser *c)
{
    struct app *app = c->in->app;
    const bool tries_bun = may_change_to_bun(c);

    if (tries_bun) {
        app->language = APP_BUN;
        app->image_need = APP_IMAGE_PREFERRED;
    }
    if (wants_image(c)) {
        take_image(c);
    } else if (tries_bun) {
        app->language = APP_NO_LANGUAGE;
    }
    if (app->bun_lock != NULL && app->npm[0] != '\0') {
        note(c, json_sprintf("warning: %s is ignored, because npm installs the packages",
                             app->bun_lock));
    }
    mise_note_unused(app, c->in->source->path, c->read);
}

void runtime_choose(struct runtime_choice *choice, const struct runtime_inputs *in,
                    struct command *command)
{
    struct chooser *c = calloc(1, sizeof *c);
    const struct app *app = in->app;

    FLY_CHECK(c != NULL);
    c->choice = choice;
    c->in = in;
    c->command = command;
    choice->reason[0] = '\0';
    choice->recipe = (struct recipe){.app = app, .folder = in->source->path};
    if (app_has_dockerfile(app) || app->kind == APP_IMAGE || !uses_any(app) ||
        (app->kind == APP_SITE && !app_has_steps(app))) {
        choose_nothing(c);
    } else {
        choose_host_or_image(c);
    }
    if (!app_has_dockerfile(app) &&
        (in->builder->place != BUILDER_NOWHERE || in->builder->timeout_ms != 0)) {
        note(c, json_string("--builder and --build-timeout are ignored: no image is built"));
    }
    free(c);
}

/* --- the Dockerfile --- */

static bool is_argument(const char *name)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";

    return name[strspn(name, plain)] == '\0' && strcmp(name, "PATH") != 0 &&
           strcmp(name, "HOME") != 0 && strncmp(name, "FLYLIGHT_", strlen("FLYLIGHT_")) != 0;
}

/* As on a host, the build gets the app's variables but not its secrets. */
static void add_variables(const struct runtime_choice *choice, const struct runtime_inputs *in,
                          json_t *arguments)
{
    json_t *variables =
        built_with_variables(in->app->env, &in->input->program.variables, choice->kept);
    const char *name = NULL;
    json_t *value = NULL;

    json_object_foreach(variables, name, value)
    {
        if (json_is_string(value) && is_argument(name)) {
            (void)json_object_set(arguments, name, value);
        }
    }
    json_decref(variables);
}

static bool has_redis(const struct runtime_choice *choice, const struct runtime_inputs *in)
{
    const struct program *program = &in->input->program;
    json_t *variables = built_with_variables(in->app->env, &program->variables, choice->kept);
    const char *name = NULL;
    const json_t *value = NULL;
    bool found = false;

    json_object_foreach(variables, name, value)
    {
        found = found || strstr(name, "REDIS") != NULL ||
                (json_is_string(value) &&
                 strncmp(json_string_value(value), "redis", strlen("redis")) == 0);
    }
    for (size_t i = 0; i < program->links.count; i++) {
        found = found || program->links.list[i]->port == REDIS_PORT;
    }
    json_decref(variables);
    return found;
}

/* The builder reads these values from its environment, because they may contain tokens. */
static void add_registry_settings(struct runtime_choice *choice, const struct app *app,
                                  json_t *arguments)
{
    static struct variables settings;
    const size_t first = settings.count;

    registry_add(&settings, app);
    for (size_t i = first; i < settings.count; i++) {
        FLY_CHECK(setenv(settings.list[i]->name, settings.list[i]->value, 1) == 0);
    }
    for (size_t i = 0; i < settings.count; i++) {
        const char *name = settings.list[i]->name;
        const bool is_file = strncmp(name, "FLYLIGHT_", strlen("FLYLIGHT_")) == 0;
        if (json_object_get(arguments, name) == NULL && (is_file || is_argument(name))) {
            (void)json_object_set_new(arguments, name, json_null());
        }
        choice->recipe.setup = is_file ? REGISTRY_SCRIPT : choice->recipe.setup;
    }
}

/* The names of the images, which the caller frees. */
static json_t *list_images(const struct runtime_choice *choice)
{
    static const char hub[] = "docker.io/";
    static const char library[] = "library/";
    json_t *names = json_array();
    char image[APP_WORD_SIZE];

    for (enum app_language l = APP_LANGUAGES - 1; l > APP_NO_LANGUAGE; l--) {
        if (choice->recipe.tags[l][0] != '\0') {
            recipe_image(&choice->recipe, l, image);
            const char *name = image + (strncmp(image, hub, strlen(hub)) == 0 ? strlen(hub) : 0);
            name += strncmp(name, library, strlen(library)) == 0 ? strlen(library) : 0;
            (void)json_array_append_new(names, json_string(name));
        }
    }
    return names;
}

static void describe(const struct runtime_choice *choice, char out[static APP_TEXT_SIZE])
{
    json_t *images = list_images(choice);

    (void)snprintf(out, APP_TEXT_SIZE, "%s",
                   json_array_size(images) == 0 ? "the hosts' programs" : "");
    for (size_t i = 0; i < json_array_size(images); i++) {
        (void)fly_append_string(out, APP_TEXT_SIZE, i > 0 ? " with " : "");
        (void)fly_append_string(out, APP_TEXT_SIZE, json_string_value(json_array_get(images, i)));
    }
    (void)fly_append_string(out, APP_TEXT_SIZE, ", because ");
    (void)fly_append_string(out, APP_TEXT_SIZE, choice->reason);
    json_decref(images);
}

void runtime_generate(struct runtime_choice *choice, const struct runtime_inputs *in)
{
    const struct vm_volumes *volumes = &in->input->program.volumes;
    struct recipe *recipe = &choice->recipe;
    struct deploy_source *source = in->source;
    char text[APP_TEXT_SIZE];

    source->generated = NULL;
    php_rules_choose(in->app, &source->context);
    if (!in->app->generated) {
        return;
    }
    recipe->ignore = &source->context.ignore;
    recipe->arguments = source->generated_args = persistent_hold(json_object());
    recipe->volumes = persistent_hold(json_array());
    for (size_t i = 0; i < volumes->count; i++) {
        (void)json_array_append_new(recipe->volumes, json_string(volumes->list[i]->path));
    }
    add_variables(choice, in, recipe->arguments);
    recipe->has_redis = has_redis(choice, in);
    if (!choice->writes && !in->isolated) {
        add_registry_settings(choice, in->app, recipe->arguments);
    }
    char *dockerfile = recipe_write(recipe);
    source->generated = json_string_value(persistent_hold(json_string_nocheck(dockerfile)));
    free(dockerfile);
    describe(choice, text);
    source->runtime = json_string_value(persistent_hold(json_string_nocheck(text)));
}

json_t *runtime_record(const struct runtime_choice *choice)
{
    json_t *tags = NULL;

    for (enum app_language l = APP_PYTHON; l < APP_LANGUAGES; l++) {
        if (choice->recipe.tags[l][0] != '\0') {
            tags = tags != NULL ? tags : json_object();
            (void)json_object_set_new(tags, runtimes[l].program,
                                      json_string(choice->recipe.tags[l]));
        }
    }
    return tags;
}

void runtime_put_plan(const struct runtime_choice *choice, const struct deploy_source *source,
                      json_t *plan)
{
    char text[APP_TEXT_SIZE];

    if (plan != NULL) {
        (void)json_object_set_new(plan, "runtime",
                                  choice->reason[0] == '\0'
                                      ? json_null()
                                      : json_pack("{s:s,s:o,s:s,s:s?}", "kind",
                                                  source->generated != NULL ? "image" : "host",
                                                  "images", list_images(choice), "reason",
                                                  choice->reason, "dockerfile", source->generated));
    } else if (choice->reason[0] != '\0') {
        describe(choice, text);
        command_put_line("runtime", text);
    }
}

#include "client/apps/app_argument.h"

#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/apps/app_calls.h"
#include "client/apps/app_directory.h"
#include "client/apps/app_service.h"
#include "client/cli/vm_word.h"
#include "client/lib/app_output/shape_app.h"
#include "client/lib/config/context.h"
#include "proto/base/id.h"
#include "proto/base/json_member.h"

/* What the current directory says. It is static because a refusal ends the process. */
static struct {
    char named[FLY_NAME_SIZE]; /* by a configuration file; "": none */
    json_t *marks;
    json_t *elsewhere;
    char doubt[RPC_TEXT_SIZE]; /* why no app was chosen; "": the directory names none */
} here;

/* Returns NULL, in place of an app. */
static __attribute__((format(printf, 1, 2))) const char *doubt(const char *format, ...)
{
    va_list values;

    va_start(values, format);
    (void)vsnprintf(here.doubt, sizeof here.doubt, format, values);
    va_end(values);
    return NULL;
}

enum presence { ABSENT, MARKED, ANOTHER };

/* `mark` NULL: any app of this name is ANOTHER. Ends the process if the cluster does not tell. */
static enum presence look_up(struct command *command, const char *name, const json_t *mark)
{
    struct app_view view = {0};
    const int code = app_get(command, "", name, &view);

    if (code != EXIT_DONE) {
        exit(command_end(command, code));
    }
    const enum presence presence = !app_has_release(view.app)                ? ABSENT
                                   : app_directory_is_marked(mark, view.app) ? MARKED
                                                                             : ANOTHER;
    app_view_fini(&view);
    return presence;
}

static const char *connect_to_cluster(struct command *command)
{
    struct failure failure = {0};

    if (session_connect(&command->session, command->timeout_ms, &failure) != FLY_OK) {
        const int code = command_fail(command, &failure);
        failure_fini(&failure);
        exit(command_end(command, code));
    }
    return command->session.hello->cluster;
}

/* A fresh clone names its app. A copy beside the directory that the app came from does not. */
static const char *choose_named(const char *cluster)
{
    here.elsewhere = app_directory_mark_of(cluster, here.named);
    if (here.elsewhere != NULL) {
        return doubt("this directory names %s, but you deployed that app from %.200s", here.named,
                     fly_json_text(here.elsewhere, "directory"));
    }
    return here.named;
}

/* The app of the latest deploy, unless another one may be meant. If that app no longer exists, the
 * command fails: an older app of the directory never takes its place. */
static const char *choose_marked(struct command *command)
{
    const json_t *latest = json_array_get(here.marks, 0);
    const char *name = fly_json_text(latest, "app");
    const bool is_named = strcmp(here.named, name) == 0;

    if (look_up(command, name, latest) == ANOTHER) {
        return doubt("%s was created anew or restored since you deployed it from this directory",
                     name);
    }
    if (!is_named && here.named[0] != '\0' &&
        (strcmp(here.named, fly_json_text(latest, "named")) != 0 ||
         look_up(command, here.named, NULL) != ABSENT)) {
        return doubt("this directory names %s, but was last deployed as %s", here.named, name);
    }
    for (size_t i = 1; !is_named && i < json_array_size(here.marks); i++) {
        const json_t *mark = json_array_get(here.marks, i);
        if (look_up(command, fly_json_text(mark, "app"), mark) == MARKED) {
            return doubt("this directory was deployed as %s and as %s", fly_json_text(mark, "app"),
                         name);
        }
    }
    return name;
}

/* Says only what the user cannot see from the prompt: another name, or one of several clusters. */
static void say_choice(const struct command *command, const char *name)
{
    const bool was_deployed = json_array_size(here.marks) > 0;
    static char contexts[CONTEXTS_MAX][CONTEXT_NAME_SIZE];
    const char *context = context_names(contexts) > 1 ? command->settings.context : "";
    char directory[PATH_MAX];

    if (context[0] == '\0' && getcwd(directory, sizeof directory) != NULL &&
        strcmp(basename(directory), name) == 0) {
        return;
    }
    command_say(command, "using the app %s%s%s, which %s", name,
                context[0] != '\0' ? " in the context " : "", context,
                was_deployed ? "was deployed from this directory"
                             : "this directory's configuration file names");
}

/* False: the directory names no app. */
static bool read_directory(void)
{
    app_directory_name(".", here.named);
    here.marks = app_directory_marks(".");
    return json_array_size(here.marks) > 0 || here.named[0] != '\0';
}

/* NULL: there is a doubt. */
static const char *choose(struct command *command)
{
    const bool was_deployed = json_array_size(here.marks) > 0;
    const char *cluster = connect_to_cluster(command);
    for (size_t i = json_array_size(here.marks); i-- > 0;) {
        if (strcmp(fly_json_text(json_array_get(here.marks, i), "cluster"), cluster) != 0) {
            (void)json_array_remove(here.marks, i);
        }
    }
    if (was_deployed && json_array_size(here.marks) == 0) {
        return doubt(
            "this directory was deployed to another cluster, but not to this one; see 'flyrpc "
            "context list'");
    }
    return was_deployed ? choose_marked(command) : choose_named(cluster);
}

/* Without an answer, the word keeps its place. */
static bool may_be_app(struct command *command, const char *word, bool even_destroyed)
{
    struct app_view view = {0};
    struct failure failure = {0};
    const bool may = fly_name_ok(word) &&
                     (app_try_get(command, "", word, &view, &failure) != FLY_OK ||
                      (even_destroyed && view.app->revision != 0) || app_holds_name(view.app));

    app_view_fini(&view);
    failure_fini(&failure);
    return may;
}

/* An app may be called 2048. */
bool app_argument_may_be_app(struct command *command, const char *word)
{
    return may_be_app(command, word, true);
}

static const char *find(struct command *command, const struct command_spec *spec)
{
    const char *first = command->word_count > 0 ? command->words[0] : NULL;
    const bool too_few = command->word_count < spec->words_min;

    if (!too_few && (first == NULL || spec->follows_app == NULL || !spec->follows_app(first) ||
                     app_argument_may_be_app(command, first))) {
        return NULL;
    }
    const char *name = read_directory() ? choose(command) : NULL;
    if (here.doubt[0] != '\0') {
        command_usage("name the app with -a: %s", here.doubt);
    }
    if (name == NULL && too_few && first != NULL) {
        command_usage("an argument is missing: expected %s", spec->args_doc);
    }
    if (name == NULL) {
        command_usage("%.*s is missing: give it as the first argument or with -a, or run the "
                      "command in a directory that you have deployed; 'flyrpc apps' lists the apps",
                      (int)strcspn(spec->args_doc, " "), spec->args_doc);
    }
    say_choice(command, name);
    return name;
}

static bool has_service(struct command *command, const char *app, const char *service)
{
    struct app_view view = {0};
    struct failure failure = {0};
    const bool exists =
        app_try_get(command, "", app, &view, &failure) == FLY_OK && app_has_release(view.app);
    const Fly__V1__AppRelease *release = exists ? shape_app_release(view.app) : NULL;
    bool has = false;

    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        has = has || strcmp(release->processes[i]->name, service) == 0;
    }
    has = has && (release->n_processes > 1 || app_service_is_project(release));
    app_view_fini(&view);
    failure_fini(&failure);
    return has;
}

void app_argument_find_service(struct command *command)
{
    static char qualified[2 * FLY_NAME_SIZE];
    const char *word = command->word_count > 0 ? command->words[0] : "";

    if (command->names_app || word[0] == '\0' || strpbrk(word, "/:") != NULL || !read_directory()) {
        return;
    }
    (void)connect_to_cluster(command);
    const bool is_free = !may_be_app(command, word, false) && !command_word_may_be_vm(command, 0);
    const char *app = is_free ? choose(command) : NULL;
    if (app != NULL && has_service(command, app, word)) {
        say_choice(command, app);
        (void)snprintf(qualified, sizeof qualified, "%s/%s", app, word);
        command->words[0] = qualified;
        command->names_app = true;
    }
    session_limit(&command->session, 0, 0); /* the command may run for a long time */
}

static const char *find_app_or_service(struct command *command, const struct command_spec *spec)
{
    const char *app = find(command, spec);

    if (app == NULL) {
        app_argument_find_service(command);
    }
    return app;
}

#define APP_HELP "The app, in place of the argument (default: the app of the current directory)"

const struct command_app app_argument = {.help = APP_HELP, .find = find};
const struct command_app app_argument_or_service = {.help = APP_HELP, .find = find_app_or_service};
const struct command_app app_argument_explicit = {.help = "The app, in place of the argument"};

bool app_argument_is_number(const char *word)
{
    return word[0] != '\0' && word[strspn(word, "0123456789")] == '\0';
}

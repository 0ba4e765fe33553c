#include "client/command/apps/set_program.h"

#include <stdlib.h>
#include <string.h>

#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "client/source/detect/script.h"
#include "client/workload/image_merge.h"

bool set_program_is_main_code(const struct deploy_target *t, const struct deploy_process *p)
{
    const Fly__V1__Image *image = p->program->workload.image;
    const Fly__V1__Image *main_image = t->processes[0].program->workload.image;

    return image == NULL || (main_image != NULL && strcmp(image->name, main_image->name) == 0);
}

static const json_t *option(const struct program_change *c, const char *name)
{
    return json_object_get(json_object_get(c->record, "options"), name);
}

static bool is_changed(const struct program_change *c, const char *name)
{
    const json_t *before = json_object_get(c->before, name);
    const json_t *now = option(c, name);

    return before != now && !json_equal(before, now);
}

static void applied(const struct program_change *c, const char *name)
{
    (void)json_object_del(c->waiting, name);
}

static void defer(const struct program_change *c, const char *name, const char *reason)
{
    if (is_changed(c, name)) {
        (void)json_object_set_new(c->waiting, name, json_string(reason));
    }
}

/* --- the start script of a directory, or of its generated image --- */

static bool has_generated_image(const struct program_change *c)
{
    return c->target->processes[0].program->workload.image != NULL &&
           json_object_get(c->record, "runtime") != NULL;
}

static void change_script(const struct program_change *c, Fly__V1__Workload *w)
{
    const char *script = w->n_command >= 3 ? w->command[w->n_command - 1] : "";
    char *changed = deploy_allocate(APP_SCRIPT_SIZE);
    char *earlier = record_shell_text(json_object_get(c->before, "command"));
    char *start = record_shell_text(option(c, "command"));
    const size_t size = strlen(start);
    const bool replaced =
        size < APP_TEXT_SIZE && app_script_replace_start(script, earlier, start, changed);

    free(earlier);
    free(start);
    if (size >= APP_TEXT_SIZE) {
        command_usage("the command after -- is %zu bytes; the limit is %d", size,
                      APP_TEXT_SIZE - 1);
    }
    if (!replaced) {
        defer(c, "command",
              workload_is_site(w) ? "a static site keeps only the files that it serves"
                                  : "the release does not show where its command begins");
        return;
    }
    char **words = (char **)deploy_allocate(w->n_command * sizeof(char *));
    memcpy((void *)words, (void *)w->command, w->n_command * sizeof(char *));
    words[w->n_command - 1] = changed;
    w->command = words;
}

/* --- the command of an image --- */

static struct merge_words words_in(const json_t *value)
{
    const size_t count = json_is_string(value) ? 1 : json_array_size(value);
    char **list = (char **)deploy_allocate((count + 1) * sizeof(char *));
    size_t used = 0;

    for (size_t i = 0; i < count; i++) {
        const char *word =
            json_string_value(json_is_string(value) ? value : json_array_get(value, i));
        if (word != NULL && (word[0] != '\0' || !json_is_string(value))) {
            list[used++] = (char *)(uintptr_t)word;
        }
    }
    return (struct merge_words){list, used};
}

static bool begins_with(struct merge_words words, struct merge_words first)
{
    size_t i = 0;

    while (i < first.count && i < words.count && strcmp(words.list[i], first.list[i]) == 0) {
        i++;
    }
    return i == first.count;
}

/* The option, or else that of the app's file. NULL: the image's own applies. */
static const json_t *entrypoint_of(const struct program_change *c, const json_t *given)
{
    return given != NULL ? given : record_file_value(c->record, app_setting_named("entrypoint"));
}

/* Sets `out` to what follows the earlier entry point, without the image's own CMD. */
static bool find_arguments(const struct program_change *c, const json_t *config,
                           const Fly__V1__Workload *w, struct merge_words *out)
{
    const json_t *run = json_object_get(config, "config");
    const json_t *own = entrypoint_of(c, json_object_get(c->before, "entrypoint"));
    const struct merge_words first =
        words_in(own != NULL ? own : json_object_get(run, "Entrypoint"));
    const struct merge_words defaults = words_in(json_object_get(run, "Cmd"));

    if (!begins_with((struct merge_words){w->command, w->n_command}, first)) {
        return false;
    }
    *out = (struct merge_words){w->command + first.count, w->n_command - first.count};
    if (own == NULL && w == &c->target->processes[0].program->workload &&
        json_object_get(c->before, "command") == NULL && out->count == defaults.count &&
        begins_with(*out, defaults)) {
        out->count = 0;
    }
    return true;
}

/* Such an app has no files that could name another command. */
static bool is_plain_image(const struct program_change *c)
{
    const char *origin = json_string_value(json_object_get(c->record, "origin"));

    return origin != NULL && strncmp(origin, "image ", strlen("image ")) == 0;
}

static void change_image_commands(const struct program_change *c)
{
    struct deploy_target *t = c->target;
    const Fly__V1__Release *release = t->processes[0].program->workload.release;
    json_t *config = release != NULL ? json_loads(release->image_config, 0, NULL) : NULL;
    const json_t *own = entrypoint_of(c, option(c, "entrypoint"));
    const struct merge_words entrypoint = words_in(own);
    struct merge_words arguments[DEPLOY_PROCESSES_MAX] = {{NULL, 0}};
    bool known = config != NULL && persistent_hold(config) != NULL;

    for (size_t i = 0; known && i < t->process_count; i++) {
        known = !set_program_is_main_code(t, &t->processes[i]) ||
                find_arguments(c, config, &t->processes[i].program->workload, &arguments[i]);
    }
    if (!known) {
        defer(c, "command", "the release does not record the entry point of its image");
        defer(c, "entrypoint", "the release does not record the entry point of its image");
        return;
    }
    if (option(c, "command") != NULL || is_plain_image(c)) {
        arguments[0] = words_in(option(c, "command"));
        applied(c, "command");
    }
    for (size_t i = 0; i < t->process_count; i++) {
        Fly__V1__Workload *w = &t->processes[i].program->workload;
        if (i > 0 && !set_program_is_main_code(t, &t->processes[i])) {
            continue;
        }
        image_merge_command(w, config, own != NULL ? &entrypoint : NULL, arguments[i]);
        if (w->n_command == 0 || w->n_command > WORKLOAD_WORDS_MAX) {
            command_usage("the process %s needs a command of 1 to %d arguments",
                          t->processes[i].name, WORKLOAD_WORDS_MAX);
        }
    }
}

static void change_commands(const struct program_change *c)
{
    Fly__V1__Workload *w = &c->target->processes[0].program->workload;

    if (w->image != NULL && !has_generated_image(c)) {
        change_image_commands(c);
    } else if (json_is_string(json_object_get(c->changes, "entrypoint"))) {
        command_usage("--entrypoint requires an image, but %s %s", c->target->name,
                      w->image == NULL ? "runs none" : "has only a generated one");
    } else if (option(c, "command") != NULL) {
        change_script(c, w);
    }
}

/* --- workers and architectures --- */

/* As in a deploy, the HEALTHCHECK of an image is not for another command without a port. */
static void change_worker(const struct program_change *c)
{
    Fly__V1__Workload *w = &c->target->processes[0].program->workload;
    const bool has_other_command = option(c, "command") != NULL || option(c, "entrypoint") != NULL;

    if (option(c, "worker") == NULL) {
        if (option(c, "port") != NULL) {
            applied(c, "worker");
        }
        return;
    }
    if (workload_is_site(w) && option(c, "command") == NULL) {
        command_usage("a static site cannot be a worker: give a command after --");
    }
    if (json_object_get(c->waiting, "command") != NULL && is_changed(c, "worker")) {
        defer(c, "worker", "the present command would lose its port");
        return;
    }
    w->port = 0;
    w->sleep_ms = 0;
    w->health = (char *)(uintptr_t) "";
    if (w->check != NULL &&
        (w->check->n_command == 0 || (has_other_command && option(c, "health-cmd") == NULL))) {
        w->check = NULL;
    }
    applied(c, "port");
}

/* An image, or packages that a host has built, give a process its architecture. */
static void change_arch(const struct program_change *c)
{
    struct deploy_target *t = c->target;
    const char *arch = json_string_value(option(c, "arch"));

    for (size_t i = 0; i < t->process_count; i++) {
        const char *own = t->processes[i].files->arch;
        if (own != NULL && (arch == NULL || strcmp(own, arch) != 0)) {
            return;
        }
    }
    for (size_t i = 0; i < t->process_count; i++) {
        if (t->processes[i].files->arch == NULL && arch != NULL) {
            t->processes[i].files->arch = arch;
            deploy_release_mix(&t->of, arch, strlen(arch));
        }
    }
    applied(c, "arch");
}

void set_program_apply(const struct program_change *change)
{
    const Fly__V1__Workload *w = &change->target->processes[0].program->workload;

    if (json_is_string(json_object_get(change->changes, "build-target")) &&
        (w->image == NULL || is_plain_image(change) || has_generated_image(change))) {
        command_usage("--build-target requires a Dockerfile, but %s was not built from its own",
                      change->target->name);
    }
    if (is_changed(change, "command") || is_changed(change, "entrypoint")) {
        change_commands(change);
    }
    if (is_changed(change, "command") || is_changed(change, "entrypoint") ||
        is_changed(change, "worker")) {
        change_worker(change);
    }
    if (is_changed(change, "arch")) {
        change_arch(change);
    }
}

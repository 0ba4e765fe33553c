#include "client/deploy/prepare/left_out.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "client/cli/say.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "client/lib/advice.h"
#include "client/lib/output/text.h"
#include "client/source/files/secret_files.h"
#include "proto/model/container/untracked.h"

enum { SHOWN_SIZE = 200, TEXT_SIZE = 2048, ENV_SIZES_TRIED = 16 << 10 };

static bool was_left_out(const struct deploy *d, const char *shown)
{
    json_t *record = record_read(&d->target.previous->variables);
    const json_t *paths = json_object_get(record, LEFT_OUT_MEMBER);
    bool found = false;

    for (size_t i = 0; json_is_string(json_array_get(paths, i)); i++) {
        found = found || strcmp(json_string_value(json_array_get(paths, i)), shown) == 0;
    }
    json_decref(record);
    return found;
}

/* A release knows an untracked file by its name and size, and the file may have changed since. */
static bool may_have(const Fly__V1__Release *release, const char *path, const struct stat *now)
{
    static struct untracked filter;

    if (release == NULL || release->untracked.len == 0 ||
        release->untracked.len > sizeof filter.bits || now->st_size > ENV_SIZES_TRIED / 2) {
        return true;
    }
    filter.size = release->untracked.len;
    memcpy(filter.bits, release->untracked.data, filter.size);
    for (uint64_t bytes = 1; bytes <= ENV_SIZES_TRIED; bytes++) {
        if (untracked_may_have(&filter, path, bytes)) {
            return true;
        }
    }
    return false;
}

static bool is_given_as_env_file(const struct variables *given, const struct stat *file)
{
    struct stat other;

    for (size_t i = 0; i < given->count; i++) {
        if (given->files[i] != NULL && stat(given->files[i], &other) == 0 &&
            other.st_dev == file->st_dev && other.st_ino == file->st_ino) {
            return true;
        }
    }
    return false;
}

static bool needs_choice(const struct deploy *d, const struct left_out *left, const char *path,
                         const char *shown)
{
    char full[2 * PATH_MAX];
    struct stat file;

    (void)snprintf(full, sizeof full, "%s/%s", left->root, path);
    return left->is_running && stat(full, &file) == 0 && !was_left_out(d, shown) &&
           !is_given_as_env_file(&d->plan.input.program.variables, &file) &&
           may_have(left->live, path, &file);
}

static void report(struct deploy *d, const struct left_out *left, const char *path,
                   enum secret_file kind, json_t *notes)
{
    static const char *const reasons[] = {[SECRET_FILE_ENV] = "git ignores",
                                          [SECRET_FILE_GIT_LOGIN] = "has a login",
                                          [SECRET_FILE_NPM_TOKEN] = "has a token"};
    char directory[SHOWN_SIZE] = "";
    char name[SHOWN_SIZE];
    char shown[2 * SHOWN_SIZE];
    char as_variables[3 * SHOWN_SIZE] = "";
    char text[TEXT_SIZE];

    if (left->shown != NULL) {
        text_clean(left->shown, name, sizeof name);
        (void)snprintf(directory, sizeof directory, "%.198s/", name);
    }
    text_clean(path, name, sizeof name);
    (void)snprintf(shown, sizeof shown, "%s%s", directory, name);
    if (kind == SECRET_FILE_ENV && left->shown == NULL && advice_has_command_line()) {
        (void)snprintf(as_variables, sizeof as_variables,
                       "--env-file %s passes its variables to the app; ", shown);
    }
    const bool refuses = kind == SECRET_FILE_ENV && needs_choice(d, left, path, shown);
    if (refuses) {
        (void)snprintf(text, sizeof text,
                       "the running release may need %s, which git ignores and visitors might "
                       "download: %sin %s.flylightignore, '!%s' keeps the file, and '%s' leaves it "
                       "out",
                       shown, as_variables, directory, name, name);
    } else {
        (void)snprintf(text, sizeof text,
                       "the deploy leaves out %s, which %s; %sto include the file, add '!%s' to "
                       "%s.flylightignore",
                       shown, reasons[kind], as_variables, name, directory);
    }
    if (refuses && !d->inherit.only_plan) {
        command_usage("%s", text);
    }
    command_note(d->command, "%s", text);
    (void)json_array_append_new(notes, json_string(text));
    if (kind == SECRET_FILE_ENV) {
        d->left_out = d->left_out != NULL ? d->left_out : persistent_hold(json_object());
        (void)json_object_set_new(d->left_out, shown, json_true());
    }
}

void left_out_report(struct deploy *d, const struct left_out *left, json_t *notes)
{
    const char *path = NULL;
    const json_t *kind = NULL;

    json_object_foreach(left->files, path, kind)
    {
        report(d, left, path, (enum secret_file)json_integer_value(kind), notes);
    }
}

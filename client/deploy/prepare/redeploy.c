#include "client/deploy/prepare/redeploy.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/deploy/kept/built_with.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "client/deploy/prepare/left_out.h"
#include "client/lib/app_source.h"
#include "client/lib/scratch.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/base/json_member.h"
#include "proto/model/container/env_names.h"
#include "proto/model/env.h"

enum {
    NAMES_BYTES_MAX = 8 << 10,
    /* The kept files leave room for later secrets. */
    SPARE_BYTES = 128 << 10,
    SPARE_VARIABLES = 64,
};

#define REFUSED FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE

static char directory[SCRATCH_PATH_SIZE];

/* --- deploying again --- */

int redeploy_check_version(const struct deploy *d)
{
    const struct deploy_target *t = &d->target;
    char version[APP_SOURCE_VERSION_SIZE];

    if (d->redeploy.version == NULL) {
        return EXIT_DONE;
    }
    if (t->view.app != NULL && app_has_release(t->view.app) && !t->view.got->may_change) {
        return app_fail_not_shared(t->command, t->view.app);
    }
    if (t->current == NULL) {
        return deploy_refuse(t->command, REFUSED, "no release of %s can be read", t->name);
    }
    const struct variables *v = &t->previous->variables;
    app_source_version(&(struct app_source){&t->previous->workload, v->list, v->count}, version);
    if (strcmp(version, d->redeploy.version) != 0) {
        return deploy_refuse(t->command, REFUSED,
                             "the source of %s has changed since it was read, so nothing was "
                             "deployed: read the source of release %u, and apply any edits to it",
                             t->name, t->current->number);
    }
    return EXIT_DONE;
}

void redeploy_repeat_variables(struct deploy *d)
{
    const struct variables *before = &d->target.previous->variables;
    struct variables *now = &d->plan.input.program.variables;
    json_t *record = d->redeploy.version != NULL ? record_read(before) : NULL;
    const json_t *names = json_object_get(record, "env");

    for (size_t i = 0; json_is_string(json_array_get(names, i)); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        const Fly__V1__Variable *old = variables_get(before, name);
        if (old != NULL && !old->secret && !persistent_has(before, name) &&
            variables_get(now, name) == NULL) {
            variables_replace(now, old);
            now->files[now->count - 1] = NULL; /* as if --env had given it */
            (void)json_array_append_new(d->plan.kept, json_sprintf("--env %s", name));
        }
    }
    json_decref(record);
}

static bool make_parents(char *path)
{
    bool made = true;

    for (char *slash = strchr(path + strlen(directory) + 1, '/'); made && slash != NULL;
         slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        made = mkdir(path, 0755) == 0 || errno == EEXIST;
        *slash = '/';
    }
    return made;
}

/* False: see errno. */
static bool write_entry(char *path, const json_t *entry)
{
    const char *encoded = fly_json_text(entry, "base64");
    const char *bytes = fly_json_text(entry, "text");
    size_t size = strlen(bytes);

    if (!make_parents(path)) {
        return false;
    }
    if (json_object_get(entry, "directory") != NULL) {
        return mkdir(path, 0755) == 0 || errno == EEXIST;
    }
    if (encoded[0] != '\0') {
        uint8_t *decoded = deploy_allocate(strlen(encoded));
        if (sodium_base642bin(decoded, strlen(encoded), encoded, strlen(encoded), NULL, &size, NULL,
                              sodium_base64_VARIANT_ORIGINAL) != 0) {
            return false;
        }
        bytes = (const char *)decoded;
    }
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                        json_is_true(json_object_get(entry, "executable")) ? 0755 : 0644);
    if (fd < 0) {
        return false;
    }
    const bool written = fly_write_all(fd, bytes, size);
    return close(fd) == 0 && written;
}

static void remove_directory(void)
{
    scratch_remove(directory);
}

/* A collaborator may have written the record, so its paths are checked. It has no symlinks. */
static void write_files(struct redeploy *r)
{
    const char *name = NULL;
    const json_t *entry = NULL;
    char path[SCRATCH_PATH_SIZE + PATH_MAX];
    char real[PATH_MAX];

    if (!scratch_folder(directory)) {
        command_usage("cannot create a temporary directory: %s", strerror(errno));
    }
    FLY_CHECK(atexit(remove_directory) == 0);
    r->private_files = json_object();
    json_object_foreach(json_object_get(r->record, "files"), name, entry)
    {
        (void)snprintf(path, sizeof path, "%s/%s", directory, name);
        errno = EINVAL;
        if (!app_source_path_ok(name) || !write_entry(path, entry) ||
            realpath(path, real) == NULL) {
            command_usage("cannot create the project's file %.200s: %s", name, strerror(errno));
        }
        (void)json_object_set(r->private_files, real, json_object_get(entry, "private"));
    }
}

static void apply_edits(struct deploy *d)
{
    const struct redeploy *r = &d->redeploy;
    struct fly_error error = {0};
    const char *name = NULL;
    const json_t *value = NULL;

    json_object_foreach(r->edits, name, value)
    {
        if (app_source_edit(r->record, name, json_string_value(value), &error) != FLY_OK) {
            command_usage("%s", error.text);
        }
    }
    json_object_foreach(json_object_get(r->record, "variables"), name, value)
    {
        (void)json_array_append_new(
            d->plan.kept, json_sprintf("the value of %s from an earlier deploy's shell", name));
    }
}

/* An edit is an origin of its own, so that a deploy of the old directory does not undo it unasked.
 */
static void describe_origin(struct deploy *d)
{
    struct deploy_source *source = &d->plan.source;
    json_t *record = record_read(&d->target.previous->variables);
    const bool edited = json_object_size(d->redeploy.edits) > 0;

    (void)fly_copy_string(source->origin, sizeof source->origin,
                          edited ? "files that were edited in the cluster"
                                 : fly_json_text(record, "origin"));
    (void)fly_copy_string(source->repository, sizeof source->repository,
                          edited ? "" : fly_json_text(record, "repository"));
    if (edited || d->target.current->source[0] != '\0') {
        (void)fly_copy_string(source->commit, sizeof source->commit,
                              edited ? "edited files" : d->target.current->source);
    }
    json_decref(record);
}

int redeploy_restore_files(struct deploy *d)
{
    struct deploy_target *t = &d->target;
    struct redeploy *r = &d->redeploy;

    if (d->plan.input.name == NULL) {
        command_usage("a redeploy needs the app's name");
    }
    deploy_target_init(t, d->command, d->plan.input.name);
    int code = deploy_target_read(t, d->inherit.only_plan ? DEPLOY_TO_READ : DEPLOY_TO_CHANGE);
    code = code == EXIT_DONE ? deploy_target_read_previous(t) : code;
    code = code == EXIT_DONE ? redeploy_check_version(d) : code;
    if (code != EXIT_DONE) {
        return code;
    }
    r->record = persistent_read_record(&t->previous->variables, ENV_SOURCE_RECORD);
    if (json_object_size(json_object_get(r->record, "files")) == 0) {
        command_usage("the release of %s keeps no files: give its repository, image or archive",
                      t->name);
    }
    apply_edits(d);
    write_files(r);
    d->plan.isolated = true;
    deploy_source_given(&d->plan.source, directory, DEPLOY_FOLDER);
    describe_origin(d);
    return EXIT_DONE;
}

/* --- storing --- */

static void set_record(struct variables *variables, const char *name, const json_t *record)
{
    Fly__V1__Variable variable = FLY__V1__VARIABLE__INIT;
    const size_t size = json_dumpb(record, NULL, 0, JSON_COMPACT);

    variable.name = (char *)(uintptr_t)name;
    variable.value = deploy_allocate(size + 1);
    (void)json_dumpb(record, variable.value, size, JSON_COMPACT);
    variables_replace(variables, &variable);
}

/* Takes `names` over. */
static bool add_names(json_t *record, const char *key, json_t *names)
{
    const bool added = json_array_size(names) > 0 &&
                       json_dumpb(names, NULL, 0, JSON_COMPACT) <= NAMES_BYTES_MAX &&
                       json_object_set(record, key, names) == 0;

    json_decref(names);
    return added;
}

void redeploy_note_options(const struct deploy *d, struct variables *variables)
{
    const struct variables *given = &d->plan.input.program.variables;
    json_t *record = record_read(variables);
    json_t *env = json_array();
    json_t *build_args = json_array();
    json_t *left_out = json_array();
    const char *name = NULL;
    const json_t *value = NULL;

    for (size_t i = 0; i < given->count; i++) {
        if (!given->list[i]->secret && variables_is_given(given, given->list[i]->name)) {
            (void)json_array_append_new(env, json_string(given->list[i]->name));
        }
    }
    json_object_foreach(d->plan.build_args, name, value)
    {
        (void)json_array_append_new(build_args, json_string(name));
    }
    json_object_foreach(d->left_out, name, value)
    {
        (void)json_array_append_new(left_out, json_string(name));
    }
    const bool lacks_files = add_names(record, LEFT_OUT_MEMBER, left_out);
    const bool has_env = add_names(record, "env", env);
    const bool has_build = json_object_set(record, BUILT_MEMBER, d->built) == 0;
    const bool has_file_values = record_add_file_values(record, d->plan.from_file);
    if (add_names(record, "build_args", build_args) || has_env || has_build || has_file_values ||
        lacks_files) {
        set_record(variables, RECORD_VARIABLE, record);
    }
    json_decref(record);
}

static const char *files_of(const struct variables *variables)
{
    const Fly__V1__Variable *variable = variables_get(variables, ENV_SOURCE_RECORD);

    return variable != NULL ? variable->value : "";
}

bool redeploy_files_differ(const struct deploy_target *t)
{
    return strcmp(files_of(&t->processes[0].program->variables),
                  files_of(&t->previous->variables)) != 0;
}

static bool has_room(const struct variables *variables, const json_t *record)
{
    size_t bytes = json_dumpb(record, NULL, 0, JSON_COMPACT);

    for (size_t i = 0; i < variables->count; i++) {
        bytes += strlen(variables->list[i]->name) + strlen(variables->list[i]->value);
    }
    return bytes + SPARE_BYTES <= ENV_BYTES_MAX &&
           variables->count + SPARE_VARIABLES <= WORKLOAD_VARIABLES_MAX;
}

int redeploy_keep_files(struct deploy *d, json_t *record)
{
    struct deploy_target *t = &d->target;
    struct variables *variables = &t->processes[0].program->variables;

    (void)variables_drop(variables, ENV_SOURCE_RECORD);
    const bool keeps = record != NULL && has_room(variables, record);
    if (keeps) {
        set_record(variables, ENV_SOURCE_RECORD, record);
    }
    json_decref(record);
    if (!keeps && json_object_size(d->redeploy.edits) > 0) {
        return deploy_refuse(t->command, REFUSED,
                             "the new release could not keep the edited files, because the "
                             "variables are too large: deploy the project's directory instead");
    }
    /* An unchanged project that an older client deployed needs no new release from a script. */
    const bool had_source = files_of(&t->previous->variables)[0] != '\0' ||
                            (t->current != NULL && t->current->address[0] != '\0');
    t->record_changes =
        t->record_changes || (redeploy_files_differ(t) && (had_source || d->plan.isolated));
    return EXIT_DONE;
}

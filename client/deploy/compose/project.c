#include "client/deploy/compose/project.h"

#include <ctype.h>
#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/deploy/compose/mount_list.h"
#include "client/deploy/compose/values.h"
#include "proto/base/check.h"

static const char *real_directory(const char *path)
{
    char real[PATH_MAX];

    if (realpath(path, real) == NULL) {
        command_usage("%.200s: %s", path, strerror(errno));
    }
    return stack_format("%s", real);
}

/* Follows the symlinks of the directory only, as Docker Compose does. */
static char *absolute(const char *path)
{
    const char *directory = real_directory(dirname(stack_format("%s", path)));

    return value_clean_path(stack_format("%s/%s", directory, basename(stack_format("%s", path))));
}

void project_default_source(struct deploy *d)
{
    json_t *files = json_object_get(d->compose, "file");

    if (d->plan.word != NULL || json_array_size(files) == 0) {
        return;
    }
    for (size_t i = 0; i < json_array_size(files); i++) {
        const char *path = absolute(value_text(json_array_get(files, i)));
        if (json_array_set_new(files, i, json_string(path)) != 0) {
            command_usage("--file: the path is not UTF-8 text");
        }
    }
    d->plan.word = dirname(stack_format("%s", value_text(json_array_get(files, 0))));
}

/* A Compose file is looked for in the source first, and a variables file in the working directory.
 */
static json_t *locate(const struct deploy *d, const char *option, const char *path)
{
    const char *source = real_directory(d->plan.source.path);
    const char *in_source = path[0] == '/' ? path : stack_format("%s/%s", source, path);
    const bool here = !d->plan.isolated && access(path, F_OK) == 0;
    const bool there = access(in_source, F_OK) == 0;

    if (!here && !there) {
        command_usage("--%s: %.200s does not exist", option, path);
    }
    const char *found =
        absolute(here && (!there || strcmp(option, "env-file") == 0) ? path : in_source);
    struct stat info;
    if (stat(found, &info) != 0 || !S_ISREG(info.st_mode)) { /* later deploys read it again */
        command_usage("--%s: %.200s is not a regular file", option, path);
    }
    const char *inside = mount_path_below(found, source);
    if (inside == NULL && !here && !d->plan.isolated && d->plan.source.is_copy) {
        command_usage("--%s: %.200s leads outside the repository", option, path);
    }
    return json_string(inside != NULL ? inside : found);
}

json_t *project_select(const struct deploy *d)
{
    static const char *const options[] = {"file", "env-file"};
    json_t *selection = json_deep_copy(d->compose);

    for (size_t k = 0; k < FLY_ARRAY_COUNT(options); k++) {
        json_t *paths = json_object_get(selection, options[k]);
        for (size_t i = 0; i < json_array_size(paths); i++) {
            json_t *path = locate(d, options[k], value_text(json_array_get(paths, i)));
            if (json_array_set_new(paths, i, path) != 0) {
                command_usage("--%s: the path is not UTF-8 text", options[k]);
            }
        }
    }
    return selection;
}

static char *in_source(const char *source, const json_t *path)
{
    const char *text = value_text(path);

    return value_clean_path(text[0] == '/' ? text : stack_format("%s/%s", source, text));
}

/* The caller frees the array. */
static json_t *from_project(const struct stack *stack, const char *source, const json_t *paths)
{
    json_t *out = json_array();

    for (size_t i = 0; i < json_array_size(paths); i++) {
        const char *path = in_source(source, json_array_get(paths, i));
        const char *inside = mount_path_below(path, stack->directory);
        (void)json_array_append_new(out, json_string(inside != NULL ? inside : path));
    }
    return out;
}

enum fly_status project_read(struct stack *stack, const struct deploy *d, const json_t *selection,
                             const char *name, struct fly_error *error)
{
    const char *source = real_directory(d->plan.source.path);
    const json_t *first = json_array_get(json_object_get(selection, "file"), 0);

    stack->directory = first != NULL ? real_directory(dirname(in_source(source, first))) : source;
    stack->root = d->plan.source.is_copy ? source : NULL;
    stack->is_clone = d->redeploy.record == NULL && d->plan.source.is_copy &&
                      (deploy_source_is_commit(&d->plan.source) ||
                       access(stack_format("%s/.git", source), F_OK) == 0);
    stack->isolated = d->plan.isolated;
    stack->private_files = d->redeploy.private_files;
    const bool in_copy = stack->root != NULL && value_text(first)[0] != '/';
    if ((d->plan.isolated || in_copy) && mount_path_below(stack->directory, source) == NULL) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "the Compose file is outside the source");
    }
    json_t *files = from_project(stack, source, json_object_get(selection, "file"));
    json_t *env_files = from_project(stack, source, json_object_get(selection, "env-file"));
    const struct compose_request request = {.directory = stack->directory,
                                            .files = files,
                                            .env_files = env_files,
                                            .profiles = json_object_get(selection, "profile"),
                                            .name = name,
                                            .confined = d->plan.isolated,
                                            .clone = d->plan.isolated ? NULL : stack->root,
                                            .secrets = stack->secret_names,
                                            .any_secret = stack->any_secret,
                                            .variables =
                                                json_object_get(d->redeploy.record, "variables")};
    const enum fly_status status = compose_read(&request, &stack->project, error);
    json_decref(files);
    json_decref(env_files);
    return status;
}

const char *project_app_name(const struct stack *stack)
{
    const char *project = value_text(stack_get(STACK_KEY(stack, "name")));
    char *name = stack_format("%.*s", FLY_NAME_SIZE - 1, project);

    /* The directory of a clone or an archive has a temporary name. */
    if (stack->root != NULL && strcmp(project, strrchr(stack->root, '/') + 1) == 0) {
        return "";
    }
    for (char *at = name; *at != '\0'; at++) {
        *at = (char)(isalnum((unsigned char)*at) ? *at : '-');
    }
    for (size_t size = strlen(name); size > 0 && name[size - 1] == '-'; size--) {
        name[size - 1] = '\0';
    }
    return name;
}

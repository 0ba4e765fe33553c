#include "client/source/detect/choices.h"

#include <dirent.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "client/source/detect/app_parts.h"
#include "proto/base/check.h"

enum { PATH_LENGTH_MAX = 200, LIST_MAX = 16 };

const char *app_directory_fault(const char *folder, const char *path)
{
    char inside[APP_WORD_SIZE];

    if (path[0] == '\0' || path[0] == '/' || strlen(path) > PATH_LENGTH_MAX) {
        return "must be a relative path of at most 200 bytes";
    }
    (void)snprintf(inside, sizeof inside, "%s/.", path);
    if (app_leaves(folder, inside)) {
        return "leads outside the source";
    }
    return app_has(folder, inside) ? NULL : "is not a directory of the source";
}

bool app_is_marker(const char *name)
{
    return fnmatch("@(package.json|composer.json|index.php|Gemfile|config.ru|Cargo.toml|pom.xml|"
                   "build.gradle?(.kts)|mix.exs|*.csproj|deno.json?(c)|go.mod|manage.py|"
                   "requirements.txt|pyproject.toml|Pipfile|hugo.@(toml|yaml|yml|json)|"
                   "_config.yml|index.html)",
                   name, FNM_EXTMATCH | FNM_PERIOD) == 0;
}

bool app_find_marker(const char *folder, char out[static APP_WORD_SIZE])
{
    DIR *dir = opendir(folder);

    out[0] = '\0';
    if (dir == NULL) {
        return false;
    }
    for (const struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir)) {
        if (app_is_marker(entry->d_name) && (out[0] == '\0' || strcmp(entry->d_name, out) < 0)) {
            (void)snprintf(out, APP_WORD_SIZE, "%s", entry->d_name);
        }
    }
    (void)closedir(dir);
    return out[0] != '\0';
}

static enum fly_status take_list(const struct app_file *file, const char *key, const char *example,
                                 json_t **out)
{
    const unsigned line = toml_line(&file->toml, file->toml.root, key);
    json_t *list = *out = app_take(file->toml.root, key);
    bool is_valid = list == NULL || (json_is_array(list) && json_array_size(list) <= LIST_MAX);

    for (size_t i = 0; i < json_array_size(list); i++) {
        is_valid = is_valid && json_string_length(json_array_get(list, i)) > 0;
    }
    return is_valid ? FLY_OK
                    : app_file_refuse(file, line,
                                      "%s must be a list of at most %d texts, such as [\"%s\"]",
                                      key, LIST_MAX, example);
}

static enum fly_status take_compose_files(const struct app_file *file, const char *folder,
                                          json_t **out)
{
    const unsigned line = toml_line(&file->toml, file->toml.root, "compose_files");
    const enum fly_status status = take_list(file, "compose_files", "compose.yaml", out);

    for (size_t i = 0; status == FLY_OK && i < json_array_size(*out); i++) {
        const char *path = json_string_value(json_array_get(*out, i));
        if (path[0] == '/' || !app_has(folder, path)) {
            return app_file_refuse(file, line, "compose_files: %.200s is not a file of the source",
                                   path);
        }
    }
    return status;
}

static enum fly_status take_subdirectory(const struct app_file *file, const char *folder,
                                         char out[static APP_WORD_SIZE])
{
    const unsigned line = toml_line(&file->toml, file->toml.root, "subdirectory");

    if (line == 0) {
        return FLY_OK;
    }
    (void)app_take_text(file->toml.root, "subdirectory", out, APP_WORD_SIZE);
    const char *fault = app_directory_fault(folder, out);
    return fault == NULL ? FLY_OK
                         : app_file_refuse(file, line, "subdirectory: '%.200s' %s", out, fault);
}

static enum fly_status take_choices(const struct app_file *file, const char *folder,
                                    struct app_choices *choices)
{
    json_t *root = file->toml.root;
    const char *key = NULL;
    const json_t *value = NULL;
    enum fly_status status = take_compose_files(file, folder, &choices->compose_files);

    status = status == FLY_OK ? take_list(file, "profiles", "web", &choices->profiles) : status;
    status = status == FLY_OK ? take_subdirectory(file, folder, choices->subdirectory) : status;
    app_take_name(file, root, "app");
    memcpy(choices->name, file->app->name, sizeof choices->name);
    choices->other_keys = json_array();
    json_object_foreach(root, key, value)
    {
        (void)json_array_append_new(
            choices->other_keys,
            json_sprintf("%s:%u: %s", file->name, toml_line(&file->toml, root, key), key));
    }
    return status;
}

enum fly_status app_choices_read(struct app_choices *choices, const char *folder,
                                 struct fly_error *error)
{
    static struct app unused;
    struct app_file file = {.app = &unused, .error = error};

    *choices = (struct app_choices){.compose_files = NULL};
    enum fly_status status = app_file_read_toml(&file, folder, CHOICES_FILE);
    if (status != FLY_OK) {
        return status == FLY_NOT_FOUND ? FLY_OK : status;
    }
    app_init(&unused);
    status = take_choices(&file, folder, choices);
    app_fini(&unused);
    toml_fini(&file.toml);
    if (status != FLY_OK) {
        app_choices_fini(choices);
    }
    return status;
}

void app_choices_fini(struct app_choices *choices)
{
    json_decref(choices->compose_files);
    json_decref(choices->profiles);
    json_decref(choices->other_keys);
    *choices = (struct app_choices){.compose_files = NULL};
}

void fly_toml_take_choices(const struct app_file *file)
{
    json_t *root = file->toml.root;
    const json_t *files = json_object_get(root, "compose_files");

    file->app->declines_compose = json_is_array(files) && json_array_size(files) == 0;
    if (file->app->declines_compose) {
        (void)json_object_del(root, "compose_files");
    }
    app_ignore(file, root, "compose_files", "a command or another option overrides it");
    app_ignore(file, root, "profiles", "the app is not a Compose project");
    app_ignore(file, root, "subdirectory", "the directory is already chosen");
}

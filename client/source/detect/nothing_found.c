/* nothing_found - lists the manifests of a directory without a start command. */
#include <dirent.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/advice.h"
#include "client/source/detect/choices.h"
#include "client/source/detect/detect.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

enum { LIST_SIZE = 112 };

#define MORE ", and more"
#define DEPLOY_FILES                                                                               \
    "@([Dd]ockerfile?(.*)|Procfile|fly?(light).toml|?(docker-)compose?([._-]*).y?(a)ml)"

typedef int entry_filter(const struct dirent *entry);

/* The sorted names of the entries that pass the filter. The caller frees the array. */
static json_t *list_entries(const char *directory, entry_filter *filter)
{
    struct dirent **entries = NULL;
    const int count = scandir(directory, &entries, filter, alphasort);
    json_t *names = json_array();

    for (int i = 0; i < count; i++) {
        if (entries[i]->d_name[0] != '.' && app_has(directory, entries[i]->d_name)) {
            (void)json_array_append_new(names, json_string(entries[i]->d_name));
        }
        free(entries[i]);
    }
    free((void *)entries);
    return names;
}

static int is_php(const struct dirent *entry)
{
    return fnmatch("*.php", entry->d_name, 0) == 0;
}

bool detect_find_php_script(const char *folder, char out[static NAME_MAX + 1])
{
    json_t *names = list_entries(folder, is_php);
    const char *first = json_string_value(json_array_get(names, 0));
    const bool found = first != NULL && fly_copy_string(out, NAME_MAX + 1, first);

    json_decref(names);
    return found;
}

const char *detect_find_other_dockerfile(const char *folder)
{
    static const char *const names[] = {"dockerfile", "DockerFile", "Containerfile"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        if (app_has(folder, names[i])) {
            return names[i];
        }
    }
    return NULL;
}

const char *detect_find_nested_dockerfile(const char *folder)
{
    static const char *const names[] = {"docker/Dockerfile",      "docker/dockerfile",
                                        "Docker/Dockerfile",      ".docker/Dockerfile",
                                        "docker/Dockerfile.prod", "docker/Dockerfile.production",
                                        "Dockerfile.prod",        "Dockerfile.production"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        if (app_has(folder, names[i])) {
            return names[i];
        }
    }
    return NULL;
}

static int is_manifest(const struct dirent *entry)
{
    return app_is_marker(entry->d_name) || fnmatch(DEPLOY_FILES, entry->d_name, FNM_EXTMATCH) == 0;
}

static void add_nested_manifests(const char *folder, json_t *paths)
{
    json_t *directories = list_entries(folder, NULL);
    char path[PATH_MAX];

    for (size_t i = 0; i < json_array_size(directories); i++) {
        const char *directory = json_string_value(json_array_get(directories, i));
        (void)snprintf(path, sizeof path, "%s/%s", folder, directory);
        json_t *names = list_entries(path, is_manifest);
        for (size_t k = 0; k < json_array_size(names); k++) {
            (void)json_array_append_new(
                paths,
                json_sprintf("%s/%s", directory, json_string_value(json_array_get(names, k))));
        }
        json_decref(names);
    }
    json_decref(directories);
}

/* Writes "; found A, B", or "". Returns whether a subdirectory has a manifest. */
static bool list_manifests(const char *folder, char out[static LIST_SIZE + sizeof MORE])
{
    json_t *paths = list_entries(folder, is_manifest);
    const size_t at_top = json_array_size(paths);

    add_nested_manifests(folder, paths);
    const size_t count = json_array_size(paths);
    out[0] = '\0';
    for (size_t i = 0; i < count; i++) {
        const size_t size = strlen(out);
        if ((size_t)snprintf(out + size, LIST_SIZE - size, "%s%.100s", i == 0 ? "; found " : ", ",
                             json_string_value(json_array_get(paths, i))) >= LIST_SIZE - size) {
            memcpy(out + size, MORE, sizeof MORE);
            break;
        }
    }
    json_decref(paths);
    return count > at_top;
}

enum fly_status detect_say_nothing_found(const char *folder, struct fly_error *error)
{
    static const char *const others[] = {"captain-definition", "config/deploy.yml"};
    char manifests[LIST_SIZE + sizeof MORE];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(others); i++) {
        if (app_has(folder, others[i])) {
            return fly_error_set(error, FLY_NOT_FOUND,
                                 "%s is not supported: add a Procfile with a line such as web: "
                                 "python3 app.py, or deploy the app's image by name",
                                 others[i]);
        }
    }
    const char *other = detect_find_other_dockerfile(folder);
    if (other != NULL) {
        return fly_error_set(error, FLY_NOT_FOUND,
                             "cannot detect a start command: to build %s, rename it to Dockerfile",
                             other);
    }
    const bool has_nested = list_manifests(folder, manifests);
    return fly_error_set(
        error, FLY_NOT_FOUND,
        "cannot detect a start command: %sadd a Dockerfile, a Compose file, or a "
        "Procfile with a line such as web: ./server; a static site needs an index.html%s%s%s",
        advice_has_command_line() ? "give the command after --, or " : "", manifests,
        has_nested ? "; to deploy one directory, use " : "",
        has_nested ? ADVISE_SETTING("subdirectory", "PATH") : "");
}

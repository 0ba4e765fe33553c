#include "client/apps/app_directory.h"

#include <ctype.h>
#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/lib/config/context.h"
#include "client/source/compose/compose.h"
#include "client/source/detect/app.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/base/json_member.h"

#define MARKS "deployed"

/* --- configuration files --- */

static void name_of_project(const char *directory, char out[static FLY_NAME_SIZE])
{
    const struct compose_request request = {.directory = directory, .any_secret = true};
    struct compose_project project;
    struct fly_error ignored = {0};

    if (compose_find(directory) == NULL || compose_read(&request, &project, &ignored) != FLY_OK) {
        return;
    }
    if (json_object_get(project.origins, "name") != NULL) { /* otherwise it is only a default */
        (void)snprintf(out, FLY_NAME_SIZE, "%s", fly_json_text(project.config, "name"));
    }
    for (char *at = out; *at != '\0'; at++) {
        *at = (char)(isalnum((unsigned char)*at) ? *at : '-');
    }
    compose_free(&project);
}

void app_directory_name(const char *directory, char out[static FLY_NAME_SIZE])
{
    static struct app app;
    struct fly_error ignored = {0};
    char real[PATH_MAX];

    app_init(&app);
    const enum fly_status status = app_find(&app, directory, &ignored);
    memcpy(out, app.name, FLY_NAME_SIZE);
    app_fini(&app);
    if (out[0] == '\0' && (status != FLY_OK || app.image_need == APP_IMAGE_REQUIRED) &&
        realpath(directory, real) != NULL) {
        name_of_project(real, out);
    }
    if (!fly_name_ok(out)) {
        out[0] = '\0';
    }
}

/* --- marks --- */

/* Tells a directory from a later one at the same path. NULL: it does not exist. */
static json_t *identify_directory(const char *path)
{
    struct statx info = {0};

    if (statx(AT_FDCWD, path, 0, STATX_INO | STATX_BTIME, &info) != 0) {
        return NULL;
    }
    const bool born = (info.stx_mask & STATX_BTIME) != 0;
    return json_sprintf("%llu %lld.%09u", (unsigned long long)info.stx_ino,
                        born ? (long long)info.stx_btime.tv_sec : 0,
                        born ? info.stx_btime.tv_nsec : 0);
}

/* `destroyed_ms` also changes when a first deploy fails, which frees the name. */
static json_t *identify_app(const Fly__V1__App *app)
{
    return json_sprintf("%s %llu %lld", app->owner, (unsigned long long)app->generation,
                        (long long)app->destroyed_ms);
}

/* Frees `identity`. */
static bool matches(const json_t *mark, const char *key, json_t *identity)
{
    const bool same = json_equal(json_object_get(mark, key), identity) != 0;

    json_decref(identity);
    return same;
}

bool app_directory_is_marked(const json_t *mark, const Fly__V1__App *app)
{
    return matches(mark, "app_id", identify_app(app));
}

static bool has_directory(const json_t *mark)
{
    return matches(mark, "directory_id", identify_directory(fly_json_text(mark, "directory")));
}

static bool path_of(const char *cluster, const char *app, char out[static SETTINGS_PATH_SIZE])
{
    char name[SETTINGS_PATH_SIZE];

    (void)snprintf(name, sizeof name, MARKS "/%.64s.%.64s.json", cluster, app);
    return fly_name_ok(cluster) && fly_name_ok(app) && context_path(name, out);
}

void app_directory_mark(const char *cluster, const Fly__V1__App *app, const char *directory)
{
    struct fly_error ignored = {0};
    char path[SETTINGS_PATH_SIZE];
    char named[FLY_NAME_SIZE];
    char real[PATH_MAX];
    json_t *mark = NULL;

    if (!path_of(cluster, app->name, path) || !context_is_own(path)) {
        return;
    }
    if (directory != NULL && realpath(directory, real) != NULL) {
        app_directory_name(real, named);
        mark = json_pack("{s:s,s:s,s:o,s:s,s:o,s:s,s:I}", "cluster", cluster, "app", app->name,
                         "app_id", identify_app(app), "directory", real, "directory_id",
                         identify_directory(real), "named", named, "time_ms",
                         (json_int_t)fly_clock_wall_ms());
    }
    char *text = mark != NULL ? json_dumps(mark, JSON_INDENT(2)) : NULL;
    if (text == NULL || context_write_file(path, text, false, &ignored) != FLY_OK) {
        (void)unlink(path);
    }
    free(text);
    json_decref(mark);
}

json_t *app_directory_mark_of(const char *cluster, const char *app)
{
    char path[SETTINGS_PATH_SIZE];
    json_t *mark = path_of(cluster, app, path) ? json_load_file(path, 0, NULL) : NULL;

    if (mark != NULL && !has_directory(mark)) {
        json_decref(mark);
        return NULL;
    }
    return mark;
}

static void insert_by_time(json_t *marks, json_t *mark)
{
    const json_int_t time_ms = json_integer_value(json_object_get(mark, "time_ms"));
    size_t at = 0;

    while (at < json_array_size(marks) &&
           json_integer_value(json_object_get(json_array_get(marks, at), "time_ms")) > time_ms) {
        at++;
    }
    (void)json_array_insert(marks, at, mark);
}

json_t *app_directory_marks(const char *directory)
{
    json_t *marks = json_array();
    char folder[SETTINGS_PATH_SIZE];
    char path[SETTINGS_PATH_SIZE + NAME_MAX + 1];
    char real[PATH_MAX];

    DIR *all =
        realpath(directory, real) != NULL && context_path(MARKS, folder) ? opendir(folder) : NULL;
    if (all == NULL) {
        return marks;
    }
    for (const struct dirent *entry = readdir(all); entry != NULL; entry = readdir(all)) {
        const char *ending = strrchr(entry->d_name, '.');
        (void)snprintf(path, sizeof path, "%s/%s", folder, entry->d_name);
        json_t *mark =
            ending != NULL && strcmp(ending, ".json") == 0 ? json_load_file(path, 0, NULL) : NULL;
        if (strcmp(fly_json_text(mark, "directory"), real) == 0 && has_directory(mark) &&
            fly_name_ok(fly_json_text(mark, "app"))) {
            insert_by_time(marks, mark);
        }
        json_decref(mark);
    }
    (void)closedir(all);
    return marks;
}

#include "client/lib/config/context.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/auth/token_chain.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/file.h"
#include "proto/base/id.h"
#include "proto/base/small_file.h"
#include "proto/base/timeline.h"

enum { FILE_SIZE_MAX = 16384 };

bool context_path(const char *name, char out[static SETTINGS_PATH_SIZE])
{
    const char *xdg = getenv("XDG_CONFIG_HOME");
    const char *home = getenv("HOME");
    int size = -1;

    if (xdg != NULL && xdg[0] == '/') {
        size = snprintf(out, SETTINGS_PATH_SIZE, "%s/flylight/%s", xdg, name);
    } else if (home != NULL && home[0] == '/') {
        size = snprintf(out, SETTINGS_PATH_SIZE, "%s/.config/flylight/%s", home, name);
    }
    return size > 0 && size < SETTINGS_PATH_SIZE;
}

bool context_is_own(const char *path)
{
    char copy[SETTINGS_PATH_SIZE];
    struct stat info;

    (void)snprintf(copy, sizeof copy, "%s", path);
    for (char *at = dirname(copy); strcmp(at, "/") != 0; at = dirname(at)) {
        if (stat(at, &info) == 0) {
            return info.st_uid == geteuid() || (info.st_mode & S_ISVTX) != 0;
        }
        if (errno != ENOENT) {
            break;
        }
    }
    return false;
}

static bool path_of(const char *name, const char *ending, char out[static SETTINGS_PATH_SIZE])
{
    char file[CONTEXT_NAME_SIZE + sizeof "contexts/.json"];

    (void)snprintf(file, sizeof file, "contexts/%.63s%s", name, ending);
    return context_path(file, out);
}

static bool read_used(const char *path, char out[static CONTEXT_NAME_SIZE])
{
    struct fly_error error;

    if (small_file_read(path, SMALL_FILE_PUBLIC, out, CONTEXT_NAME_SIZE, &error) != FLY_OK) {
        return false;
    }
    out[strcspn(out, " \t\r\n")] = '\0';
    return true;
}

void context_current(char out[static CONTEXT_NAME_SIZE])
{
    const char *told = getenv("FLYRPC_CONTEXT");
    char path[SETTINGS_PATH_SIZE];

    out[0] = '\0';
    if (told != NULL && told[0] != '\0') {
        (void)snprintf(out, CONTEXT_NAME_SIZE, "%s", told);
    } else if (context_path("context", path)) {
        (void)read_used(path, out);
    }
}

static enum fly_status unknown(const char *name, struct fly_error *error)
{
    return fly_error_set(error, FLY_NOT_FOUND,
                         "there is no context '%.63s': see 'flyrpc context list'", name);
}

/* A renewal keeps the token's id, and a new login does not. */
static void return_to_previous(const char *name, struct settings *context)
{
    const int64_t now_ms = fly_clock_wall_ms();
    char path[SETTINGS_PATH_SIZE];
    char text[SETTINGS_TOKEN_SIZE];
    struct token_claims saved;
    struct token_claims previous;
    struct fly_error error;

    if (token_claims_peek(context->token, &saved) && timeline_is_ahead(saved.issued_ms, now_ms) &&
        path_of(name, ".last", path) &&
        small_file_read(path, SMALL_FILE_OWNER, text, sizeof text, &error) == FLY_OK &&
        token_claims_peek(text, &previous) && strcmp(previous.id, saved.id) == 0 &&
        previous.issued_ms <= now_ms && now_ms < previous.expires_ms) {
        (void)fly_copy_string(context->token, sizeof context->token, text);
    }
    explicit_bzero(text, sizeof text);
}

enum fly_status context_read(const char *name, struct settings *out, struct fly_error *error)
{
    char path[SETTINGS_PATH_SIZE];
    char text[FILE_SIZE_MAX];

    if (!fly_name_ok(name) || !path_of(name, ".json", path)) {
        return unknown(name, error);
    }
    enum fly_status status = small_file_read(path, SMALL_FILE_OWNER, text, sizeof text, error);
    if (status == FLY_OK) {
        status = settings_parse((struct fly_bytes){(const uint8_t *)text, strlen(text)}, path, out,
                                error);
    }
    if (status == FLY_OK) {
        return_to_previous(name, out);
    }
    explicit_bzero(text, sizeof text);
    return status == FLY_NOT_FOUND ? unknown(name, error) : status;
}

static int in_order(const void *a, const void *b)
{
    return strcmp(a, b);
}

size_t context_names(char out[static CONTEXTS_MAX][CONTEXT_NAME_SIZE])
{
    char path[SETTINGS_PATH_SIZE];
    DIR *folder = context_path("contexts", path) ? opendir(path) : NULL;
    const struct dirent *entry;
    size_t count = 0;

    while (folder != NULL && count < CONTEXTS_MAX && (entry = readdir(folder)) != NULL) {
        char name[sizeof entry->d_name];
        (void)snprintf(name, sizeof name, "%s", entry->d_name);
        char *ending = strrchr(name, '.');
        if (ending != NULL && strcmp(ending, ".json") == 0) {
            *ending = '\0';
            if (fly_name_ok(name)) {
                (void)fly_copy_string(out[count++], CONTEXT_NAME_SIZE, name);
            }
        }
    }
    if (folder != NULL) {
        (void)closedir(folder);
    }
    qsort(out, count, sizeof out[0], in_order);
    return count;
}

/* --- writing --- */

static enum fly_status cannot(const char *path, struct fly_error *error)
{
    return fly_error_set(error, FLY_INTERNAL, "cannot write %s: %s", path, strerror(errno));
}

/* The folders on the way to it. */
static void make_folders(const char *path)
{
    char folder[SETTINGS_PATH_SIZE];

    (void)snprintf(folder, sizeof folder, "%s", path);
    for (char *c = strchr(folder + 1, '/'); c != NULL; c = strchr(c + 1, '/')) {
        *c = '\0';
        (void)mkdir(folder, 0700);
        *c = '/';
    }
}

enum fly_status context_write_file(const char *path, const char *text, bool durable,
                                   struct fly_error *error)
{
    const struct fly_replacement how = {.mode = 0600,
                                        .durability = durable ? FILE_SYNC_CONTENT : FILE_SYNC_NONE};

    make_folders(path);
    return fly_file_replace(AT_FDCWD, path, text, strlen(text), &how) ? FLY_OK
                                                                      : cannot(path, error);
}

enum fly_status context_write(const char *name, const struct settings *settings, const char *ca_pem,
                              struct fly_error *error)
{
    char path[SETTINGS_PATH_SIZE];
    char ca[SETTINGS_PATH_SIZE];

    if (!fly_name_ok(name)) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "invalid context name '%.63s': must be 1 to 63 characters from a-z, 0-9 and -", name);
    }
    if (!path_of(name, ".json", path) || !path_of(name, ".pem", ca)) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "cannot save the context: set HOME or XDG_CONFIG_HOME to a directory");
    }
    enum fly_status status = ca_pem != NULL ? context_write_file(ca, ca_pem, true, error) : FLY_OK;
    if (status != FLY_OK) {
        return status;
    }
    json_t *root =
        json_pack("{ss,ss,ss}", "addr", settings->addr, "token", settings->token, "ca", ca);
    char *text = root != NULL ? json_dumps(root, JSON_INDENT(2)) : NULL;
    FLY_CHECK(text != NULL);
    json_decref(root);
    status = context_write_file(path, text, true, error);
    explicit_bzero(text, strlen(text));
    free(text);
    return status;
}

void context_keep_previous(const char *name, const char *token)
{
    char path[SETTINGS_PATH_SIZE];
    struct fly_error error;

    if (path_of(name, ".last", path)) {
        (void)context_write_file(path, token, false, &error);
    }
}

enum fly_status context_use(const char *name, struct fly_error *error)
{
    char path[SETTINGS_PATH_SIZE];
    char text[CONTEXT_NAME_SIZE + 1];
    struct settings settings;
    enum fly_status status = context_read(name, &settings, error);

    explicit_bzero(&settings, sizeof settings);
    if (status != FLY_OK) {
        return status;
    }
    (void)snprintf(text, sizeof text, "%s\n", name);
    FLY_CHECK(context_path("context", path));
    return context_write_file(path, text, true, error);
}

enum fly_status context_remove(const char *name, struct fly_error *error)
{
    static const char *const endings[] = {".json", ".pem", ".tried", ".last"};
    char path[SETTINGS_PATH_SIZE];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(endings); i++) {
        if (!fly_name_ok(name) || !path_of(name, endings[i], path)) {
            return unknown(name, error);
        }
        if (unlink(path) != 0 && errno != ENOENT) {
            return cannot(path, error);
        }
    }
    char used[CONTEXT_NAME_SIZE] = "";
    if (context_path("context", path) && read_used(path, used) && strcmp(used, name) == 0) {
        (void)unlink(path);
    }
    return FLY_OK;
}

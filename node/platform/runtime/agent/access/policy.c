#include "node/platform/runtime/agent/access/policy.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/model/container/capability.h"
#include "proto/model/container/container.h"

#define REFUSE(...) fly_error_set(error, FLY_PERMISSION_DENIED, __VA_ARGS__)

enum { FILE_MAX = 256 << 10 };

void policy_free(struct host_access *policy)
{
    for (size_t i = 0; i < policy->count; i++) {
        free(policy->items[i]);
    }
    free((void *)policy->items);
    *policy = (struct host_access){.count = 0};
}

/* Takes over `item`. */
static void append(struct host_access *policy, char *item)
{
    char **items = (char **)reallocarray((void *)policy->items, policy->count + 1, sizeof *items);

    FLY_CHECK(items != NULL && item != NULL);
    items[policy->count++] = item;
    policy->items = items;
}

static enum fly_status add_path(struct host_access *policy, const char *key, const char *value,
                                struct fly_error *error)
{
    struct host_access_path p;
    char item[PATH_MAX];
    char path[PATH_MAX];

    (void)snprintf(item, sizeof item, "%s=%s", key, value);
    FLY_CHECK(host_access_parse_path(item, &p));
    const size_t size = p.size > 1 && p.path[p.size - 1] == '/' ? p.size - 1 : p.size;
    (void)snprintf(path, sizeof path, "%.*s", (int)size, p.path);
    if (!container_path_ok(path) || strstr(path, ":ro") != NULL || strstr(path, ":rw") != NULL ||
        strstr(path, ":host-ids") != NULL) {
        return REFUSE("%s: '%.80s' must be an absolute path%s", key, value,
                      p.device ? "" : ", optionally followed by :ro and then :host-ids");
    }
    char *clean = NULL;
    FLY_CHECK(asprintf(&clean, "%s=%s%s", key, path, p.path + p.size) > 0);
    append(policy, clean);
    return FLY_OK;
}

static enum fly_status add_capability(struct host_access *policy, const char *value,
                                      struct fly_error *error)
{
    const uint64_t set = capability_parse(value);
    char *item = NULL;

    if (set == 0) {
        return REFUSE("capabilities: unknown capability '%.64s'", value);
    }
    const char *name =
        set == CAPABILITY_ALL ? "ALL" : capability_name((unsigned)__builtin_ctzll(set));
    FLY_CHECK(asprintf(&item, "capabilities=%s", name) > 0);
    append(policy, item);
    return FLY_OK;
}

static enum fly_status add_setting(struct host_access *policy, const char *key, const json_t *value,
                                   struct fly_error *error)
{
    const bool capabilities = strcmp(key, "capabilities") == 0;
    enum fly_status status = FLY_OK;

    if (strcmp(key, "privileged") == 0 || strcmp(key, "host_network") == 0) {
        if (json_is_true(value)) {
            append(policy, strdup(key));
        }
        return json_is_boolean(value) ? FLY_OK : REFUSE("%s must be true or false", key);
    }
    if (!capabilities && strcmp(key, "paths") != 0 && strcmp(key, "devices") != 0) {
        return REFUSE("unknown setting '%.40s': use paths, devices, capabilities, privileged or "
                      "host_network",
                      key);
    }
    if (!json_is_array(value)) {
        return REFUSE("%s must be a list of strings", key);
    }
    if (policy->count + json_array_size(value) > HOST_ACCESS_ITEMS_MAX) {
        return REFUSE("the file is limited to %d entries", HOST_ACCESS_ITEMS_MAX);
    }
    for (size_t i = 0; status == FLY_OK && i < json_array_size(value); i++) {
        const char *text = json_string_value(json_array_get(value, i));
        status = text == NULL   ? REFUSE("%s must be a list of strings", key)
                 : capabilities ? add_capability(policy, text, error)
                                : add_path(policy, key, text, error);
    }
    return status;
}

enum fly_status policy_parse(const char *text, size_t size, struct host_access *out,
                             struct fly_error *error)
{
    json_error_t wrong;
    json_t *all = json_loadb(text, size, JSON_REJECT_DUPLICATES, &wrong);
    enum fly_status status = all == NULL ? REFUSE("line %d: %.100s", wrong.line, wrong.text)
                             : json_is_object(all) ? FLY_OK
                                                   : REFUSE("expected a JSON object");
    const char *key = NULL;
    json_t *value = NULL;

    *out = (struct host_access){.count = 0};
    json_object_foreach(all, key, value)
    {
        status = status == FLY_OK ? add_setting(out, key, value, error) : status;
    }
    json_decref(all);
    if (status != FLY_OK) {
        policy_free(out);
    }
    return status;
}

/* In a sticky directory such as /tmp, other users cannot replace root's files. */
static enum fly_status check_owners(const char *file, struct fly_error *error)
{
    char path[PATH_MAX];
    struct stat info;

    (void)snprintf(path, sizeof path, "%s", file);
    for (char *end = path + strlen(path); end != NULL && end != path; end = strrchr(path, '/')) {
        *end = '\0';
        if (lstat(path, &info) != 0) {
            return REFUSE("%.100s: %s", path, strerror(errno));
        }
        const bool exempt =
            S_ISLNK(info.st_mode) || (S_ISDIR(info.st_mode) && (info.st_mode & S_ISVTX) != 0);
        if (info.st_uid != 0 || (!exempt && (info.st_mode & (S_IWGRP | S_IWOTH)) != 0)) {
            return REFUSE("%.100s must belong to root and be writable only by root", path);
        }
    }
    return FLY_OK;
}

static enum fly_status read_file(const char *path, struct host_access *out, struct fly_error *error)
{
    size_t size = 0;
    char *text = fly_file_load(AT_FDCWD, path, FILE_FOLLOW | FILE_NONBLOCK, FILE_MAX - 1, &size);

    if (text == NULL) {
        return errno == EFBIG ? REFUSE("the file is limited to %d KiB", FILE_MAX >> 10)
                              : REFUSE("%s", strerror(errno));
    }
    const enum fly_status status = policy_parse(text, size, out, error);
    free(text);
    return status;
}

enum fly_status policy_read(const char *file, struct host_access *out, struct fly_error *error)
{
    char real[PATH_MAX];

    *out = (struct host_access){.count = 0};
    if (realpath(file, real) == NULL) {
        return errno == ENOENT ? FLY_OK : REFUSE("%.100s: %s", file, strerror(errno));
    }
    return check_owners(file, error) == FLY_OK && check_owners(real, error) == FLY_OK &&
                   read_file(real, out, error) == FLY_OK
               ? FLY_OK
               : fly_error_wrap(error, "%.100s", file);
}

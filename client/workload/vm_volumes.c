#include "client/workload/vm_volumes.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/command.h"
#include "client/lib/output/text.h"
#include "proto/base/shell_word.h"
#include "proto/base/time.h"
#include "proto/model/mounts.h"

static _Noreturn void refuse(const char *value)
{
    command_usage("--volume: invalid volume '%.80s': expected a name and a mount path, such as "
                  "data:/var/lib/db, or data:/var/lib/db:2GB to set the size of a new volume",
                  value);
}

/* `rest` follows the path: at most one size and one mode, each after a colon. */
static void take_suffixes(const char *value, const char *rest, Fly__V1__Volume *volume)
{
    bool has_mode = false;

    while (*rest++ == ':') {
        char word[41];
        uint64_t size = 0;
        const size_t length = strcspn(rest, ":");
        (void)snprintf(word, sizeof word, "%.*s", (int)length, rest);
        rest += length;
        const bool mode = strcmp(word, "ro") == 0 || strcmp(word, "rw") == 0;
        if (!mode && (length >= sizeof word || !fly_size_parse(word, &size))) {
            command_usage("--volume: '%s' in '%.80s' is not ro, rw or a size such as 2GB; a path "
                          "cannot contain ':'",
                          word, value);
        }
        if (mode ? has_mode : volume->size_bytes != 0) {
            command_usage("--volume: '%.80s' has more than one %s", value, mode ? "mode" : "size");
        }
        if (mode) {
            has_mode = true;
            volume->read_only = strcmp(word, "ro") == 0;
        } else if (size < WORKLOAD_DISK_MIN || size > WORKLOAD_DISK_MAX) {
            command_usage("--volume: '%s' is not a size from 10MB to 10TB such as 2 (GB) or 500MB",
                          word);
        } else {
            volume->size_bytes = size;
        }
    }
}

/* Refuses a path that is probably not the directory that the user meant. */
static void check_path(const char *path)
{
    char closed[WORKLOAD_PATH_MAX + 2];
    const char *comma = strrchr(path, ',');

    (void)snprintf(closed, sizeof closed, "%s/", path);
    if (strstr(path, "//") != NULL || strstr(closed, "/./") != NULL ||
        strstr(closed, "/../") != NULL) {
        command_usage("--volume: write the path '%.80s' without '//', '.' and '..'", path);
    }
    if (path[strlen(path) - 1] == ' ') {
        command_usage("--volume: the path '%.80s' ends with a space", path);
    }
    if (comma != NULL && (strcmp(comma, ",ro") == 0 || strcmp(comma, ",rw") == 0 ||
                          strcmp(comma, ",readonly") == 0)) {
        command_usage("--volume: '%.80s': a mode follows a colon, as in data:/srv:ro", path);
    }
}

void vm_volumes_take(struct vm_volumes *volumes, const char *value)
{
    const char *colon = strchr(value, ':');

    if (volumes->count == WORKLOAD_VOLUMES_MAX) {
        command_usage("--volume: a VM can have at most %d volumes", WORKLOAD_VOLUMES_MAX);
    }
    if (colon != NULL && strchr("/.~", value[0]) != NULL) {
        command_usage("--volume: '%.80s' names a host directory, which cannot be mounted: use a "
                      "named volume, such as data:/var/lib/db",
                      value);
    }
    if (colon == NULL || colon - value >= FLY_NAME_SIZE) {
        refuse(value);
    }
    char *name = volumes->names[volumes->count];
    char *path = volumes->paths[volumes->count];
    Fly__V1__Volume *volume = &volumes->volumes[volumes->count];
    fly__v1__volume__init(volume);
    size_t size = strcspn(colon + 1, ":");
    if (size == 0 || size > WORKLOAD_PATH_MAX) {
        refuse(value);
    }
    memcpy(name, value, (size_t)(colon - value));
    name[colon - value] = '\0';
    memcpy(path, colon + 1, size);
    path[size] = '\0';
    if (!volume_name_ok(name) || path[0] != '/') {
        refuse(value);
    }
    while (size > 1 && path[size - 1] == '/') { /* as a shell completes it */
        path[--size] = '\0';
    }
    check_path(path);
    take_suffixes(value, colon + 1 + strcspn(colon + 1, ":"), volume);
    volume->name = name;
    volume->path = path;
    volumes->given[volumes->count] = value;
    volumes->list[volumes->count++] = volume;
}

bool vm_volumes_states_mode(const char *value)
{
    for (const char *at = strchr(value, ':'); at != NULL; at = strchr(at + 1, ':')) {
        if (strcspn(at + 1, ":") == 2 &&
            (strncmp(at, ":ro", 3) == 0 || strncmp(at, ":rw", 3) == 0)) {
            return true;
        }
    }
    return false;
}

void vm_volumes_put_options(const struct vm_volumes *volumes)
{
    for (size_t i = 0; i < volumes->count; i++) {
        (void)fputs(" --volume ", stderr);
        text_put_shell_word(stderr, volumes->given[i]);
    }
}

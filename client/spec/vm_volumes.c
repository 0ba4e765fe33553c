#include "client/spec/vm_volumes.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/command.h"
#include "client/lib/output/text.h"
#include "proto/base/id.h"
#include "proto/base/time.h"

static _Noreturn void refuse(const char *value)
{
    command_usage("--volume: '%.80s' is not a name and a place in the VM, such as "
                  "data:/var/lib/db, or data:/var/lib/db:2GB for a new one of that size",
                  value);
}

/* A size behind the path; what is none belongs to the path. */
static size_t take_size(const char *path, Fly__V1__Volume *volume)
{
    const char *colon = strrchr(path, ':');
    uint64_t size = 0;

    if (colon == NULL || !fly_size_parse(colon + 1, &size)) {
        return strlen(path);
    }
    if (size < WORKLOAD_DISK_MIN || size > WORKLOAD_DISK_MAX) {
        command_usage("--volume: '%.40s' is not a size from 10MB to 10TB such as 2 (GB) or 500MB",
                      colon + 1);
    }
    volume->size_bytes = size;
    return (size_t)(colon - path);
}

void vm_volumes_take(struct vm_volumes *volumes, const char *value)
{
    const char *colon = strchr(value, ':');

    if (volumes->count == WORKLOAD_VOLUMES_MAX) {
        command_usage("--volume: a VM may have %d", WORKLOAD_VOLUMES_MAX);
    }
    if (colon == NULL || colon - value >= FLY_NAME_SIZE) {
        refuse(value);
    }
    char *name = volumes->names[volumes->count];
    char *path = volumes->paths[volumes->count];
    Fly__V1__Volume *volume = &volumes->volumes[volumes->count];
    fly__v1__volume__init(volume);
    size_t size = take_size(colon + 1, volume);
    if (size == 0 || size > WORKLOAD_PATH_MAX) {
        refuse(value);
    }
    memcpy(name, value, (size_t)(colon - value));
    memcpy(path, colon + 1, size);
    if (!fly_name_ok(name) || path[0] != '/') {
        refuse(value);
    }
    while (size > 1 && path[size - 1] == '/') { /* as a shell completes it */
        path[--size] = '\0';
    }
    volume->name = name;
    volume->path = path;
    volumes->given[volumes->count] = value;
    volumes->list[volumes->count++] = volume;
}

void vm_volumes_put_options(const struct vm_volumes *volumes)
{
    for (size_t i = 0; i < volumes->count; i++) {
        (void)fputs(" --volume ", stderr);
        text_put_shell_word(stderr, volumes->given[i]);
    }
}

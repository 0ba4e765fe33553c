/*
 * witness - tells a volume that has vanished from one that never existed, so that a VM does not
 * start on an empty replacement. A volume vanishes when its disk is not mounted, for example.
 */
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/agent/volume/volume.h"
#include "node/platform/runtime/keeper/fs/volume.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

enum { PATH_SIZE = PATH_MAX + VOLUME_PATH_SIZE, PAGE_BYTES = 16 << 10 };

static const char *path_of(const struct agent *a, const char *owner, const char *name,
                           char out[static PATH_SIZE])
{
    (void)snprintf(out, PATH_SIZE, "%s/" VOLUME_WITNESS, a->dir, owner, name);
    return out;
}

void volume_witness_add(const struct agent *a, const char *owner, const char *name)
{
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/" VOLUME_WITNESSES, a->dir);
    (void)mkdir(path, 0700);
    (void)mknod(path_of(a, owner, name, path), S_IFREG | 0600, 0);
}

void volume_witness_drop(const struct agent *a, const char *owner, const char *name)
{
    char path[PATH_SIZE];

    (void)unlink(path_of(a, owner, name, path));
}

/* Cuts the text at the separator, and returns the name behind it. NULL: a name is invalid. */
static char *split(char *text, char separator)
{
    char *name = strchr(text, separator);

    if (name == NULL) {
        return NULL;
    }
    *name++ = '\0';
    return fly_name_ok(text) && volume_name_ok(name) ? name : NULL;
}

void volumes_expect(struct agent *a, struct fly_bytes lines, uint64_t ticket)
{
    char *text = strndup(lines.size > 0 ? (const char *)lines.data : "", lines.size);

    FLY_CHECK(text != NULL);
    for (char *rest = text, *owner; (owner = strsep(&rest, "\n")) != NULL;) {
        const char *name = split(owner, '/');
        if (name != NULL) {
            volume_witness_add(a, owner, name);
        }
    }
    free(text);
    a->hooks.told(a->hooks.user, ticket, &(struct agent_told){.have = 0});
}

/* An import that has made the directory may still fail. */
static bool is_present(const struct agent *a, const char *owner, const char *name)
{
    char path[VOLUME_PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/%s/" VOLUME_IMPORTING, owner, name);
    const bool is_importing = folder_has(&a->volumes.dir, path);
    (void)snprintf(path, sizeof path, "%s/%s%s", owner, name, is_importing ? "/disk" : "");
    return folder_has(&a->volumes.dir, path);
}

void volumes_tell_vanished(struct agent *a, uint64_t cursor, uint64_t ticket)
{
    uint8_t page[PAGE_BYTES + 2 * VOLUME_PATH_SIZE];
    struct agent_told told = {.bytes.data = page};
    Fly__V1__VolumesReply reply = FLY__V1__VOLUMES_REPLY__INIT;
    Fly__V1__HostVolume volume = FLY__V1__HOST_VOLUME__INIT;
    Fly__V1__HostVolume *pointer = &volume;
    struct dirent **entries = NULL;
    char path[PATH_SIZE];

    reply.volumes = &pointer;
    reply.n_volumes = 1;
    (void)snprintf(path, sizeof path, "%s/" VOLUME_WITNESSES, a->dir);
    const int count = scandir(path, &entries, NULL, alphasort);
    for (int i = 0; i < count; i++) {
        if ((uint64_t)i >= cursor && told.bytes.size < PAGE_BYTES) {
            volume.subject = entries[i]->d_name;
            volume.name = split(volume.subject, ' ');
            if (volume.name != NULL && !is_present(a, volume.subject, volume.name)) {
                told.bytes.size += fly__v1__volumes_reply__pack(&reply, page + told.bytes.size);
            }
            told.have = (uint64_t)i + 1;
            told.comes = i + 1 < count;
        }
        free(entries[i]);
    }
    free((void *)entries);
    a->hooks.told(a->hooks.user, ticket, &told);
}

enum fly_status volumes_check_present(const struct agent *a, const Fly__V1__Workload *w,
                                      struct fly_error *error)
{
    char path[PATH_SIZE];

    for (size_t i = 0; i < w->n_volumes; i++) {
        const char *name = w->volumes[i]->name;
        if (access(path_of(a, w->owner, name, path), F_OK) == 0 && !is_present(a, w->owner, name)) {
            return fly_error_set(error, FLY_FAILED_PRECONDITION,
                                 "volume '%s' has vanished from the host: mount its disk, restore "
                                 "a backup, or replace it with `flyrpc volume import`",
                                 name);
        }
    }
    return FLY_OK;
}

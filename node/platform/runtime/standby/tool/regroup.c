#include "node/platform/runtime/standby/tool/regroup.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/standby/tool/old.h"
#include "node/platform/runtime/standby/tool/tracker.h"

static bool includes(const Fly__V1__StandbyCopy *copy, const char *volume)
{
    for (size_t i = 0; i < copy->n_volumes; i++) {
        if (strcmp(copy->volumes[i], volume) == 0) {
            return true;
        }
    }
    return false;
}

/* The group as it will be. */
static struct group with_volumes(const struct group *g, const Fly__V1__StandbyCopy *wanted,
                                 Fly__V1__StandbyCopy *copy)
{
    struct group next = *g;

    *copy = *g->copy;
    copy->volumes = wanted->volumes;
    copy->n_volumes = wanted->n_volumes;
    next.copy = copy;
    if (!layout_names_ok(copy)) {
        fail("invalid order");
    }
    return next;
}

static bool is_live(const struct group *g, size_t volume)
{
    char path[PATH_MAX];

    return access(group_path(g, volume, PLACE_LIVE, "disk", path), F_OK) == 0 || errno != ENOENT;
}

/* Rounds and hashes identify a volume by its position. */
static void remove_transfers(void)
{
    layout_remove(AT_FDCWD, LAYOUT_IN);
    layout_remove(AT_FDCWD, LAYOUT_OUT);
}

static void sync_disk(void)
{
    const int fd = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    require(fd >= 0 && syncfs(fd) == 0, "sync the copy's directory");
    (void)close(fd);
}

void regroup_primary(const struct group *g, const Fly__V1__StandbyCopy *wanted)
{
    Fly__V1__StandbyCopy copy;
    const struct group next = with_volumes(g, wanted, &copy);

    for (size_t i = 0; i < copy.n_volumes; i++) {
        if (!includes(g->copy, copy.volumes[i]) && !is_live(&next, i)) {
            fail_because(CAUSE(VOLUME_MISSING), "volume '%s' does not exist on the host",
                         copy.volumes[i]);
        }
    }
    tracker_release(g);
    remove_transfers();
    group_store(&next);
}

static void create_empty_image(const struct group *g, size_t volume)
{
    char path[PATH_MAX];

    require(
        (mkdir("volumes", 0700) == 0 || errno == EEXIST) &&
            (mkdir(group_path(g, volume, PLACE_PARKED, "", path), 0700) == 0 || errno == EEXIST),
        "create the standby's directory");
    const int fd = open(group_path(g, volume, PLACE_PARKED, "disk", path),
                        O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    require(fd >= 0, "create the standby's image");
    (void)close(fd);
}

/* The state first gives up every image that is deleted or emptied, and only then names the new
 * ones. A crash therefore never leaves a state that trusts a wrong image. */
void regroup_standby(const struct group *g, const Fly__V1__StandbyCopy *wanted)
{
    const Fly__V1__StandbyCopy before = *g->copy;
    Fly__V1__StandbyCopy copy;
    const struct group next = with_volumes(g, wanted, &copy);

    if (copy_roster(before.volumes, before.n_volumes) ==
        copy_roster(wanted->volumes, wanted->n_volumes)) {
        return;
    }
    for (size_t i = 0; i < copy.n_volumes; i++) {
        if (!includes(&before, copy.volumes[i]) && is_live(&next, i)) {
            fail("the host has another volume named '%s'", copy.volumes[i]);
        }
    }
    for (size_t i = 0; i < before.n_volumes; i++) {
        if (!includes(wanted, before.volumes[i])) {
            old_keep_snapshots(g, i);
        }
    }
    remove_transfers();
    const size_t kept = copy_narrow(g->copy, wanted->volumes, wanted->n_volumes);
    group_store(g);
    for (size_t i = 0; i < before.n_volumes; i++) {
        if (!includes(wanted, before.volumes[i])) {
            group_delete_parked(before.volumes[i]);
        }
    }
    for (size_t i = kept; i < copy.n_volumes; i++) {
        create_empty_image(&next, i);
    }
    sync_disk();
    g->copy->volumes = wanted->volumes;
    g->copy->n_volumes = wanted->n_volumes;
    group_store(g);
}

void regroup_leave_out(const struct group *g, const Fly__V1__StandbyCopy *staying)
{
    static char *rest[STANDBY_VOLUMES_MAX];
    static char *left[STANDBY_VOLUMES_MAX];
    Fly__V1__StandbyCopy copy = *g->copy;
    struct group part = *g;
    size_t count = 0;

    part.copy = &copy;
    copy.volumes = left;
    copy.n_volumes = 0;
    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        char *volume = g->copy->volumes[i];
        *(includes(staying, volume) ? &left[copy.n_volumes++] : &rest[count++]) = volume;
    }
    if (copy.n_volumes > 0 && count > 0) {
        group_put(&part, PLACE_LIVE);
        group_mark(&part, false);
        g->copy->volumes = rest;
        g->copy->n_volumes = count;
    }
}

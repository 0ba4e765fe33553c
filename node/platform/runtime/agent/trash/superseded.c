/*
 * A release that no rollback, replica or trash entry can use normally waits for the next sweep.
 * This module deletes it at once, so that a full host neither empties its trash nor refuses a
 * deploy for the sake of such a release. Shell.
 *
 * The agent only renames the files, and a child deletes them. That can take minutes on a slow disk,
 * and the agent's loop must meanwhile start VMs and copy volumes.
 */
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "node/platform/runtime/agent/trash/trash.h"
#include "node/platform/runtime/trash/reclaim.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/base/log.h"

#define UNUSED "new-unused-" /* after a crash, the sweeps remove such names */

enum {
    ASKED_S = 2, /* a launch asks for its files before it stores its workload */
    HEX_SIZE = 2 * FLY_WORKLOAD_SIZE + 1,
    NAME_SIZE = 2 * HEX_SIZE,
    WAIT_MS = 500, /* most deletions end sooner, and the caller then has the space */
};

/* A directory or a layer, as one workload uses it. */
struct part {
    struct fly_workload workload;
    char hex[HEX_SIZE];
    int64_t stored_s; /* when the workload was last stored or dropped */
    bool is_layer;
    bool is_needed;
};

struct survey {
    struct agent *agent;
    int64_t began_s;
    struct releases releases;
    struct part *parts;
    size_t count;
};

static void add_part(struct survey *s, struct part part, ProtobufCBinaryData digest)
{
    if (digest.len == FLY_WORKLOAD_SIZE) {
        fly_hex_encode(digest.data, digest.len, part.hex);
        s->parts = reallocarray(s->parts, s->count + 1, sizeof part);
        FLY_CHECK(s->parts != NULL);
        s->parts[s->count++] = part;
    }
}

static bool is_young(const struct survey *s, const struct stat *info)
{
    return llabs(s->began_s - info->st_mtim.tv_sec) <= ASKED_S;
}

static void add_workload(void *user, const struct fly_workload *digest, const Fly__V1__Workload *w,
                         const struct stat *info)
{
    struct survey *s = user;
    struct part part = {.workload = *digest,
                        .stored_s = info->st_ctim.tv_sec,
                        .is_needed = w->release == NULL || is_young(s, info) ||
                                     store_uses(s->agent, digest) > 0 ||
                                     releases_keep(&s->releases, digest)};

    add_part(s, part, w->folder);
    part.is_layer = true;
    for (size_t i = 0; w->image != NULL && i < w->image->n_layers; i++) {
        add_part(s, part, w->image->layers[i]->digest);
    }
}

/* A deploy that was told that the host has a part relies on it while it uploads the others. Such a
 * part is newer than every workload that uses it. */
static bool may_delete(const struct survey *s, const struct part *part)
{
    const struct agent *a = s->agent;
    struct stat info;

    if (fstatat(part->is_layer ? a->layers.blobs.fd : a->folders.dir.fd, part->hex, &info, 0) !=
            0 ||
        is_young(s, &info)) {
        return false;
    }
    bool is_promised = llabs(s->began_s - info.st_mtim.tv_sec) <= AGENT_UNUSED_S;
    for (size_t i = 0; i < s->count; i++) {
        if (strcmp(s->parts[i].hex, part->hex) != 0) {
            continue;
        }
        if (s->parts[i].is_needed) {
            return false;
        }
        is_promised = is_promised && info.st_mtim.tv_sec > s->parts[i].stored_s;
    }
    return !is_promised;
}

/* A stored workload must have all of its files. The sweep removes the variables. */
static void forget_users(const struct survey *s, const struct part *part)
{
    char name[HEX_SIZE];

    for (size_t i = 0; i < s->count; i++) {
        if (strcmp(s->parts[i].hex, part->hex) == 0) {
            fly_hex_encode(s->parts[i].workload.bytes, FLY_WORKLOAD_SIZE, name);
            store_remove(s->agent, &s->parts[i].workload, name);
        }
    }
}

/* These return the least that the part occupies, and 0 if the part stays. */
static uint64_t discard_directory(const struct agent *a, const struct part *part)
{
    const int dir = a->folders.dir.fd;
    const uint64_t bytes = repack_size(a, part->hex);
    char name[NAME_SIZE];

    (void)snprintf(name, sizeof name, UNUSED "%.32s", part->hex);
    return renameat(dir, part->hex, dir, name) != 0 ? 0 : bytes > 0 ? bytes : 1;
}

/* flylayer may still be reading the archive of a layer that has no directory. */
static uint64_t discard_layer(const struct agent *a, const struct part *part)
{
    const struct layers *l = &a->layers;
    char name[NAME_SIZE];
    struct stat archive;

    (void)snprintf(name, sizeof name, UNUSED "%.32s", part->hex);
    if (fstatat(l->blobs.fd, part->hex, &archive, 0) != 0 ||
        renameat(l->unpacked.fd, part->hex, l->dir.fd, name) != 0) {
        return 0;
    }
    (void)snprintf(name, sizeof name, "%s" LAYER_FOLDERS, part->hex);
    (void)unlinkat(l->unpacked.fd, name, 0);
    (void)snprintf(name, sizeof name, UNUSED "%.32s.tar", part->hex);
    if (renameat(l->blobs.fd, part->hex, l->dir.fd, name) != 0) {
        (void)unlinkat(l->blobs.fd, part->hex, 0);
    }
    return 2 * (uint64_t)archive.st_size;
}

static uint64_t discard_all(struct agent *a)
{
    struct survey s = {.agent = a, .began_s = fly_clock_wall_ms() / 1000};
    uint64_t bytes = 0;

    FLY_CHECK(pthread_mutex_lock(&a->lock) == 0);
    const bool knows_vms = a->settled;
    FLY_CHECK(pthread_mutex_unlock(&a->lock) == 0);
    const bool knows_all =
        knows_vms && releases_find(a, "", &s.releases) && store_each(a, add_workload, &s);
    for (size_t i = 0; knows_all && i < s.count; i++) {
        const struct part *part = &s.parts[i];
        if (!part->is_needed && may_delete(&s, part)) {
            repack_close(a);
            forget_users(&s, part);
            bytes += part->is_layer ? discard_layer(a, part) : discard_directory(a, part);
        }
    }
    releases_free(&s.releases);
    free(s.parts);
    return bytes;
}

/* --- the child that deletes --- */

static uint64_t read_free_bytes(const struct agent *a)
{
    struct statvfs fs;

    return fstatvfs(a->folders.dir.fd, &fs) == 0 ? (uint64_t)fs.f_bavail * fs.f_frsize : 0;
}

/* A file system may free the blocks only with its next commit, which `sync` requests. */
static void start_child(struct agent_trash *t)
{
    static const char script[] =
        "cd \"$0\" && rm -rf images/" UNUSED "* folders/" UNUSED "*; exec sync folders";
    const char *const argv[] = {"sh", "-c", script, t->agent->dir, NULL};

    t->superseded.has_more = t->superseded.child.watch.fd >= 0;
    if (!t->superseded.has_more) {
        (void)child_run(&t->superseded.child, argv, "/dev/null");
    }
}

static void on_deleted(struct child_run *child, int status)
{
    struct agent_trash *t = FLY_CONTAINER(child, struct agent_trash, superseded.child);

    (void)status;
    if (t->superseded.has_more) {
        start_child(t);
    }
    if (t->superseded.tools.fd >= 0) {
        loop_change(child->loop, &t->superseded.tools, EPOLLIN);
    }
}

static bool outlasts(const struct superseded *s, int wait_ms)
{
    struct pollfd end = {.fd = s->child.watch.fd, .events = POLLIN};

    return end.fd >= 0 && (s->has_more || poll(&end, 1, wait_ms) != 1);
}

uint64_t superseded_pending_bytes(const struct agent *a)
{
    const struct superseded *s = &a->trash->superseded;

    if (!outlasts(s, 0)) {
        return 0;
    }
    const uint64_t free_bytes = read_free_bytes(a);
    const uint64_t gained = free_bytes > s->free_bytes ? free_bytes - s->free_bytes : 0;
    return gained < s->bytes ? s->bytes - gained : 1;
}

uint64_t superseded_delete(struct agent *a)
{
    const uint64_t bytes = discard_all(a);

    if (bytes > 0) {
        struct superseded *s = &a->trash->superseded;
        fly_log_info("agent.releases_deleted", F_U64("bytes", bytes));
        s->bytes = superseded_pending_bytes(a) + bytes;
        s->free_bytes = read_free_bytes(a);
        start_child(a->trash);
        (void)outlasts(s, WAIT_MS);
    }
    return bytes;
}

/* --- tools that need space --- */

/* A tool waits in the socket's backlog until the child has ended. */
static void on_tool(struct loop_watch *watch, uint32_t events)
{
    struct agent *a = FLY_CONTAINER(watch, struct agent_trash, superseded.tools)->agent;

    (void)events;
    (void)superseded_delete(a);
    if (superseded_pending_bytes(a) > 0) {
        loop_change(&a->loop, watch, 0);
        return;
    }
    const int tool = accept4(watch->fd, NULL, NULL, SOCK_CLOEXEC);
    if (tool >= 0) {
        (void)close(tool);
    }
}

void superseded_start(struct agent *a)
{
    struct superseded *s = &a->trash->superseded;
    const int listener = reclaim_listen(a->folders.dir.fd, "..");

    *s = (struct superseded){.child = {.loop = &a->loop, .watch.fd = -1, .ended = on_deleted},
                             .tools = {.fd = -1, .ready = on_tool}};
    if (listener >= 0) {
        (void)loop_watch(&a->loop, &s->tools, listener, EPOLLIN);
    }
}

void superseded_stop(struct agent *a)
{
    loop_close(&a->loop, &a->trash->superseded.child.watch);
    loop_close(&a->loop, &a->trash->superseded.tools);
}

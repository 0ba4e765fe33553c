/*
 * old_processes - finds the keepers, trackers and receivers that are older than the previous
 * release. They outlive the node, so only a restart of their program replaces them.
 */
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fly/v1/upgrade.pb-c.h"
#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/keeper/base/lease.h"
#include "node/platform/runtime/standby/layout.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/model/cluster_version.h"

/* The process that a lock file names, if it still works in `dir`; 0: none. */
static pid_t holder_of(int dir, const char *lock)
{
    char text[32];
    struct stat own;
    struct stat its;

    (void)fly_file_read_text(dir, lock, FILE_NOFOLLOW, text, sizeof text);
    const pid_t pid = (pid_t)strtol(text, NULL, 10);
    (void)snprintf(text, sizeof text, "/proc/%d/cwd", (int)pid);
    return fstat(dir, &own) == 0 && stat(text, &its) == 0 && own.st_dev == its.st_dev &&
                   own.st_ino == its.st_ino
               ? pid
               : 0;
}

/* What no longer fits appears once others have been replaced. */
static void add(struct fly_writer *out, Fly__V1__OldProcess *process)
{
    Fly__V1__OldProcessesReply reply = FLY__V1__OLD_PROCESSES_REPLY__INIT;

    reply.processes = &process;
    reply.n_processes = 1;
    if (out->size + fly__v1__old_processes_reply__get_packed_size(&reply) <= AGENT_BYTES_MAX) {
        out->size += fly__v1__old_processes_reply__pack(&reply, out->data + out->size);
    }
}

/* The next start of a program that has ended replaces its keeper anyway. */
static void check_keeper(struct fly_writer *out, struct local *l)
{
    const bool runs = l->found.held && l->found.state != VM_STOPPED && l->found.state != VM_FAILED;
    const int dir = runs ? openat(l->agent->vms.fd, l->name, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;

    if (dir < 0) {
        return;
    }
    const pid_t pid = holder_of(dir, "lock");
    (void)close(dir);
    if (pid != 0 && local_has_old_keeper(l->agent, l->id)) {
        Fly__V1__OldProcess process = FLY__V1__OLD_PROCESS__INIT;
        Fly__V1__RetainedLog *replica = retained_logs_describe(l->agent, l->id);
        process.vm = l->name;
        if (replica != NULL) {
            process.owner = replica->owner;
            process.app = replica->app;
        }
        add(out, &process);
        fly__v1__retained_log__free_unpacked(replica, NULL);
    }
}

/* A relay is a fork of its tracker. */
static void check_group(struct fly_writer *out, int dir)
{
    static const char *const locks[] = {LAYOUT_TRACKER, LAYOUT_RECEIVER};
    bool is_old = false;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(locks) && !is_old; i++) {
        const pid_t pid = holder_of(dir, locks[i]);
        is_old = pid != 0 && software_is_too_old(layout_release_of(dir, locks[i], pid), 0);
    }
    Fly__V1__StandbyCopy *copy = is_old ? layout_read(dir) : NULL;
    if (copy != NULL && copy->n_volumes > 0) {
        Fly__V1__OldProcess process = FLY__V1__OLD_PROCESS__INIT;
        process.volume = copy->volumes[0];
        process.owner = copy->owner;
        process.app = copy->app;
        add(out, &process);
    }
    layout_free(copy);
}

static void check_groups(struct fly_writer *out, const struct agent *a)
{
    char path[PATH_MAX + 16];

    (void)snprintf(path, sizeof path, "%s/standby", a->dir);
    DIR *list = store_list(AT_FDCWD, path);
    if (list == NULL) {
        return;
    }
    for (const struct dirent *e = readdir(list); e != NULL; e = readdir(list)) {
        const int dir = e->d_name[0] != '.'
                            ? openat(dirfd(list), e->d_name, O_PATH | O_DIRECTORY | O_CLOEXEC)
                            : -1;
        if (dir >= 0) {
            check_group(out, dir);
            (void)close(dir);
        }
    }
    (void)closedir(list);
}

void old_processes_answer(struct agent *a, uint64_t ticket)
{
    /* packed replies, which protobuf merges */
    struct fly_writer out = fly_writer_over(malloc(AGENT_BYTES_MAX), AGENT_BYTES_MAX);

    FLY_CHECK(out.data != NULL);
    check_groups(&out, a);
    for (struct fly_list *at = a->locals.next; at != &a->locals; at = at->next) {
        check_keeper(&out, FLY_CONTAINER(at, struct local, link));
    }
    a->hooks.told(a->hooks.user, ticket, &(struct agent_told){.bytes = {out.data, out.size}});
    free(out.data);
}

/*
 * old_processes - finds the keepers, trackers and receivers that are older than the previous
 * release. They outlive the node, so only a restart of their program replaces them.
 */
#include <assert.h>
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

/* The processes of 0.19.0 record no release. Its programs are the first that contain these texts,
 * and /proc still has the executable that an upgrade has replaced. */
static_assert(SOFTWARE_PREVIOUS == 19 << 8, "a process that records no release is now too old");
#define KEEPER_MARK "finds_port"
#define FLYVOLUME_MARK RESTART_ORDERED_FILE

enum { PROGRAM_MAX = 256 << 20 };

struct search {
    struct fly_writer out; /* packed replies, which protobuf merges */
    struct stat program;   /* the last one that was read; many processes share it */
    bool has_mark;
};

static bool program_has(struct search *s, pid_t pid, const char *mark)
{
    char path[32];
    struct stat info;
    size_t size = 0;

    (void)snprintf(path, sizeof path, "/proc/%d/exe", (int)pid);
    if (stat(path, &info) != 0) {
        return false;
    }
    if (info.st_dev != s->program.st_dev || info.st_ino != s->program.st_ino) {
        void *program = fly_file_load(AT_FDCWD, path, FILE_FOLLOW, PROGRAM_MAX, &size);
        s->program = info;
        s->has_mark = program != NULL && memmem(program, size, mark, strlen(mark)) != NULL;
        free(program);
    }
    return s->has_mark;
}

/* `release` is 0 if the process has recorded none. */
static bool is_too_old(struct search *s, pid_t pid, uint32_t release, const char *mark)
{
    return release != 0 ? software_is_too_old(release, 0) : !program_has(s, pid, mark);
}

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
static void add(struct search *s, Fly__V1__OldProcess *process)
{
    Fly__V1__OldProcessesReply reply = FLY__V1__OLD_PROCESSES_REPLY__INIT;

    reply.processes = &process;
    reply.n_processes = 1;
    if (s->out.size + fly__v1__old_processes_reply__get_packed_size(&reply) <= AGENT_BYTES_MAX) {
        s->out.size += fly__v1__old_processes_reply__pack(&reply, s->out.data + s->out.size);
    }
}

/* The next start of a program that has ended replaces its keeper anyway. */
static void check_keeper(struct search *s, struct local *l)
{
    const bool runs = l->found.held && l->found.state != VM_STOPPED && l->found.state != VM_FAILED;
    const int dir = runs ? openat(l->agent->vms.fd, l->name, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;

    if (dir < 0) {
        return;
    }
    const pid_t pid = holder_of(dir, "lock");
    (void)close(dir);
    if (pid != 0 && is_too_old(s, pid, l->found.keeper_release, KEEPER_MARK)) {
        Fly__V1__OldProcess process = FLY__V1__OLD_PROCESS__INIT;
        Fly__V1__RetainedLog *replica = retained_logs_describe(l->agent, l->id);
        process.vm = l->name;
        if (replica != NULL) {
            process.owner = replica->owner;
            process.app = replica->app;
        }
        add(s, &process);
        fly__v1__retained_log__free_unpacked(replica, NULL);
    }
}

/* A relay is a fork of its tracker. */
static void check_group(struct search *s, int dir)
{
    static const char *const locks[] = {LAYOUT_TRACKER, LAYOUT_RECEIVER};
    bool is_old = false;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(locks) && !is_old; i++) {
        const pid_t pid = holder_of(dir, locks[i]);
        is_old =
            pid != 0 && is_too_old(s, pid, layout_release_of(dir, locks[i], pid), FLYVOLUME_MARK);
    }
    Fly__V1__StandbyCopy *copy = is_old ? layout_read(dir) : NULL;
    if (copy != NULL && copy->n_volumes > 0) {
        Fly__V1__OldProcess process = FLY__V1__OLD_PROCESS__INIT;
        process.volume = copy->volumes[0];
        process.owner = copy->owner;
        process.app = copy->app;
        add(s, &process);
    }
    layout_free(copy);
}

static void check_groups(struct search *s, const struct agent *a)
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
            check_group(s, dir);
            (void)close(dir);
        }
    }
    (void)closedir(list);
}

void old_processes_answer(struct agent *a, uint64_t ticket)
{
    struct search s = {.out = fly_writer_over(malloc(AGENT_BYTES_MAX), AGENT_BYTES_MAX)};

    FLY_CHECK(s.out.data != NULL);
    check_groups(&s, a);
    for (struct fly_list *at = a->locals.next; at != &a->locals; at = at->next) {
        check_keeper(&s, FLY_CONTAINER(at, struct local, link));
    }
    a->hooks.told(a->hooks.user, ticket, &(struct agent_told){.bytes = {s.out.data, s.out.size}});
    free(s.out.data);
}

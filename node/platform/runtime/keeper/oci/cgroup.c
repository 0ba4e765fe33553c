#include "node/platform/runtime/keeper/oci/cgroup.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <linux/magic.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/oci/cgroup_name.h"
#include "proto/base/append.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/file.h"

#define TOP "/sys/fs/cgroup"

enum { FOLDERS_OPEN = 8, SWEEP_TURNS = 200, SWEEP_WAIT_MS = 10 };

__attribute__((format(printf, 2, 3))) static bool put(const char *text, const char *format, ...)
{
    char path[PATH_MAX + 64];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(path, sizeof path, format, args);
    va_end(args);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    bool ok = write(fd, text, strlen(text)) > 0;
    (void)close(fd);
    return ok;
}

/* The whole small file; "" if there is none. */
__attribute__((format(printf, 3, 4))) static void get(char *out, size_t max, const char *format,
                                                      ...)
{
    char path[PATH_MAX + 64];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(path, sizeof path, format, args);
    va_end(args);
    (void)fly_file_read_text(AT_FDCWD, path, FILE_FOLLOW, out, max);
}

static bool has_word(const char *list, const char *word)
{
    size_t size = strlen(word);

    for (const char *at = strstr(list, word); at != NULL; at = strstr(at + 1, word)) {
        if ((at == list || strchr(" \n", at[-1]) != NULL) && strchr(" \n", at[size]) != NULL) {
            return true;
        }
    }
    return false;
}

static bool is_v2(const char *path)
{
    struct statfs fs;

    return statfs(path, &fs) == 0 && fs.f_type == CGROUP2_SUPER_MAGIC;
}

/* --- v2 --- */

/* A scope with Delegate=yes in which nobody is but the keeper and who waits for its start.
 * Sets *starter to the parent only if it is in the scope: an orphan's parent is systemd itself. */
static bool own_scope(const char *home, pid_t *starter)
{
    char path[PATH_MAX + 64];
    char text[4096];
    char delegate = '0';
    size_t size = strlen(home);

    (void)snprintf(path, sizeof path, TOP "%s", home);
    if (size < 6 || strcmp(home + size - 6, ".scope") != 0 ||
        getxattr(path, "trusted.delegate", &delegate, 1) != 1 || delegate != '1') {
        return false;
    }
    get(text, sizeof text, TOP "%s/cgroup.procs", home);
    for (char *at = text; *at != '\0';) {
        long pid = strtol(at, &at, 10);
        if (pid == getppid()) {
            *starter = (pid_t)pid;
        } else if (pid != getpid()) {
            return false;
        }
        at += strspn(at, "\n");
    }
    return true;
}

static void enable(const char *folder)
{
    /* one by one: the kernel takes all or nothing */
    (void)put("+cpu", TOP "%s/cgroup.subtree_control", folder);
    (void)put("+memory", TOP "%s/cgroup.subtree_control", folder);
    (void)put("+pids", TOP "%s/cgroup.subtree_control", folder);
}

static void enter_v2(struct cgroup *c, const char *name)
{
    char path[PATH_MAX + 64];
    char text[4096];
    char pid[32];

    get(text, sizeof text, "/proc/self/cgroup");
    const char *line = strstr(text, "0::/");
    if (line != NULL) {
        (void)snprintf(c->home, sizeof c->home, "%.*s", (int)strcspn(line + 3, "\n"), line + 3);
    }
    pid_t starter = 0;
    c->scope = own_scope(c->home, &starter);
    if (c->scope) {
        (void)fly_copy_string(c->base, sizeof c->base, c->home);
    } else {
        (void)snprintf(c->base, sizeof c->base, "/%s", name);
        enable("");
    }
    (void)snprintf(path, sizeof path, TOP "%s", c->base);
    (void)mkdir(path, 0755);
    (void)snprintf(path, sizeof path, TOP "%s/keeper", c->base);
    (void)mkdir(path, 0755);
    if (c->scope && starter != 0) { /* a folder with processes of its own gets no limits below it */
        (void)snprintf(pid, sizeof pid, "%d", starter);
        (void)put(pid, TOP "%s/keeper/cgroup.procs", c->base);
    }
    (void)put("0", TOP "%s/keeper/cgroup.procs", c->base);
    enable(c->base);
    get(text, sizeof text, TOP "%s/cgroup.subtree_control", c->base);
    c->limits = (struct cgroup_limits){.cores = has_word(text, "cpu"),
                                       .memory = has_word(text, "memory"),
                                       .swap = has_word(text, "memory"),
                                       .processes = has_word(text, "pids")};
    (void)snprintf(c->path, sizeof c->path, "%.*s/vm", PATH_MAX - 8, c->base);
}

/* --- both --- */

void cgroup_enter(struct cgroup *c, const char *id)
{
    char name[CGROUP_NAME_SIZE];

    *c = (struct cgroup){.v2 = is_v2(TOP)};
    cgroup_name(AT_FDCWD, ".", id, name);
    if (c->v2) {
        enter_v2(c, name);
        return;
    }
    c->hybrid = is_v2(TOP "/unified");
    (void)snprintf(c->base, sizeof c->base, "/%s", name);
    (void)fly_copy_string(c->path, sizeof c->path, c->base);
    c->limits =
        (struct cgroup_limits){.cores = access(TOP "/cpu/cpu.cfs_quota_us", F_OK) == 0 ||
                                        access(TOP "/cpu/tasks", F_OK) == 0,
                               .memory = access(TOP "/memory/tasks", F_OK) == 0,
                               .swap = access(TOP "/memory/memory.memsw.limit_in_bytes", F_OK) == 0,
                               .processes = access(TOP "/pids/tasks", F_OK) == 0};
}

static void *wait_for_kernel(void *user)
{
    char text[4096];
    char home[PATH_MAX];
    char pid[32];

    get(text, sizeof text, "/proc/self/cgroup");
    const char *line = strstr(text, "0::/");
    if (line == NULL) {
        return user;
    }
    (void)snprintf(home, sizeof home, TOP "%s%.*s/cgroup.procs", is_v2(TOP) ? "" : "/unified",
                   (int)strcspn(line + 3, "\n"), line + 3);
    (void)snprintf(pid, sizeof pid, "%d", getpid());
    get(text, sizeof text, "%s", home);
    /* where a container sees its host's cgroups, that path is another's: this process must stay */
    if (has_word(text, pid)) {
        (void)put("0", "%s", home);
    }
    return user;
}

void cgroup_hurry(void)
{
    pthread_t thread;

    if (pthread_create(&thread, NULL, wait_for_kernel, NULL) == 0) {
        (void)pthread_detach(thread);
    }
}

void cgroup_missing(const struct cgroup_limits *limits, char out[static CGROUP_MISSING_SIZE])
{
    const struct {
        bool there;
        const char *name;
    } all[] = {
        {limits->cores, "cores"}, {limits->memory, "memory"}, {limits->processes, "processes"}};
    size_t used = 0;

    out[0] = '\0';
    for (size_t i = 0; i < FLY_ARRAY_COUNT(all); i++) {
        if (!all[i].there) {
            fly_text_append(out, CGROUP_MISSING_SIZE, &used, "%s%s",
                            used > 0 ? ", " : "not limited: ", all[i].name);
        }
    }
    if (used > 0) {
        fly_text_append(out, CGROUP_MISSING_SIZE, &used,
                        ": this kernel lacks the cgroup controllers%s",
                        limits->memory ? ""
                                       : " (on a Raspberry Pi, append cgroup_enable=memory "
                                         "cgroup_memory=1 to the line in "
                                         "/boot/firmware/cmdline.txt, and reboot)");
    }
}

/* Behind a word at a line's beginning; 0: it is not there. */
static uint64_t number_of(const char *text, const char *word)
{
    size_t size = strlen(word);

    for (const char *line = text; *line != '\0'; line += strspn(line, "\n")) {
        if (strncmp(line, word, size) == 0 && line[size] == ' ') {
            return strtoull(line + size, NULL, 10);
        }
        line += strcspn(line, "\n");
    }
    return 0;
}

uint64_t cgroup_oom_kills(const struct cgroup *c)
{
    char text[1024];

    get(text, sizeof text, c->v2 ? TOP "%s/memory.events" : TOP "/memory%s/memory.oom_control",
        c->path);
    return number_of(text, "oom_kill");
}

bool cgroup_reached_limit(const struct cgroup *c)
{
    char text[1024];

    if (c->v2) {
        get(text, sizeof text, TOP "%s/memory.events", c->path);
        return number_of(text, "oom") > 0;
    }
    get(text, sizeof text, TOP "/memory%s/memory.max_usage_in_bytes", c->path);
    const uint64_t peak = strtoull(text, NULL, 10);
    get(text, sizeof text, TOP "/memory%s/memory.limit_in_bytes", c->path);
    return peak >= strtoull(text, NULL, 10) / 16 * 15;
}

void cgroup_set_weight(const struct cgroup *c, uint32_t weight)
{
    char text[16];

    if (c->v2) {
        (void)snprintf(text, sizeof text, "%u", weight);
        (void)put(text, TOP "%s/cpu.weight", c->base);
    }
}

uint64_t cgroup_forks_refused(const struct cgroup *c)
{
    char text[64];

    get(text, sizeof text, c->v2 ? TOP "%s/pids.events" : TOP "/pids%s/pids.events", c->path);
    return number_of(text, "max");
}

void cgroup_processes(const struct cgroup *c, char *out, size_t size)
{
    get(out, size, c->v2 ? TOP "%s/cgroup.procs" : TOP "/pids%s/cgroup.procs", c->path);
}

void cgroup_use(const struct cgroup *c, struct cgroup_use *out)
{
    char text[8192];

    get(text, sizeof text, c->v2 ? TOP "%s/memory.stat" : TOP "/memory%s/memory.stat", c->path);
    uint64_t cache = number_of(text, c->v2 ? "inactive_file" : "total_inactive_file");
    get(text, sizeof text, c->v2 ? TOP "%s/memory.current" : TOP "/memory%s/memory.usage_in_bytes",
        c->path);
    uint64_t memory = strtoull(text, NULL, 10);
    get(text, sizeof text, c->v2 ? TOP "%s/pids.current" : TOP "/pids%s/pids.current", c->path);
    out->processes = (uint32_t)strtoul(text, NULL, 10);
    out->memory_bytes = memory > cache ? memory - cache : 0;
    get(text, sizeof text, c->v2 ? TOP "%s/cpu.stat" : TOP "/cpuacct%s/cpuacct.usage", c->path);
    out->cpu_us = c->v2 ? number_of(text, "usage_usec") : strtoull(text, NULL, 10) / 1000;
}

static int sweep_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
    char text[65536];

    (void)st;
    (void)ftw;
    if (type != FTW_DP) {
        return 0;
    }
    for (int turn = 0; rmdir(path) != 0 && errno == EBUSY && turn < SWEEP_TURNS; turn++) {
        get(text, sizeof text, "%s/cgroup.procs", path);
        for (char *at = text; *at != '\0'; at += strspn(at, "\n")) {
            long pid = strtol(at, &at, 10);
            if (pid > 1) {
                (void)kill((pid_t)pid, SIGKILL);
            }
        }
        (void)poll(NULL, 0, SWEEP_WAIT_MS); /* the killed need a moment */
    }
    return 0;
}

/* What a keeper left that was killed in a scope of its own (node/platform/runtime/agent/local.c).
 * The scope itself is systemd's, which removes it when nobody is in it. */
static void sweep_scope(const struct cgroup *c)
{
    static const char *const parts[] = {"vm", "keeper"};
    char path[PATH_MAX + 64];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(parts); i++) {
        (void)snprintf(path, sizeof path, TOP "/flylight.slice%s.scope/%s", c->base, parts[i]);
        (void)nftw(path, sweep_one, FOLDERS_OPEN, FTW_DEPTH | FTW_PHYS);
    }
}

void cgroup_sweep(const struct cgroup *c)
{
    char path[PATH_MAX + 300];
    DIR *top = c->v2 ? NULL : opendir(TOP);

    if (c->v2) {
        (void)snprintf(path, sizeof path, TOP "%s", c->path);
        (void)nftw(path, sweep_one, FOLDERS_OPEN, FTW_DEPTH | FTW_PHYS);
    }
    if (c->v2 && !c->scope) {
        sweep_scope(c);
    }
    for (struct dirent *at = NULL; top != NULL && (at = readdir(top)) != NULL;) {
        if (at->d_name[0] != '.') {
            (void)snprintf(path, sizeof path, TOP "/%s%s", at->d_name, c->path);
            (void)nftw(path, sweep_one, FOLDERS_OPEN, FTW_DEPTH | FTW_PHYS);
        }
    }
    if (top != NULL) {
        (void)closedir(top);
    }
}

/* False: it still has processes. */
static bool remove_if_empty(const char *hierarchy, const char *name, const char *below)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, TOP "/%s/%s%s", hierarchy, name, below);
    return rmdir(path) == 0 || errno != EBUSY;
}

static bool remove_legacy(const struct cgroup *c, const char *name)
{
    DIR *top = c->v2 ? NULL : opendir(TOP);
    bool gone = true;

    if (c->v2) {
        gone = remove_if_empty("flylight.slice", name, ".scope/vm") &&
               remove_if_empty(".", name, "/vm") && remove_if_empty(".", name, "/keeper") &&
               remove_if_empty(".", name, "");
    }
    for (struct dirent *at = NULL; gone && top != NULL && (at = readdir(top)) != NULL;) {
        gone = at->d_name[0] == '.' || remove_if_empty(at->d_name, name, "");
    }
    if (top != NULL) {
        (void)closedir(top);
    }
    return gone;
}

void cgroup_await_legacy(const struct cgroup *c, const char *id)
{
    char name[CGROUP_NAME_SIZE];

    cgroup_name_legacy(id, name);
    for (int turn = 0; turn < SWEEP_TURNS && !remove_legacy(c, name); turn++) {
        (void)poll(NULL, 0, SWEEP_WAIT_MS);
    }
}

void cgroup_leave(const struct cgroup *c)
{
    char path[PATH_MAX + 64];

    cgroup_sweep(c);
    if (!c->v2 || c->scope) {
        return;
    }
    if (!put("0", TOP "%s/cgroup.procs", c->home)) {
        (void)put("0", TOP "/cgroup.procs");
    }
    (void)snprintf(path, sizeof path, TOP "%s/keeper", c->base);
    (void)rmdir(path);
    (void)snprintf(path, sizeof path, TOP "%s", c->base);
    (void)rmdir(path);
}

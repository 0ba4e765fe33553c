#include "client/command/reserve/descendants.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/file.h"

enum { STAT_SIZE = 1280 };
enum { /* as proc(5) numbers them */
       FIELD_STATE = 3,
       FIELD_PARENT = 4,
       FIELD_GROUP = 5,
       FIELD_BLOCKED = 32,
       FIELD_IGNORED = 33,
       FIELD_CAUGHT = 34,
       FIELD_ARGUMENTS_BEGIN = 48,
       FIELD_ARGUMENTS_END = 49,
       FIELD_ENVIRONMENT_BEGIN = 50,
       FIELD_ENVIRONMENT_END = 51,
};

struct process {
    pid_t pid;
    pid_t parent;
    pid_t group;
    uint64_t blocked; /* a bit for each signal */
    uint64_t ignored;
    uint64_t caught;
    bool zombie;
    bool has_handler_below; /* these two are for descendants_signal_handlers */
    bool is_served;         /* it, or a process above it, has got the signal */
};

bool descendants_adopt(void)
{
    char self[16] = "";

    return prctl(PR_SET_CHILD_SUBREAPER, 1) == 0 &&
           readlink("/proc/self", self, sizeof self - 1) > 0 && strtol(self, NULL, 10) == getpid();
}

bool descendants_only_children(pid_t one, pid_t other)
{
    char children[64] = "";
    char *rest = children;

    if (fly_file_read_text(AT_FDCWD, "/proc/thread-self/children", FILE_FOLLOW, children,
                           sizeof children) <= 0) {
        return false;
    }
    while (strcmp(rest, " ") != 0) {
        const long child = strtol(rest, &rest, 10);
        if (child == 0 || (child != one && child != other)) {
            return false;
        }
    }
    return true;
}

/* Reads /proc/NAME/stat. Returns its text from the third field on, or NULL. */
static const char *read_stat(int proc, const char *name, char text[static STAT_SIZE])
{
    char path[32];

    (void)snprintf(path, sizeof path, "%.16s/stat", name);
    const int fd = openat(proc, path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return NULL;
    }
    const ssize_t size = read(fd, text, STAT_SIZE - 1);
    (void)close(fd);
    text[size > 0 ? size : 0] = '\0';
    /* "PID (NAME) STATE PARENT", where the name may contain anything */
    const char *after = strrchr(text, ')');
    return after != NULL && strlen(after) >= sizeof ") S 1" - 1 ? after + 2 : NULL;
}

/* 0: the kernel does not have the field. */
static uint64_t stat_number(const char *at, int field)
{
    for (int i = FIELD_STATE; i < field && at != NULL; i++) {
        at = strchr(at + 1, ' ');
    }
    return at != NULL ? strtoull(at, NULL, 10) : 0;
}

static bool read_process(int proc, const char *name, struct process *process)
{
    char text[STAT_SIZE];
    const char *fields = name[0] >= '1' && name[0] <= '9' ? read_stat(proc, name, text) : NULL;

    if (fields == NULL) {
        return false;
    }
    *process = (struct process){.pid = (pid_t)strtol(name, NULL, 10),
                                .parent = (pid_t)stat_number(fields, FIELD_PARENT),
                                .group = (pid_t)stat_number(fields, FIELD_GROUP),
                                .blocked = stat_number(fields, FIELD_BLOCKED),
                                .ignored = stat_number(fields, FIELD_IGNORED),
                                .caught = stat_number(fields, FIELD_CAUGHT),
                                .zombie = fields[0] == 'Z'};
    return true;
}

/* The kernel reads on into the environment if the arguments do not end with a zero. */
static void set_arguments(const char *text, bool may_overflow)
{
    char stat[STAT_SIZE];
    const char *fields = read_stat(AT_FDCWD, "/proc/self", stat);
    const uint64_t begin = stat_number(fields, FIELD_ARGUMENTS_BEGIN);
    const uint64_t end = stat_number(fields, FIELD_ARGUMENTS_END);
    const bool overflows = may_overflow && stat_number(fields, FIELD_ENVIRONMENT_BEGIN) == end;
    const uint64_t limit = overflows ? stat_number(fields, FIELD_ENVIRONMENT_END) : end;

    if (begin == (uintptr_t)program_invocation_name && end > begin && limit >= end) {
        memset(program_invocation_name, 0, end - begin);
        (void)snprintf(program_invocation_name, limit - begin, "%s", text);
    }
}

void descendants_rename_self(const char *name)
{
    (void)prctl(PR_SET_NAME, name);
    set_arguments(name, false);
}

void descendants_set_arguments(const char *text)
{
    set_arguments(text, true);
}

static struct process *list_processes(size_t *count)
{
    DIR *proc = opendir("/proc");
    struct process *all = NULL;
    size_t room = 0;

    *count = 0;
    if (proc == NULL) {
        return NULL;
    }
    for (const struct dirent *entry = readdir(proc); entry != NULL; entry = readdir(proc)) {
        if (*count == room) {
            room = 2 * room + 256;
            struct process *grown = realloc(all, room * sizeof *all);
            FLY_CHECK(grown != NULL);
            all = grown;
        }
        *count += read_process(dirfd(proc), entry->d_name, &all[*count]);
    }
    (void)closedir(proc);
    return all;
}

static struct process *list_descendants(size_t *found_count)
{
    size_t count = 0;
    struct process *all = list_processes(&count);
    size_t found = 0; /* the descendants move to the front, parents before their children */

    for (size_t next = 0; next <= found; next++) {
        const pid_t parent = next == 0 ? getpid() : all[next - 1].pid;
        for (size_t i = found; i < count; i++) {
            if (all[i].parent == parent) {
                const struct process child = all[i];
                all[i] = all[found];
                all[found++] = child;
            }
        }
    }
    *found_count = found;
    return all;
}

/* Options and numbers are too common to say anything. */
static bool shares_argument(pid_t process, const char *words)
{
    char path[32];
    char *argument = NULL;
    size_t room = 0;
    bool shares = false;

    (void)snprintf(path, sizeof path, "/proc/%d/cmdline", (int)process);
    FILE *arguments = fopen(path, "re");
    if (arguments == NULL) {
        return false;
    }
    while (!shares && getdelim(&argument, &room, '\0', arguments) > 0) {
        const char *name = basename(argument);
        shares = argument[0] != '-' && name[strspn(name, "0123456789.")] != '\0' &&
                 strstr(words, name) != NULL;
    }
    free(argument);
    (void)fclose(arguments);
    return shares;
}

static bool has_signal(uint64_t set, int number)
{
    return (set >> (number - 1) & 1) != 0;
}

static bool is_handling(const struct process *process, const struct descendants_reached *reached)
{
    return reached->signal != 0 && !has_signal(process->ignored, reached->signal) &&
           (reached->words != NULL ? shares_argument(process->pid, reached->words)
                                   : process->group == reached->group);
}

void descendants_terminate(enum descendants_part part, const struct descendants_reached *reached)
{
    size_t found = 0;
    struct process *all = list_descendants(&found);

    for (size_t i = 0; i < found; i++) {
        if (is_handling(&all[i], reached) == (part == DESCENDANTS_HANDLING)) {
            (void)kill(all[i].pid, SIGTERM);
        }
    }
    free(all);
}

/* A reader of a signalfd blocks the signal. A shell that forks, or the guard, blocks them all. */
static bool awaits(const struct process *p, int number)
{
    return !p->zombie && (has_signal(p->caught, number) ||
                          (has_signal(p->blocked, number) && !has_signal(p->blocked, SIGILL)));
}

/* Bash with a trap on EXIT does, and then dies of the signal. So does Go, which may drop it. */
static bool catches_all(const struct process *p)
{
    return has_signal(p->caught, SIGILL) && has_signal(p->caught, SIGTRAP) &&
           has_signal(p->caught, SIGALRM);
}

/* NULL: it is a child of this process. */
static struct process *parent_of(struct process *all, const struct process *child)
{
    for (struct process *p = all; p < child; p++) {
        if (p->pid == child->parent) {
            return p;
        }
    }
    return NULL;
}

size_t descendants_signal_handlers(int number)
{
    size_t found = 0;
    struct process *all = list_descendants(&found);
    size_t signalled = 0;

    for (size_t i = found; i-- > 0;) {
        struct process *parent = parent_of(all, &all[i]);
        if (parent != NULL && (all[i].has_handler_below || awaits(&all[i], number))) {
            parent->has_handler_below = true;
        }
    }
    for (size_t i = 0; i < found; i++) {
        struct process *p = &all[i];
        const struct process *parent = parent_of(all, p);
        p->is_served = parent != NULL && parent->is_served;
        if (!p->is_served && awaits(p, number) && !(p->has_handler_below && catches_all(p))) {
            p->is_served = kill(p->pid, number) == 0;
            signalled += p->is_served;
        }
    }
    free(all);
    return signalled;
}

size_t descendants_signal(int number, pid_t *refused)
{
    size_t found = 0;
    struct process *all = list_descendants(&found);
    size_t living = 0;

    for (size_t i = 0; i < found; i++) {
        /* A process looks like a zombie once its first thread has ended, so signal those too. */
        if (kill(all[i].pid, number) != 0 && errno == EPERM && !all[i].zombie && refused != NULL) {
            *refused = all[i].pid;
        }
        living += !all[i].zombie;
    }
    free(all);
    return living;
}

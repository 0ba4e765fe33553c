/*
 * descendants - signals every process below this one. Shell.
 *
 * A process group would miss the jobs of a shell and every daemon, and a cgroup needs privileges. A
 * subreaper inherits all orphans instead, so the parent links in /proc lead to it.
 */
#ifndef FLY_CLIENT_COMMAND_RESERVE_DESCENDANTS_H
#define FLY_CLIENT_COMMAND_RESERVE_DESCENDANTS_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* Makes this process a subreaper. False: it cannot be one, or /proc does not show its processes. */
bool descendants_adopt(void);
/* Whether this process has children, and none but these two. Cheap. False also if the kernel does
 * not tell. */
bool descendants_only_children(pid_t one, pid_t other);
/* Returns how many there are, without zombies. *refused becomes one that may not be signalled, and
 * otherwise stays. `refused` may be NULL. */
size_t descendants_signal(int number, pid_t *refused);
/* Signals those that have a handler for it, but none below such a one. Returns how many. A shell
 * around the real program thus neither dies of the signal nor keeps it. A process that catches
 * every signal yields to a handler below it. */
size_t descendants_signal_handlers(int number);
/* Whom a signal has reached already. */
struct descendants_reached {
    int signal; /* 0: nobody */
    pid_t group;
    const char *words; /* not NULL: no group, but each process with an argument that occurs here */
};
/* Sends SIGTERM either to those that are still handling that signal, or to all others. */
enum descendants_part { DESCENDANTS_HANDLING, DESCENDANTS_OTHERS };
void descendants_terminate(enum descendants_part part, const struct descendants_reached *reached);
/* Replaces this process's name and arguments, so that `pkill -f flyrpc` does not find it. */
void descendants_rename_self(const char *name);
/* Replaces only the arguments. A long text overwrites the environment, and is cut at its end. */
void descendants_set_arguments(const char *text);

#endif

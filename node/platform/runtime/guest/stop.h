/*
 * stop - decides which processes of a program's group get the stop signal, and when.
 *
 * A worker such as Celery must get the signal alone, because it lets its children finish their
 * jobs. A shell passes no signal on, and npm may exit before its children, so those children need
 * the signal from us.
 */
#ifndef FLY_NODE_RUNTIME_GUEST_STOP_H
#define FLY_NODE_RUNTIME_GUEST_STOP_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

enum stop_rule {
    STOP_GROUP,           /* every process gets the signal at once */
    STOP_MAIN_THEN_GROUP, /* the group gets it when the main process is a shell or has exited */
    STOP_PARENTS_FIRST,   /* each process gets it when its own parent is a shell or has exited */
};

struct stop {
    pid_t program; /* the main process, which leads the group */
    int signal;
    enum stop_rule rule;

    bool asked;
    bool group_signalled;
    pid_t *signalled; /* many programs take a second signal as an order to exit at once */
    size_t signalled_count;
};

/* The members before `asked` are set, and the others are zero at first. */
void stop_ask(struct stop *stop);
/* Call it before each wait, because the kernel reports no adoption of an orphan. Returns the most
 * milliseconds that the caller may wait, or -1 for no limit. */
int stop_signal_orphans(struct stop *stop);
/* Call it whenever a child has exited, from the exit of the main process on. Returns whether a stop
 * is in progress, and must wait for further processes. */
bool stop_continue(struct stop *stop);
/* 0: the process does not exist. */
pid_t stop_parent_of(pid_t pid);
/* Whether the process waits for SIGCONT. */
bool stop_is_suspended(pid_t pid);

#endif

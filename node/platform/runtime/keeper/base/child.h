/*
 * child - programs that the keeper starts, and processes that fall to it: it waits for all of them.
 * Shell.
 *
 * What it starts dies with it, even when it is killed.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_BASE_CHILD_H
#define FLY_NODE_RUNTIME_KEEPER_BASE_CHILD_H

#include <stdbool.h>
#include <sys/types.h>

#include "proto/base/list.h"

enum { CHILD_FDS = 5, CHILD_NOT_RUN = 127 };

struct child {
    struct fly_list link;
    pid_t pid;                                      /* 0: none */
    void (*ended)(struct child *child, int status); /* as waitpid(2) tells it */
};

struct child_way {
    const char *const *argv; /* found by PATH; NULL at the end */
    int fds[CHILD_FDS];      /* borrowed; they become 0, 1, 2 and so on. 0: /dev/null */
    bool (*prepare)(void);   /* runs in the child before exec, unless NULL. False: errno */
    int oom_score_adj;       /* 0: the keeper's */
    bool without_unified; /* where cgroup v2 stands beside v1, hides it: crun takes no such mix */
};

/* `list` is the keeper's own of all children. False: no process, errno says why. `ended` is called
 * from children_reap, never from here. A program that cannot be run says so on fds[2], and ends
 * with CHILD_NOT_RUN. */
bool child_start(struct fly_list *list, struct child *child, const struct child_way *way);
/* A process that became our child when its parent ended. False: it is none, so it may be anybody's.
 */
bool child_adopt(struct fly_list *list, struct child *child, pid_t pid);
/* After SIGCHLD: collects all that ended. */
void children_reap(struct fly_list *list);
/* The path of a program that is installed beside this one. False: there is none. */
bool child_find_beside(const char *program, char *out, size_t max);

#endif

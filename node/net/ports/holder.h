/*
 * holder - a process that keeps the proxy's Unix sockets (sockets.c) open between two nodes.
 *
 * HAProxy outlives its node. Its connections wait in the queues of these sockets, until the next
 * node with this state directory takes the sockets over. The holder ends then, or when HAProxy
 * would. Shell; the loop's thread.
 */
#ifndef FLY_NODE_NET_PORTS_HOLDER_H
#define FLY_NODE_NET_PORTS_HOLDER_H

#include <stdbool.h>
#include <sys/types.h>

/* The hidden command of flynode. */
#define HOLDER_COMMAND "hold-sockets"

/* Starts as all zero. */
struct holder {
    pid_t pid; /* 0: none runs */
    int channel;
};

/* `dir` is the proxy's directory. */

/* A listening, non-blocking socket in place of any file of that name. -1: errno. */
int holder_listen(int dir, const char *name, int type);
/* Ends the previous node's holder. `take` gets each of its sockets, and must close it. */
void holder_take_over(int dir, void (*take)(void *user, const char *name, int fd), void *user);
/* Starts the process unless it runs. True: it is new, and holds nothing yet. */
bool holder_start(struct holder *h, int dir);
/* The holder keeps the listening socket until somebody calls shutdown on it. False: try again. */
bool holder_give(const struct holder *h, int fd);
/* Leaves the process to the next node. */
void holder_leave(struct holder *h);

int holder_main(void);

#endif

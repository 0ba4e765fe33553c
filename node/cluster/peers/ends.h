/*
 * ends - descriptors that belong together on the node's loop: each is watched for what its owner
 * waits for, and their memory is given back when libuv has let go of all of them. Shell; the loop's
 * thread.
 */
#ifndef FLY_NODE_CLUSTER_PEERS_ENDS_H
#define FLY_NODE_CLUSTER_PEERS_ENDS_H

#include <stdbool.h>
#include <uv.h>

struct ends {
    uv_loop_t *loop;
    void (*gone)(struct ends *ends); /* the memory is the owner's again */
    unsigned handles;                /* that are not closed yet */
    bool left;
};

struct end {
    struct ends *of;
    void (*ready)(struct end *end);
    int fd;        /* -1: closed, or not open yet */
    int waits_for; /* of enum uv_poll_event */
    uv_poll_t poll;
};

/* Takes `fd` over; -1: there is none. `of` and `ready` are set. */
void end_open(struct end *end, int fd);
void end_wait(struct end *end, int events);
/* One that is closed is fine. It may be opened again, but not before its handle has closed. */
void end_close(struct end *end);
/* All are closed: `gone` follows, perhaps at once. */
void ends_leave(struct ends *ends);

#endif

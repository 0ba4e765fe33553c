/*
 * ctl_parts - one client of the ctl socket, shared by the files ctl*.c.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_CTL_PARTS_H
#define FLY_NODE_RUNTIME_KEEPER_CTL_PARTS_H

#include "node/platform/runtime/keeper/base/gate.h"
#include "node/platform/runtime/keeper/ctl.h"

struct ctl_client {
    struct fly_list link;
    struct ctl *ctl;
    struct loop_watch watch; /* fd -1: gone, but its program still ends */
    uint32_t hears;          /* EPOLLIN; 0: it has closed its side */
    bool over;               /* it wrote too much: the next event ends it */
    bool watches;
    bool counts; /* waits for what the VM takes */
    bool reads;  /* the log, from `offset` */
    bool follows;
    uint64_t offset;
    struct dial dial;
    uint16_t port; /* that it dials */
    struct gate_wait wait;
    json_t *held; /* an exec request that waits at the gate */
    struct child program;
    struct loop_watch session; /* the program's socket (node/platform/runtime/guest/session.h);
                                  closed, it is hung up */
    bool told;                 /* that it ended by itself, with this: */
    int code;
    bool relayed;   /* flyinit copies its output from a terminal, until after it has ended */
    bool scheduled; /* the program is a scheduled run … */
    bool stopped;   /* … that has got its stop signal … */
    bool timed_out; /* … and then SIGKILL */
    bool lost;      /* the VM that it was started in has ended */
    bool killed;    /* its answer waits for `loss`, in case the VM ends too */
    struct loop_timer loss;
    int fds[CTL_FDS]; /* that came with the line; 0: none */
    size_t size;
    size_t max;
    char *line;
};

/* ctl_client.c. Each may end the client: nothing of it is used afterwards. `fd`: travels along, or
 * -1. */
void ctl_answer(struct ctl_client *client, const char *line, int fd);
__attribute__((format(printf, 2, 3))) void ctl_refuse(struct ctl_client *client, const char *format,
                                                      ...);
void ctl_end(struct ctl_client *client);
void ctl_close_fds(struct ctl_client *client);

/* ctl_inside.c: what reaches into the VM. */
void ctl_dial(struct ctl_client *client, uint16_t port);
void ctl_link(struct ctl_client *client, const json_t *request, struct inbound_reuse reuse);
void ctl_exec(struct ctl_client *client, const json_t *request);
/* For ctl->late. */
void ctl_end_lost(struct loop_timer *timer);
/* A signal or a terminal's size. */
void ctl_order(struct ctl_client *client, const json_t *request);

#endif

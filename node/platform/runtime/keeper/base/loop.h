/*
 * loop - one epoll instance with timers: everything that a keeper waits for. Shell.
 *
 * Without timers it sleeps until something happens. Whoever adds a watch or a timer keeps its
 * memory until it is dropped; a callback may drop any of them, its own too.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_BASE_LOOP_H
#define FLY_NODE_RUNTIME_KEEPER_BASE_LOOP_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/epoll.h>

#include "proto/base/list.h"

enum { LOOP_EVENTS_MAX = 32 };

struct loop_watch {
    int fd; /* -1: none */
    void (*ready)(struct loop_watch *watch, uint32_t events);
};

struct loop_timer {
    struct fly_list link;
    int64_t due_ms;
    void (*due)(struct loop_timer *timer);
};

struct loop {
    int epoll;
    int count; /* of the events that are being handed out */
    bool ended;
    struct loop_watch *first; /* is called before each event of another, with none; or NULL */
    struct epoll_event events[LOOP_EVENTS_MAX];
    struct fly_list timers;
};

/* False: the system has no descriptor left. */
bool loop_init(struct loop *loop);
/* Until loop->ended. */
void loop_run(struct loop *loop);

/* Takes `fd` over: EPOLLIN and the like, as epoll_ctl(2) has them. False: closed, for want of
 * memory. */
bool loop_watch(struct loop *loop, struct loop_watch *watch, int fd, uint32_t events);
/* Other events from now on; what is ready already is told once more. */
void loop_change(struct loop *loop, struct loop_watch *watch, uint32_t events);
/* Closes it; none is fine. */
void loop_close(struct loop *loop, struct loop_watch *watch);
/* Gives the descriptor back, open. */
int loop_release(struct loop *loop, struct loop_watch *watch);

/* Blocks these signals, up to a 0, and no others. Returns their signalfd(2), or -1 with errno. */
int loop_open_signals(const int *numbers);

/* Once, `delay_ms` from now; a timer that runs already is set anew. */
void loop_set(struct loop *loop, struct loop_timer *timer, int64_t delay_ms);
/* One that was never set may be all zero. */
void loop_unset(struct loop_timer *timer);

#endif

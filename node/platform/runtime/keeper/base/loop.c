#include "node/platform/runtime/keeper/base/loop.h"

#include <limits.h>
#include <signal.h>
#include <stddef.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"

bool loop_init(struct loop *loop)
{
    *loop = (struct loop){.epoll = epoll_create1(EPOLL_CLOEXEC)};
    fly_list_init(&loop->timers);
    return loop->epoll >= 0;
}

static struct loop_timer *first_timer(struct loop *loop)
{
    struct loop_timer *first = NULL;

    for (struct fly_list *at = loop->timers.next; at != &loop->timers; at = at->next) {
        struct loop_timer *timer = FLY_CONTAINER(at, struct loop_timer, link);
        if (first == NULL || timer->due_ms < first->due_ms) {
            first = timer;
        }
    }
    return first;
}

/* Runs what is due; how long epoll may sleep then. */
static int run_timers(struct loop *loop)
{
    int64_t now = fly_clock_boot_ms();
    struct loop_timer *timer = first_timer(loop);

    while (timer != NULL && timer->due_ms <= now) {
        loop_unset(timer);
        timer->due(timer);
        timer = first_timer(loop);
    }
    if (timer == NULL) {
        return -1;
    }
    int64_t wait = timer->due_ms - now;
    return wait > INT_MAX ? INT_MAX : (int)wait;
}

void loop_run(struct loop *loop)
{
    while (!loop->ended) {
        int wait = run_timers(loop);
        if (loop->ended) {
            return;
        }
        loop->count = epoll_wait(loop->epoll, loop->events, LOOP_EVENTS_MAX, wait);
        for (int i = 0; i < loop->count; i++) {
            if (loop->first != NULL) {
                loop->first->ready(loop->first, 0);
            }
            struct loop_watch *watch = loop->events[i].data.ptr;
            if (watch != NULL) {
                watch->ready(watch, loop->events[i].events);
            }
        }
        loop->count = 0;
    }
}

bool loop_watch(struct loop *loop, struct loop_watch *watch, int fd, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.ptr = watch};

    watch->fd = fd;
    if (epoll_ctl(loop->epoll, EPOLL_CTL_ADD, fd, &event) != 0) {
        (void)close(fd);
        watch->fd = -1;
    }
    return watch->fd >= 0;
}

void loop_change(struct loop *loop, struct loop_watch *watch, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.ptr = watch};

    FLY_CHECK(epoll_ctl(loop->epoll, EPOLL_CTL_MOD, watch->fd, &event) == 0);
}

int loop_release(struct loop *loop, struct loop_watch *watch)
{
    int fd = watch->fd;

    if (fd >= 0) {
        (void)epoll_ctl(loop->epoll, EPOLL_CTL_DEL, fd, NULL);
        for (int i = 0; i < loop->count; i++) {
            if (loop->events[i].data.ptr == watch) {
                loop->events[i].data.ptr = NULL;
            }
        }
    }
    watch->fd = -1;
    return fd;
}

void loop_close(struct loop *loop, struct loop_watch *watch)
{
    int fd = loop_release(loop, watch);

    if (fd >= 0) {
        (void)close(fd);
    }
}

void loop_set(struct loop *loop, struct loop_timer *timer, int64_t delay_ms)
{
    loop_unset(timer);
    timer->due_ms = fly_clock_boot_ms() + delay_ms;
    fly_list_append(&loop->timers, &timer->link);
}

void loop_unset(struct loop_timer *timer)
{
    if (timer->link.next != NULL) {
        fly_list_drop(&timer->link);
    }
}

int loop_open_signals(const int *numbers)
{
    sigset_t mask;

    (void)sigemptyset(&mask);
    for (; *numbers != 0; numbers++) {
        (void)sigaddset(&mask, *numbers);
    }
    (void)sigprocmask(SIG_SETMASK, &mask, NULL);
    return signalfd(-1, &mask, SFD_CLOEXEC | SFD_NONBLOCK);
}

#include "node/platform/net/lan/floating_service.h"

#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/net/lan/floating_link.h"
#include "node/platform/net/lan/thread.h"
#include "proto/base/clock.h"

enum { INSPECT_MS = 1000 };

struct floating_service {
    pthread_t thread;
    int fd;
    atomic_bool stopping;
    struct floating_request request;
    int64_t asked_ms;
    int64_t tick_ms;
    int64_t inspect_ms;
    int arp; /* -1: this host does not compete */
    struct interface interface;
    struct floating floating;
    struct fly_error problem;
};

static void withdraw(struct floating_service *s)
{
    if (s->arp >= 0) {
        const struct floating_step step = floating_tick(&s->floating, false);
        (void)floating_link_apply(s->arp, &s->interface, &s->floating, &step);
        (void)close(s->arp);
        s->arp = -1;
    }
}

/* The node is not trusted with the host's addresses, so its request is checked here too. */
static void inspect(struct floating_service *s)
{
    struct mdns_address own = {.size = 4};
    struct mdns_address floating = {.size = 4};
    struct interface found;

    memcpy(own.bytes, s->request.own, own.size);
    memcpy(floating.bytes, s->request.floating, floating.size);
    s->problem = (struct fly_error){.status = FLY_OK};
    if (floating_link_check(&own, &floating, &found, &s->problem) != FLY_OK || !found.running) {
        withdraw(s);
        return;
    }
    if (found.index != s->interface.index ||
        memcmp(found.mac, s->floating.mac, sizeof found.mac) != 0 ||
        memcmp(floating.bytes, s->floating.address, floating.size) != 0) {
        withdraw(s);
    }
    s->interface = found;
    if (s->arp < 0) {
        floating_init(&s->floating, floating.bytes, found.mac);
        s->arp = floating_link_open(&found);
    }
    if (s->arp < 0) {
        (void)fly_error_set(&s->problem, FLY_INTERNAL, "cannot send ARP packets: %s",
                            strerror(errno));
    }
}

static void tick(struct floating_service *s, int64_t now_ms)
{
    s->tick_ms = now_ms + FLOATING_TICK_MS;
    if (!s->request.eligible || now_ms - s->asked_ms > FLOATING_SILENCE_MS) {
        s->request.eligible = false;
        withdraw(s);
        return;
    }
    if (now_ms >= s->inspect_ms) {
        s->inspect_ms = now_ms + INSPECT_MS;
        inspect(s);
    }
    if (s->arp < 0) {
        return;
    }
    floating_link_receive(s->arp, &s->interface, &s->floating);
    const struct floating_step step = floating_tick(&s->floating, true);
    const int failure = floating_link_apply(s->arp, &s->interface, &s->floating, &step);
    if (failure != 0) {
        (void)fly_error_set(&s->problem, FLY_INTERNAL, "cannot add the address: %s",
                            strerror(failure));
        s->inspect_ms = now_ms + (int64_t)30 * INSPECT_MS; /* lets another host take it */
        withdraw(s);
    }
}

static void answer(struct floating_service *s, int64_t now_ms)
{
    struct floating_request request;
    struct floating_reply reply = {.version = FLOATING_VERSION, .holds = s->floating.holds};
    struct sockaddr_un from;
    socklen_t from_size = sizeof from;

    if (recvfrom(s->fd, &request, sizeof request, MSG_DONTWAIT, (struct sockaddr *)&from,
                 &from_size) != (ssize_t)sizeof request ||
        request.version != FLOATING_VERSION) {
        return;
    }
    s->request = request;
    s->asked_ms = now_ms;
    memcpy(reply.problem, s->problem.text, strnlen(s->problem.text, sizeof reply.problem - 1));
    const bool named = from_size > sizeof from.sun_family; /* the end of a pair has no name */
    (void)sendto(s->fd, &reply, sizeof reply, MSG_DONTWAIT | MSG_NOSIGNAL,
                 named ? (const struct sockaddr *)&from : NULL, named ? from_size : 0);
}

static void *run(void *user)
{
    struct floating_service *s = user;

    while (!atomic_load(&s->stopping)) {
        struct pollfd requests = {.fd = s->fd, .events = POLLIN};
        const int64_t wait_ms = s->tick_ms - fly_clock_boot_ms();
        const bool idle = s->arp < 0 && !s->request.eligible;
        const int ready = poll(&requests, 1, idle ? -1 : wait_ms > 0 ? (int)wait_ms : 0);
        const int64_t now_ms = fly_clock_boot_ms();
        if (ready > 0) {
            answer(s, now_ms);
        }
        if (now_ms >= s->tick_ms) {
            tick(s, now_ms);
        }
    }
    withdraw(s);
    return NULL;
}

struct floating_service *floating_service_create(int fd)
{
    struct floating_service *s = calloc(1, sizeof *s);

    FLY_CHECK(s != NULL);
    s->fd = fd;
    s->arp = -1;
    s->thread = thread_start(run, s);
    return s;
}

void floating_service_destroy(struct floating_service *s)
{
    atomic_store(&s->stopping, true);
    (void)shutdown(s->fd, SHUT_RD); /* wakes the thread */
    FLY_CHECK(pthread_join(s->thread, NULL) == 0);
    (void)close(s->fd);
    free(s);
}

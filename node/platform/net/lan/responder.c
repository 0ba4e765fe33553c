#include "node/platform/net/lan/responder.h"

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "node/platform/net/lan/responder_socket.h"
#include "node/platform/net/lan/thread.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum {
    INSPECT_MS = 3000, /* between two looks at the interface */
    BURST = 16,        /* packets in each direction before a pause, … */
    PAUSE_MS = 5,      /* … which leaves receivers time to read, and limits the cost of a flood */
};

struct responder {
    pthread_t thread;
    int wake;
    struct mdns_address own;
    struct interface interface;
    int64_t inspect_ms;
    int failure;           /* the errno that was last logged */
    pthread_mutex_t mutex; /* guards the rest */
    struct mdns *mdns;
    int fd;
    bool has_siblings;
    bool stopping;
};

static void log_conflict(void *user, const char *label, const struct mdns_address *rival)
{
    char address[INET6_ADDRSTRLEN] = "";

    (void)user;
    (void)inet_ntop(rival->size == 4 ? AF_INET : AF_INET6, rival->bytes, address, sizeof address);
    fly_log_warn("mdns.conflict", F_STR("name", label), F_STR("device", address),
                 F_STR("effect", "the app is not published under .local; its port still works"));
}

/* Opens or closes the socket as the interface comes and goes. */
static void inspect(struct responder *r, int64_t now_ms)
{
    const unsigned before = r->interface.index;
    const bool usable =
        interface_find(&r->own, &r->interface) && r->interface.running && r->interface.multicast;

    r->inspect_ms = now_ms + INSPECT_MS;
    if (r->fd >= 0 && (!usable || r->interface.index != before)) {
        (void)close(r->fd);
        r->fd = -1;
    }
    if (r->fd >= 0) {
        return;
    }
    r->fd = usable ? responder_socket_open(&r->interface) : -1;
    const int failure = r->fd >= 0 ? 0 : usable ? errno : ENETDOWN;
    if (failure != 0 && failure != r->failure) {
        fly_log_warn("mdns.unavailable",
                     F_STR("error", usable ? strerror(failure)
                                           : "the interface is down or has no multicast"),
                     F_STR("effect", "this edge does not answer for NAME.local"));
    }
    r->failure = failure;
    if (r->fd >= 0) {
        mdns_restart(r->mdns, now_ms + randombytes_uniform(MDNS_PROBE_MS));
    }
}

/* Whether more packets are waiting or due. */
static bool exchange(struct responder *r, int64_t now_ms)
{
    uint8_t packet[MDNS_RECEIVE_MAX];
    struct mdns_peer peer;
    unsigned received = 0;
    unsigned sent = 0;

    for (; received < BURST; received++) {
        const int size = responder_socket_receive(r->fd, &r->interface, &peer, packet);
        if (size < 0) {
            break;
        }
        mdns_receive(r->mdns, &peer, (struct fly_bytes){packet, (size_t)size}, now_ms);
    }
    for (; sent < BURST; sent++) {
        const size_t size = mdns_next(r->mdns, now_ms, &peer, packet);
        if (size == 0) {
            break;
        }
        responder_socket_send(r->fd, &r->interface, &peer, (struct fly_bytes){packet, size});
    }
    return received == BURST || sent == BURST;
}

static void *run(void *user)
{
    struct responder *r = user;
    bool stopping = false;

    while (!stopping) {
        const int64_t now_ms = fly_clock_boot_ms();
        FLY_CHECK(pthread_mutex_lock(&r->mutex) == 0);
        if (now_ms >= r->inspect_ms) {
            inspect(r, now_ms);
        }
        const bool busy = r->fd >= 0 && exchange(r, now_ms);
        const int64_t due_ms = r->fd >= 0 ? mdns_deadline(r->mdns) : INT64_MAX;
        struct pollfd fds[] = {{.fd = r->wake, .events = POLLIN},
                               {.fd = busy ? -1 : r->fd, .events = POLLIN}};
        stopping = r->stopping;
        FLY_CHECK(pthread_mutex_unlock(&r->mutex) == 0);

        const int64_t wait_ms = (due_ms < r->inspect_ms ? due_ms : r->inspect_ms) - now_ms;
        eventfd_t wakes = 0;
        if (!stopping &&
            poll(fds, 2,
                 busy          ? PAUSE_MS
                 : wait_ms > 0 ? (int)wait_ms
                               : 0) > 0 &&
            fds[0].revents != 0) {
            (void)eventfd_read(r->wake, &wakes);
        }
    }
    return NULL;
}

struct responder *responder_create(const struct mdns_address *own)
{
    struct responder *r = calloc(1, sizeof *r);
    void *memory = calloc(1, mdns_size());

    FLY_CHECK(r != NULL && memory != NULL);
    r->own = *own;
    r->fd = -1;
    r->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    r->mdns = mdns_init(memory, own, log_conflict, NULL);
    FLY_CHECK(r->wake >= 0 && pthread_mutex_init(&r->mutex, NULL) == 0);
    r->thread = thread_start(run, r);
    return r;
}

static void unlock_and_wake(struct responder *r)
{
    FLY_CHECK(pthread_mutex_unlock(&r->mutex) == 0);
    (void)eventfd_write(r->wake, 1);
}

void responder_destroy(struct responder *r)
{
    FLY_CHECK(pthread_mutex_lock(&r->mutex) == 0);
    if (r->has_siblings) {
        mdns_set_names(r->mdns, NULL, 0, fly_clock_boot_ms());
    }
    r->stopping = true;
    unlock_and_wake(r);
    FLY_CHECK(pthread_join(r->thread, NULL) == 0);
    if (r->fd >= 0) {
        (void)close(r->fd);
    }
    (void)close(r->wake);
    (void)pthread_mutex_destroy(&r->mutex);
    free(r->mdns);
    free(r);
}

void responder_set_names(struct responder *r, const struct mdns_name *names, uint32_t count)
{
    FLY_CHECK(pthread_mutex_lock(&r->mutex) == 0);
    mdns_set_names(r->mdns, names, count, fly_clock_boot_ms());
    unlock_and_wake(r);
}

void responder_set_siblings(struct responder *r, const struct mdns_address *siblings,
                            uint32_t count, int64_t delay_ms)
{
    FLY_CHECK(pthread_mutex_lock(&r->mutex) == 0);
    mdns_set_siblings(r->mdns, siblings, count, delay_ms, fly_clock_boot_ms());
    r->has_siblings = count > 0;
    unlock_and_wake(r);
}

enum mdns_state responder_find(struct responder *r, const char *label)
{
    FLY_CHECK(pthread_mutex_lock(&r->mutex) == 0);
    const enum mdns_state state = r->fd >= 0 ? mdns_find(r->mdns, label) : MDNS_ABSENT;
    FLY_CHECK(pthread_mutex_unlock(&r->mutex) == 0);
    return state;
}

#include "node/platform/net/private/daemon.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/net/private/forwarder.h"
#include "node/platform/runtime/keeper/base/packet.h"
#include "proto/base/check.h"

enum { ORDERS_BATCH = 64, REPORT_RETRY_MS = 100 };

struct daemon {
    struct loop loop;
    struct forwarder *forwarder;
    struct loop_watch listener;
    struct loop_watch node;
    struct loop_timer changed;
    struct loop_timer alone;
    struct carrier_report report;
};

static void note_change(void *user)
{
    struct daemon *d = user;

    loop_set(&d->loop, &d->changed, 0);
}

static bool is_linked(const struct carrier_report *report)
{
    for (uint32_t i = 0; i < report->count; i++) {
        if (report->hosts[i].link == CARRIER_LINKED) {
            return true;
        }
    }
    return false;
}

static void on_changed(struct loop_timer *timer)
{
    struct daemon *d = FLY_CONTAINER(timer, struct daemon, changed);

    forwarder_report(d->forwarder, &d->report);
    const struct fly_bytes packet = {(const uint8_t *)&d->report,
                                     offsetof(struct carrier_report, hosts) +
                                         d->report.count * sizeof d->report.hosts[0]};
    if (d->node.fd < 0) { /* without a listener, the next node could not get the device */
        d->loop.ended = d->loop.ended || d->listener.fd < 0 || !is_linked(&d->report);
    } else if (!packet_send(d->node.fd, packet, -1)) {
        loop_set(&d->loop, &d->changed, REPORT_RETRY_MS);
    }
}

static void on_alone(struct loop_timer *timer)
{
    FLY_CONTAINER(timer, struct daemon, alone)->loop.ended = true;
}

static void lose_node(struct daemon *d)
{
    loop_close(&d->loop, &d->node);
    loop_set(&d->loop, &d->alone, CARRIER_ALONE_MS);
}

static void on_node(struct loop_watch *watch, uint32_t events)
{
    struct daemon *d = FLY_CONTAINER(watch, struct daemon, node);
    struct carrier_order order;
    int fd = -1;

    (void)events;
    for (int i = 0; i < ORDERS_BATCH; i++) {
        const ssize_t size = packet_receive(d->node.fd, &order, sizeof order, &fd);
        if (size != sizeof order) {
            if (size >= 0 || errno != EAGAIN) {
                lose_node(d);
            }
            break;
        }
        forwarder_obey(d->forwarder, &order, fd);
        d->report.orders++;
    }
    explicit_bzero(&order, sizeof order);
    note_change(d);
}

static bool greet(const struct daemon *d, int node)
{
    struct stat program = {.st_ino = 0};

    (void)stat("/proc/self/exe", &program);
    const struct carrier_greeting greeting = {CARRIER_PROTOCOL, program.st_dev, program.st_ino};
    return packet_send(node, (struct fly_bytes){(const uint8_t *)&greeting, sizeof greeting},
                       forwarder_device(d->forwarder));
}

static void on_listener(struct loop_watch *watch, uint32_t events)
{
    struct daemon *d = FLY_CONTAINER(watch, struct daemon, listener);
    const int fd = accept4(watch->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

    (void)events;
    if (fd < 0) {
        return;
    }
    if (!greet(d, fd)) {
        (void)close(fd);
        return;
    }
    lose_node(d);
    if (loop_watch(&d->loop, &d->node, fd, EPOLLIN)) {
        loop_unset(&d->alone);
    }
    d->report.orders = 0;
    note_change(d);
}

/* Only the node's user can connect. This may fail on a full disk. */
static void listen_for_nodes(struct daemon *d)
{
    const struct sockaddr_un at = {.sun_family = AF_UNIX, .sun_path = CARRIER_SOCKET};
    const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0 || !loop_watch(&d->loop, &d->listener, fd, EPOLLIN)) {
        return;
    }
    (void)umask(S_IRWXG | S_IRWXO);
    (void)unlink(CARRIER_SOCKET);
    if (bind(fd, (const struct sockaddr *)&at, sizeof at) != 0 || listen(fd, 1) != 0) {
        loop_close(&d->loop, &d->listener);
    }
}

int carrier_daemon_main(void)
{
    static struct daemon d = {.listener = {.fd = -1, .ready = on_listener},
                              .node = {.fd = -1, .ready = on_node},
                              .changed.due = on_changed,
                              .alone.due = on_alone};

    (void)prctl(PR_SET_NAME, CARRIER_PROCESS);
    if (!loop_init(&d.loop) || !loop_watch(&d.loop, &d.node, STDIN_FILENO, EPOLLIN)) {
        return EXIT_FAILURE;
    }
    listen_for_nodes(&d);
    if (chdir("/") != 0) { /* the state directory's file system can be unmounted */
        return EXIT_FAILURE;
    }
    d.forwarder = forwarder_create(&d.loop, note_change, &d);
    loop_run(&d.loop);
    loop_close(&d.loop, &d.listener);
    forwarder_destroy(d.forwarder);
    return EXIT_SUCCESS;
}

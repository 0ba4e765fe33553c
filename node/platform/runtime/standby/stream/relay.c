#include "node/platform/runtime/standby/stream/relay.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/base/packet.h"
#include "node/platform/runtime/standby/stream/disks.h"
#include "node/platform/runtime/standby/stream/jail.h"
#include "node/platform/runtime/standby/stream/nbd_server.h"
#include "node/platform/runtime/standby/stream/outlet.h"
#include "proto/base/check.h"
#include "proto/base/parent_death.h"

enum { BACKLOG = 64 };

static bool perform(const struct relay_order *order)
{
    switch (order->verb) {
    case RELAY_RESEND:
        return disks_resend(order->round, order->volume, order->offset, order->size);
    case RELAY_COMMIT:
        return outlet_commit(order->round);
    case RELAY_BARRIER:
        return disks_barrier(order->round);
    case RELAY_END:
        outlet_end(order->id);
        return true;
    case RELAY_WAIVE:
        outlet_waive(order->offset);
        return true;
    case RELAY_WANT_END:
        outlet_want_end();
        return true;
    case RELAY_BEGIN: /* without its socket */
    default:
        return false;
    }
}

static void *serve_orders(void *connection)
{
    const int fd = (int)(intptr_t)connection;
    struct relay_order order;
    uint64_t begun_round = 0;
    int socket = -1;

    while (packet_receive(fd, &order, sizeof order, &socket) == (ssize_t)sizeof order) {
        const bool begins = order.verb == RELAY_BEGIN && socket >= 0;
        const bool succeeded = begins ? outlet_begin(&order, socket) : perform(&order);
        if (begins && succeeded) {
            begun_round = order.round;
        }
        (void)send(fd, &(uint8_t){succeeded ? 1 : 0}, 1, MSG_NOSIGNAL);
    }
    outlet_abandon_join(begun_round);
    (void)close(fd);
    return NULL;
}

static void *serve_disk(void *connection)
{
    nbd_server_serve((int)(intptr_t)connection);
    (void)close((int)(intptr_t)connection);
    return NULL;
}

static void *serve_outlet(void *unused)
{
    (void)unused;
    outlet_run();
}

static bool start_thread(void *(*run)(void *), int fd)
{
    pthread_t thread;

    return pthread_create(&thread, NULL, run, (void *)(intptr_t)fd) == 0 &&
           pthread_detach(thread) == 0;
}

static void accept_client(int listener, void *(*serve)(void *))
{
    const int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

    if (fd >= 0 && !start_thread(serve, fd)) {
        (void)close(fd);
    }
}

static _Noreturn void accept_clients(int orders, int disks)
{
    struct pollfd listeners[] = {{.fd = orders, .events = POLLIN}, {.fd = disks, .events = POLLIN}};

    for (;;) {
        (void)poll(listeners, FLY_ARRAY_COUNT(listeners), -1);
        accept_client(orders, serve_orders);
        accept_client(disks, serve_disk);
    }
}

static int listen_at(const char *name, int type)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    const int fd = socket(AF_UNIX, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    (void)fly_copy_string(at.sun_path, sizeof at.sun_path, name);
    (void)unlink(name);
    if (fd >= 0 &&
        (bind(fd, (const struct sockaddr *)&at, sizeof at) != 0 || listen(fd, BACKLOG) != 0)) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

pid_t relay_start(const int *images, size_t count, int status_file)
{
    const struct sigaction ignore = {.sa_handler = SIG_IGN};
    const int orders = listen_at(RELAY_ORDERS_SOCKET, SOCK_SEQPACKET);
    const int disks = listen_at(RELAY_DISKS_SOCKET, SOCK_STREAM);
    const pid_t parent = getpid();
    const pid_t pid = orders >= 0 && disks >= 0 ? fork() : -1;

    if (pid == 0) {
        (void)prctl(PR_SET_NAME, "flyvolume-relay");
        outlet_init(status_file);
        /* At a shutdown, the last sync still needs the relay. */
        if (sigaction(SIGTERM, &ignore, NULL) == 0 && disks_init(images, count) &&
            stream_jail_enter() && parent_death_signal(parent, SIGKILL) &&
            start_thread(serve_outlet, -1)) {
            accept_clients(orders, disks);
        }
        perror("flyvolume: cannot start the relay");
        _exit(EXIT_FAILURE);
    }
    if (orders >= 0) {
        (void)close(orders);
    }
    if (disks >= 0) {
        (void)close(disks);
    }
    return pid;
}

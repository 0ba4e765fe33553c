#include "node/keeper/net/inside.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/check.h"

bool inside_init(struct inside *inside)
{
    *inside = (struct inside){.home = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC), .vm = -1};
    return inside->home >= 0;
}

int inside_socket(const struct inside *inside, int type)
{
    if (inside->vm < 0) {
        errno = ECONNREFUSED;
        return -1;
    }
    if (setns(inside->vm, CLONE_NEWNET) != 0) {
        return -1;
    }
    int fd = socket(AF_INET, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    int error = errno;
    FLY_CHECK(setns(inside->home, CLONE_NEWNET) == 0);
    errno = error;
    return fd;
}

bool inside_enter(struct inside *inside, pid_t pid)
{
    struct ifreq lo = {.ifr_name = "lo", .ifr_flags = IFF_UP | IFF_RUNNING};
    char path[64];

    (void)snprintf(path, sizeof path, "/proc/%d/ns/net", pid);
    inside->vm = open(path, O_RDONLY | O_CLOEXEC);
    int fd = inside->vm >= 0 ? inside_socket(inside, SOCK_DGRAM) : -1;
    if (fd < 0) {
        return false;
    }
    bool up = ioctl(fd, SIOCSIFFLAGS, &lo) == 0;
    (void)close(fd);
    return up;
}

void inside_forget(struct inside *inside)
{
    if (inside->vm >= 0) {
        (void)close(inside->vm);
    }
    inside->vm = -1;
}

/* A table of the kernel about the network that this thread is in: proc(5), /proc/net/tcp. What the
 * keeper itself listens on there is for links. */
static uint16_t next_port(FILE *table, uint16_t after, uint16_t best)
{
    char line[512];
    unsigned port = 0;
    unsigned state = 0;
    unsigned user = 0;

    while (table != NULL && fgets(line, sizeof line, table) != NULL) {
        if (sscanf(line, " %*u: %*[0-9A-F]:%x %*s %x %*s %*s %*s %u", &port, &state, &user) == 3 &&
            state == TCP_LISTEN && user != geteuid() && port > after &&
            (best == 0 || port < best)) {
            best = (uint16_t)port;
        }
    }
    return best;
}

uint16_t inside_next_port(const struct inside *inside, uint16_t after)
{
    if (inside->vm < 0 || setns(inside->vm, CLONE_NEWNET) != 0) {
        return 0;
    }
    FILE *tables[] = {fopen("/proc/thread-self/net/tcp", "re"),
                      fopen("/proc/thread-self/net/tcp6", "re")};
    FLY_CHECK(setns(inside->home, CLONE_NEWNET) == 0);
    uint16_t port = 0;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(tables); i++) {
        port = next_port(tables[i], after, port);
        if (tables[i] != NULL) {
            (void)fclose(tables[i]);
        }
    }
    return port;
}

static void end(struct dial *dial, int error)
{
    int fd = loop_release(dial->loop, &dial->watch);

    loop_unset(&dial->timer);
    if (error != 0 && fd >= 0) {
        (void)close(fd);
    }
    dial->done(dial, error == 0 ? fd : -1, error);
}

static void on_ready(struct loop_watch *watch, uint32_t events)
{
    struct dial *dial = FLY_CONTAINER(watch, struct dial, watch);
    int error = 0;
    socklen_t size = sizeof error;

    (void)events;
    if (getsockopt(watch->fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) {
        error = errno;
    }
    end(dial, error);
}

static void on_late(struct loop_timer *timer)
{
    end(FLY_CONTAINER(timer, struct dial, timer), ETIMEDOUT);
}

void dial_start(struct dial *dial, struct loop *loop, const struct inside *inside, uint16_t port)
{
    struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = inside_socket(inside, SOCK_STREAM);

    dial->loop = loop;
    dial->watch = (struct loop_watch){.fd = -1, .ready = on_ready};
    dial->timer.due = on_late;
    if (fd < 0) {
        dial->done(dial, -1, errno);
        return;
    }
    if (connect(fd, (struct sockaddr *)&to, sizeof to) != 0 && errno != EINPROGRESS) {
        int error = errno;
        (void)close(fd);
        dial->done(dial, -1, error);
        return;
    }
    if (!loop_watch(loop, &dial->watch, fd, EPOLLOUT)) {
        dial->done(dial, -1, ENOMEM);
        return;
    }
    loop_set(loop, &dial->timer, DIAL_LIMIT_MS);
}

void dial_drop(struct dial *dial)
{
    if (dial->loop != NULL) {
        loop_close(dial->loop, &dial->watch);
        loop_unset(&dial->timer);
    }
}

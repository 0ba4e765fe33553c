#include "node/cluster/managed_etcd/doors.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/cluster/managed_etcd/council_name.h"
#include "node/cluster/peers/ends.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

enum { OTHERS_MAX = 16, BACKLOG = 16 };

/* Another member, for which this node listens. */
struct other {
    struct doors *doors;
    struct node_id node;
    uint32_t seat; /* 0: free */
    struct ends ends;
    struct end door;
};

struct doors {
    struct doors_config config;
    struct other others[OTHERS_MAX];
    unsigned open;
    bool closing;
    void (*closed)(void *user);
    void *closed_user;
};

void doors_name(const struct node_id *node, uint32_t seat, enum wire_for who,
                char out[static DOORS_NAME_SIZE])
{
    char name[COUNCIL_NAME_SIZE];

    council_name(node, seat, name);
    (void)snprintf(out, DOORS_NAME_SIZE, "%s%s:1", who == WIRE_CLIENT ? "client-" : "", name);
}

struct sockaddr_un doors_address(int dir, const char *name)
{
    struct sockaddr_un out = {.sun_family = AF_UNIX};
    int size = snprintf(out.sun_path, sizeof out.sun_path, "/proc/self/fd/%d/%s", dir, name);

    FLY_CHECK(size > 0 && (size_t)size < sizeof out.sun_path);
    return out;
}

struct doors *doors_create(const struct doors_config *config)
{
    struct doors *d = calloc(1, sizeof *d);

    FLY_CHECK(d != NULL);
    d->config = *config;
    return d;
}

static void finish(struct doors *d)
{
    void (*closed)(void *) = d->closed;
    void *user = d->closed_user;

    if (d->closing && d->open == 0) {
        free(d);
        closed(user);
    }
}

static void on_door(struct end *door)
{
    struct other *o = FLY_CONTAINER(door->of, struct other, ends);
    int fd = -1;

    while ((fd = accept4(door->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK)) >= 0) {
        o->doors->config.wanted(o->doors->config.user, &o->node, o->seat, fd);
    }
}

static void on_other_gone(struct ends *ends)
{
    struct other *o = FLY_CONTAINER(ends, struct other, ends);
    struct doors *d = o->doors;

    *o = (struct other){.seat = 0};
    d->open--;
    finish(d);
}

static void forget(struct other *o)
{
    char name[DOORS_NAME_SIZE];

    doors_name(&o->node, o->seat, WIRE_MEMBER, name);
    (void)unlinkat(o->doors->config.dir, name, 0);
    end_close(&o->door);
    ends_leave(&o->ends);
}

static void listen_for(struct doors *d, struct other *o, const struct node_id *node, uint32_t seat)
{
    char name[DOORS_NAME_SIZE];

    doors_name(node, seat, WIRE_MEMBER, name);
    const struct sockaddr_un at = doors_address(d->config.dir, name);
    (void)unlinkat(d->config.dir, name, 0);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&at, sizeof at) != 0 ||
        listen(fd, BACKLOG) != 0) {
        fly_log_warn("member.deaf", F_STR("socket", name), F_STR("error", strerror(errno)));
        if (fd >= 0) {
            (void)close(fd);
        }
        return;
    }
    *o = (struct other){.doors = d, .node = *node, .seat = seat};
    o->ends = (struct ends){.loop = d->config.loop, .gone = on_other_gone};
    o->door = (struct end){.of = &o->ends, .ready = on_door, .fd = -1};
    d->open++;
    end_open(&o->door, fd);
    end_wait(&o->door, UV_READABLE);
}

void doors_know(struct doors *d, const struct node_id *node, uint32_t seat)
{
    struct other *room = NULL;

    for (size_t i = 0; i < OTHERS_MAX; i++) {
        struct other *o = &d->others[i];
        if (o->seat != 0 && node_id_equal(&o->node, node)) {
            if (o->seat != seat && o->door.fd >= 0) {
                forget(o);
            }
            return; /* a new one is listened for the next time */
        }
        room = o->seat == 0 ? o : room;
    }
    if (seat != 0 && room != NULL && !d->closing) {
        listen_for(d, room, node, seat);
    }
}

void doors_close(struct doors *d, void (*closed)(void *user), void *user)
{
    d->closed = closed;
    d->closed_user = user;
    for (size_t i = 0; i < OTHERS_MAX; i++) {
        if (d->others[i].seat != 0 && d->others[i].door.fd >= 0) {
            forget(&d->others[i]);
        }
    }
    d->closing = true;
    finish(d);
}

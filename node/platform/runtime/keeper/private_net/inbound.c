#include "node/platform/runtime/keeper/private_net/inbound.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/base/packet.h"
#include "node/platform/runtime/keeper/private_net/link_wire.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/descriptors.h"

/* A program without a health check is healthy at once, but needs a moment to listen. */
enum { STARTING_MS = 5000 };

struct request {
    bool starting; /* the program refused the connection while it starts */
    struct inbound *inbound;
    struct loop_watch control;
    int carried;
    bool neighbor;              /* the caller is a VM of the same owner */
    struct inbound_reuse reuse; /* all zero unless the asker wants that */
    struct dial dial;
};

bool inbound_is_starting(const struct inbound *inbound)
{
    return inbound->life->state == LIFE_CREATING ||
           (inbound->life->state == LIFE_STARTED &&
            fly_clock_boot_ms() - inbound->started_ms < STARTING_MS);
}

/* Datagrams are retried only briefly: their sender may be a log shipper, for example. */
static bool udp_is_starting(const struct udp_in *udp)
{
    const struct inbound *inbound = FLY_CONTAINER(udp, struct inbound, udp);

    return fly_clock_boot_ms() - inbound->started_ms < STARTING_MS;
}

static void end(struct request *r)
{
    dial_drop(&r->dial);
    loop_close(r->inbound->loop, &r->control);
    if (r->carried >= 0) {
        (void)close(r->carried);
    }
    r->inbound->waiting--;
    free(r);
}

/* `value` is JSON. False: the asker has left. */
static bool answer(const struct request *r, const char *key, const char *value, int fd)
{
    char line[256];
    const int size = snprintf(line, sizeof line, "{\"%s\":%s}\n", key, value);

    return packet_send(r->control.fd, (struct fly_bytes){(const uint8_t *)line, (size_t)size}, fd);
}

/* `why` needs no escapes in JSON. */
static void refuse(struct request *r, const char *key, const char *why)
{
    char value[200];

    (void)snprintf(value, sizeof value, "\"%s\",\"starting\":%s", why,
                   r->starting ? "true" : "false");
    (void)answer(r, key, value, -1);
    end(r);
}

static void on_dialled(struct dial *dial, int fd, int error)
{
    struct request *r = FLY_CONTAINER(dial, struct request, dial);
    const bool starting = error == ECONNREFUSED && inbound_is_starting(r->inbound);
    char why[160];

    if (error != 0) {
        (void)snprintf(why, sizeof why, "cannot connect to the VM's port %u: %s",
                       dial->port != 0 ? dial->port : r->inbound->vm->port,
                       starting ? LINK_STARTING : strerror(error));
        r->starting = starting;
        refuse(r, starting ? "again" : "error", why);
        return;
    }
    const bool reuses = r->reuse.adopt != NULL;
    if (answer(r, "ok", reuses ? "true,\"reuse\":true" : "true", r->carried < 0 ? fd : -1) &&
        r->carried >= 0) {
        relay_join(r->inbound->relay, r->carried, fd);
        r->carried = -1;
    } else {
        (void)close(fd);
    }
    if (reuses) {
        r->reuse.adopt(r->reuse.user, loop_release(r->inbound->loop, &r->control));
    }
    end(r);
}

static void on_asker_left(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    end(FLY_CONTAINER(watch, struct request, control));
}

static void serve_udp(struct request *r, uint16_t port, bool published)
{
    int ends[2] = {r->carried, -1};

    if (r->carried < 0 &&
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0) {
        refuse(r, "again", "the VM's keeper is out of file descriptors");
        return;
    }
    r->carried = ends[0];
    if (answer(r, "ok", "true", ends[1])) {
        udp_in_serve(&r->inbound->udp, r->carried, port, published, r->neighbor);
        r->carried = -1;
    }
    if (ends[1] >= 0) {
        (void)close(ends[1]);
    }
    end(r);
}

static void serve_tcp(struct request *r, uint16_t port, bool published, const char *client)
{
    const struct inbound *inbound = r->inbound;
    const union ip_address source = r->neighbor         ? inside_neighbor(inbound->inside)
                                    : client[0] != '\0' ? source_parse(client)
                                                        : source_of(r->carried);
    const bool main = published && port == inbound->vm->port && inbound->inside->gate != NULL;

    dial_from(&r->dial, inbound->loop, inbound->inside, main ? 0 : port, &source);
}

void inbound_take(struct inbound *inbound, int control, const json_t *request, int carried,
                  struct inbound_reuse reuse)
{
    const json_int_t port = json_integer_value(json_object_get(request, "port"));
    const char *verb = json_string_value(json_object_get(request, "do"));
    const char *client = json_string_value(json_object_get(request, "client"));
    const bool published = json_is_true(json_object_get(request, "published"));
    const bool stranger = json_is_true(json_object_get(request, "stranger"));
    struct request *r = calloc(1, sizeof *r);

    FLY_CHECK(r != NULL);
    *r = (struct request){.inbound = inbound,
                          .control.ready = on_asker_left,
                          .carried = carried,
                          .neighbor = !published && !stranger,
                          .dial.done = on_dialled};
    if (carried >= 0 && json_is_true(json_object_get(request, "reuse"))) {
        r->reuse = reuse;
    }
    inbound->waiting++;
    if (!loop_watch(inbound->loop, &r->control, control, 0)) {
        end(r);
    } else if (port < 1 || port > UINT16_MAX) {
        refuse(r, "error", "port must be 1 to 65535");
    } else if (stranger && !inbound->vm->open) {
        refuse(r, "error",
               "the VM belongs to another user and was not launched with `flyrpc launch --open`");
    } else if (inbound->waiting > RELAY_MAX || !descriptors_spare(control) ||
               (carried >= 0 && inbound->relay->count >= inbound->relay->max)) {
        refuse(r, "again", "the VM has reached its connection limit");
    } else if (strcmp(verb, "link_udp") == 0) {
        serve_udp(r, (uint16_t)port, published);
    } else {
        serve_tcp(r, (uint16_t)port, published, client != NULL ? client : "");
    }
}

void inbound_init(struct inbound *inbound)
{
    inbound->udp = (struct udp_in){
        .loop = inbound->loop, .inside = inbound->inside, .starting = udp_is_starting};
    udp_in_init(&inbound->udp);
}

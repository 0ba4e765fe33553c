#include "node/keeper/net/links.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/keeper/base/packet.h"
#include "node/keeper/net/link_names.h"
#include "node/keeper/net/steer.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    WAIT_MS = 3000, /* for a node that begins, or for another one to be reached */
    AGAIN_MS = 200,
    ANSWER_MS = 10000,
};

/* Which link the caller means; -1: none. */
static int find(const struct links *links, int caller)
{
    struct sockaddr_in at = {.sin_port = 0};
    socklen_t size = sizeof at;

    return getsockname(caller, (struct sockaddr *)&at, &size) == 0
               ? link_find(links->vm, ntohl(at.sin_addr.s_addr), ntohs(at.sin_port))
               : -1;
}

static void finish(struct dial *dial, int fd, int error)
{
    dial_drop(dial);
    dial->done(dial, fd, error);
}

/* Once in the log, however often the program tries. */
static void refuse(struct dial *dial, const char *why)
{
    struct links *links = dial->user;
    const json_t *link = json_array_get(links->vm->links, (size_t)dial->which);
    char *said = links->said[dial->which];
    char text[LINKS_SAID_SIZE];

    (void)snprintf(text, sizeof text, "no connection to %s:%lld: %s",
                   json_string_value(json_object_get(link, "name")),
                   (long long)json_integer_value(json_object_get(link, "port")), why);
    if (strcmp(said, text) != 0) {
        memcpy(said, text, sizeof text);
        output_say(links->output, text);
    }
    finish(dial, -1, ECONNREFUSED);
}

static void refuse_later(struct dial *dial, const char *why)
{
    if (fly_clock_boot_ms() >= dial->until_ms) {
        refuse(dial, why);
        return;
    }
    loop_close(dial->loop, &dial->watch);
    loop_set(dial->loop, &dial->timer, AGAIN_MS);
}

static void on_answer(struct loop_watch *watch, uint32_t events)
{
    struct dial *dial = FLY_CONTAINER(watch, struct dial, watch);
    struct links *links = dial->user;
    char text[LINKS_PACKET_MAX];
    int fd = -1;
    ssize_t size = packet_receive(watch->fd, text, sizeof text, &fd);

    (void)events;
    if (fd >= 0) {
        links->said[dial->which][0] = '\0';
        finish(dial, fd, 0);
        return;
    }
    json_t *all = size > 0 ? json_loadb(text, (size_t)size, 0, NULL) : NULL;
    const char *error = json_string_value(json_object_get(all, "error"));
    const char *again = json_string_value(json_object_get(all, "again"));
    if (error != NULL) {
        refuse(dial, error);
    } else {
        refuse_later(dial,
                     again != NULL ? again : "this host's node has reached its connection limit");
    }
    json_decref(all);
}

static void ask(struct dial *dial)
{
    const struct links *links = dial->user;
    const struct sockaddr_un to = {.sun_family = AF_UNIX, .sun_path = LINKS_SOCKET};
    const json_t *link = json_array_get(links->vm->links, (size_t)dial->which);
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    json_t *all = json_pack("{s:s, s:O, s:O}", "vm", links->vm->id, "name",
                            json_object_get(link, "name"), "port", json_object_get(link, "port"));
    char *text = json_dumps(all, JSON_COMPACT);

    FLY_CHECK(text != NULL);
    if (fd < 0 || !loop_watch(dial->loop, &dial->watch, fd, EPOLLIN) ||
        connect(fd, (const struct sockaddr *)&to, sizeof to) != 0 ||
        !packet_send(fd, (struct fly_bytes){(const uint8_t *)text, strlen(text)}, -1)) {
        refuse_later(dial, "this host's node is down");
    } else {
        loop_set(dial->loop, &dial->timer, ANSWER_MS);
    }
    free(text);
    json_decref(all);
}

/* It was time to ask again, or to have an answer. */
static void on_time(struct loop_timer *timer)
{
    struct dial *dial = FLY_CONTAINER(timer, struct dial, timer);

    if (dial->watch.fd < 0) {
        ask(dial);
    } else {
        refuse(dial, "this host's node is not responding");
    }
}

static void dial_out(struct relay *relay, struct dial *dial, int caller)
{
    struct links *links = FLY_CONTAINER(relay, struct links, relay);

    dial->loop = relay->loop;
    dial->watch = (struct loop_watch){.fd = -1, .ready = on_answer};
    dial->timer.due = on_time;
    dial->user = links;
    dial->which = find(links, caller);
    dial->until_ms = fly_clock_boot_ms() + WAIT_MS;
    if (dial->which < 0) { /* another port of a name that has links */
        dial->done(dial, -1, ECONNREFUSED);
    } else {
        ask(dial);
    }
}

void links_init(struct links *links, struct loop *loop, uint32_t files)
{
    links->steered = -1;
    links->relay =
        (struct relay){.loop = loop, .dial = dial_out, .output = links->output, .outgoing = true};
    relay_init(&links->relay, files);
}

void links_open(struct links *links)
{
    const struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(LINK_NETWORK)};
    char text[160];

    if (json_array_size(links->vm->links) == 0) {
        return;
    }
    int fd = inside_socket(links->inside, SOCK_STREAM);
    if (fd >= 0 && bind(fd, (const struct sockaddr *)&at, sizeof at) == 0 &&
        listen(fd, SOMAXCONN) == 0) {
        links->steered = steer_begin(links->inside->vm, fd, LINK_NETWORK);
    }
    if (links->steered < 0) {
        (void)snprintf(text, sizeof text,
                       "links do not work: Linux 5.9 or newer must allow BPF on this host: %s",
                       strerror(errno));
        output_say(links->output, text);
        if (fd >= 0) {
            (void)close(fd);
        }
        return;
    }
    (void)relay_serve(&links->relay, fd);
}

void links_shut(struct links *links)
{
    relay_shut(&links->relay);
    if (links->steered >= 0) {
        (void)close(links->steered);
    }
    links->steered = -1;
}

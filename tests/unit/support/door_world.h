/*
 * door_world - a server with health behind a door, and sockets that speak SP to it by hand.
 */
#ifndef FLY_TESTS_DOOR_WORLD_H
#define FLY_TESTS_DOOR_WORLD_H

#include <endian.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "fly/v1/nng.pb-c.h"
#include "proto/base/check.h"
#include "proto/feed/sp.h"
#include "proto/gateway/door.h"
#include "proto/rpc/builtin.h"
#include "proto/rpc/server.h"

struct door_world {
    void (*on_hello)(void *user, struct rpc_hello *hello); /* the server's; NULL: all may call */
    void *user;
    struct rpc_health_board *board;
    struct rpc_server *server;
    struct door *door;
    struct sockaddr_un address;
};

static inline void door_world_open(struct door_world *w, const char *name)
{
    struct fly_error error = {.text = ""};
    char inside[64];
    char url[128];
    const char *const urls[] = {inside};

    (void)snprintf(inside, sizeof inside, "inproc://%s", name);
    w->address = (struct sockaddr_un){.sun_family = AF_UNIX};
    (void)snprintf(w->address.sun_path, sizeof w->address.sun_path, "%s/fly-%s-%d.sock",
                   getenv("TMPDIR") != NULL ? getenv("TMPDIR") : "/tmp", name, (int)getpid());
    (void)snprintf(url, sizeof url, "ipc://%s", w->address.sun_path);
    FLY_CHECK(rpc_health_board_create(&w->board, &error) == FLY_OK);
    const struct rpc_service health = rpc_builtin_health(w->board);
    const struct rpc_server_config config = {.urls = urls,
                                             .url_count = 1,
                                             .services = &health,
                                             .service_count = 1,
                                             .user = w->user,
                                             .on_hello = w->on_hello};
    const struct door_config door = {.url = url, .server = inside};
    if (rpc_server_create(&w->server, &config, &error) != FLY_OK ||
        door_create(&w->door, &door, &error) != FLY_OK) {
        (void)fprintf(stderr, "%s\n", error.text);
        abort();
    }
}

static inline void door_world_close(struct door_world *w)
{
    door_destroy(w->door);
    rpc_server_destroy(w->server);
    rpc_health_board_destroy(w->board);
}

/* Connected, both greetings said. */
static inline int door_world_dial(const struct door_world *w)
{
    uint8_t greeting[SP_GREETING_SIZE];
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    FLY_CHECK(fd >= 0 && connect(fd, (const struct sockaddr *)&w->address, sizeof w->address) == 0);
    sp_greeting(SP_REQ, greeting);
    FLY_CHECK(send(fd, greeting, sizeof greeting, MSG_NOSIGNAL) == sizeof greeting);
    FLY_CHECK(recv(fd, greeting, sizeof greeting, MSG_WAITALL) == sizeof greeting);
    FLY_CHECK(sp_greeting_is(greeting, SP_REP));
    return fd;
}

/* One message: `head` is the way back, `rest` what the length counts and is not sent. */
static inline void door_world_say(int fd, const void *head, size_t head_size, const void *data,
                                  size_t size, uint64_t rest)
{
    uint64_t length = htobe64(head_size + size + rest);
    uint8_t first[SP_LENGTH_SIZE + 64];

    FLY_CHECK(head_size <= sizeof first - sizeof length);
    memcpy(first, &length, sizeof length);
    memcpy(first + sizeof length, head, head_size);
    FLY_CHECK(
        send(fd, first, sizeof length + head_size, MSG_NOSIGNAL | (size > 0 ? MSG_MORE : 0)) ==
        (ssize_t)(sizeof length + head_size));
    for (size_t at = 0; at < size;) {
        ssize_t sent = send(fd, (const uint8_t *)data + at, size - at, MSG_NOSIGNAL);
        FLY_CHECK(sent > 0);
        at += (size_t)sent;
    }
}

/* An answer, which must begin with `head` (NULL: any); to be freed unpacked. NULL: the connection
 * is over. */
static inline Fly__V1__NngReply *door_world_hear(int fd, const void *head, size_t head_size)
{
    uint64_t length = 0;

    if (recv(fd, &length, sizeof length, MSG_WAITALL) != sizeof length) {
        return NULL;
    }
    length = be64toh(length);
    FLY_CHECK(length >= head_size && length <= (4 << 20));
    uint8_t *bytes = malloc(length);
    FLY_CHECK(bytes != NULL && recv(fd, bytes, length, MSG_WAITALL) == (ssize_t)length);
    FLY_CHECK(head == NULL || memcmp(bytes, head, head_size) == 0);
    Fly__V1__NngReply *reply =
        fly__v1__nng_reply__unpack(NULL, length - head_size, bytes + head_size);
    FLY_CHECK(reply != NULL);
    free(bytes);
    return reply;
}

#endif

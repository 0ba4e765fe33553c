/*
 * grpc_world - a gRPC listener on a Unix socket, in front of a server with health and reflection.
 */
#ifndef FLY_TESTS_GRPC_WORLD_H
#define FLY_TESTS_GRPC_WORLD_H

#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/grpc/listener.h"
#include "proto/rpc/builtin.h"
#include "proto/rpc/server.h"

struct grpc_world {
    /* Optional settings: */
    struct rpc_edge_handlers edge; /* each call gets a thread, of `workers` */
    uint32_t workers;
    void (*on_hello)(void *user, struct rpc_hello *hello);
    void (*on_call)(void *user, struct rpc_call *call); /* gets the calls of `methods` */
    void (*on_cancel)(void *user, struct rpc_call *call);
    const struct rpc_method *const *methods;
    size_t method_count;
    uint32_t descriptors_max;
    int64_t patience_ms;

    struct rpc_health_board *board;
    struct rpc_reflection *reflection;
    struct rpc_service services[3];
    struct rpc_server *server;
    struct grpc_listener *listener;
    struct sockaddr_un address;
};

static inline void grpc_world_open(struct grpc_world *w)
{
    static const char inside[] = "inproc://grpc-world";
    static const char *const urls[] = {inside};
    struct fly_error error = {.text = ""};
    char url[128];

    w->address = (struct sockaddr_un){.sun_family = AF_UNIX};
    (void)snprintf(w->address.sun_path, sizeof w->address.sun_path, "%s/fly-grpc-%d.sock",
                   getenv("TMPDIR") != NULL ? getenv("TMPDIR") : "/tmp", (int)getpid());
    (void)snprintf(url, sizeof url, "ipc://%s", w->address.sun_path);
    FLY_CHECK(rpc_health_board_create(&w->board, &error) == FLY_OK);
    w->services[0] = rpc_builtin_health(w->board);
    w->services[1] = rpc_edge_serve(&w->edge, w);
    FLY_CHECK(rpc_reflection_create(&w->reflection, w->services, 2, &error) == FLY_OK);
    w->services[2] = rpc_builtin_reflection(w->reflection);
    const struct rpc_server_config server = {.urls = urls,
                                             .url_count = 1,
                                             .services = w->services,
                                             .service_count = 3,
                                             .methods = w->methods,
                                             .method_count = w->method_count,
                                             .workers = w->workers,
                                             .on_hello = w->on_hello,
                                             .on_call = w->on_call,
                                             .on_cancel = w->on_cancel};
    const struct grpc_listener_config listener = {.url = url,
                                                  .server = inside,
                                                  .services = w->services,
                                                  .service_count = 2,
                                                  .descriptors_max = w->descriptors_max,
                                                  .patience_ms = w->patience_ms};
    if (rpc_server_create(&w->server, &server, &error) != FLY_OK ||
        grpc_listener_create(&w->listener, &listener, &error) != FLY_OK) {
        (void)fprintf(stderr, "%s\n", error.text);
        abort();
    }
}

static inline void grpc_world_close(struct grpc_world *w)
{
    grpc_listener_destroy(w->listener);
    rpc_server_destroy(w->server);
    rpc_reflection_destroy(w->reflection);
    rpc_health_board_destroy(w->board);
}

static inline int grpc_world_dial(const struct grpc_world *w)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    FLY_CHECK(fd >= 0 && connect(fd, (const struct sockaddr *)&w->address, sizeof w->address) == 0);
    return fd;
}

#endif

#include "node/cluster/managed_etcd/version_probe.h"

#include <jansson.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/check.h"

enum { ANSWER_MS = 3000, REPLY_MAX = 2048, OLDEST_MINOR = 4 };

static uint32_t read_minor(const json_t *reply, const char *key)
{
    const char *text = json_string_value(json_object_get(reply, key));

    return text != NULL && strncmp(text, "3.", 2) == 0 ? (uint32_t)strtoul(text + 2, NULL, 10) : 0;
}

/* A new cluster says 3.0 until all its members have answered, so the server then stands for it. */
static void ask(uv_work_t *work)
{
    static const char request[] = "GET /version HTTP/1.0\r\n\r\n";
    struct version_probe *probe = work->data;
    struct pollfd reply = {.fd = probe->fd, .events = POLLIN};
    char text[REPLY_MAX] = "";
    size_t size = 0;
    ssize_t got = send(probe->fd, request, sizeof request - 1, MSG_NOSIGNAL);

    while (got > 0 && poll(&reply, 1, ANSWER_MS) > 0) {
        got = recv(probe->fd, text + size, sizeof text - 1 - size, 0);
        size += got > 0 ? (size_t)got : 0;
    }
    const char *body = strstr(text, "\r\n\r\n");
    json_t *versions = body != NULL ? json_loads(body, 0, NULL) : NULL;
    const uint32_t cluster = read_minor(versions, "etcdcluster");
    probe->minor = cluster >= OLDEST_MINOR ? cluster : read_minor(versions, "etcdserver");
    json_decref(versions);
}

static void on_asked(uv_work_t *work, int status)
{
    struct version_probe *probe = work->data;

    (void)status;
    (void)close(probe->fd);
    probe->runs = false;
    probe->done(probe);
}

void version_probe_begin(struct version_probe *probe, int fd)
{
    probe->runs = true;
    probe->fd = fd;
    probe->work.data = probe;
    FLY_CHECK(uv_queue_work(probe->loop, &probe->work, ask, on_asked) == 0);
}

void version_probe_cancel(struct version_probe *probe)
{
    if (probe->runs) {
        (void)shutdown(probe->fd, SHUT_RDWR);
    }
}

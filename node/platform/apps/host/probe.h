/*
 * probe - asks one replica on this host for GET /, without blocking.
 */
#ifndef FLY_NODE_APPS_HOST_PROBE_H
#define FLY_NODE_APPS_HOST_PROBE_H

#include <stdbool.h>
#include <stdint.h>

#include "fly/v1/common.pb-c.h"

/* All zero: idle. */
struct probe {
    char vm[16];     /* whose status this is */
    uint32_t status; /* as in AppReplica.http_status */
    int64_t due_ms;  /* the request's deadline, or the time of the next request */
    bool open;
    bool sent;
    int fd;
    uint8_t size;
    char head[sizeof "HTTP/1.1 200"];
};

enum probe_subject {
    PROBE_PREVIOUS, /* its first response is final */
    PROBE_NEXT,     /* a 5xx response is requested again after a pause */
    PROBE_FIRST,    /* the same for an app's first release, which may respond more slowly */
};

/* Begins or continues a request. Returns when to call again; INT64_MAX: the status is final. */
int64_t probe_step(struct probe *probe, const Fly__V1__Vm *vm, const char *host,
                   enum probe_subject subject, int64_t now_ms);
void probe_reset(struct probe *probe);

#endif

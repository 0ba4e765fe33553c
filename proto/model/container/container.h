/* container - validates fly.v1.Container, Docker's settings for a workload. Pure. */
#ifndef FLY_PROTO_MODEL_CONTAINER_CONTAINER_H
#define FLY_PROTO_MODEL_CONTAINER_CONTAINER_H

#include <stdbool.h>

#include "fly/v1/common.pb-c.h"
#include "proto/base/status.h"

enum {
    CONTAINER_LIST_MAX = 128, /* entries of each list */
    CONTAINER_DNS_MAX = 8,    /* name servers */
    CONTAINER_PATH_MAX = 1023,
    CONTAINER_PIDS_MAX = 4194304, /* the kernel's limit */
};

#define CONTAINER_HOST_GATEWAY "host-gateway"

/* INVALID_ARGUMENT: `error` begins with the Compose key, as in "tmpfs: ...". This includes what no
 * host can allow, such as docker.sock. UNIMPLEMENTED: the message is from a newer version. */
enum fly_status container_check(const Fly__V1__Container *c, struct fly_error *error);
/* The same for a workload's container, if it has one, together with the workload's other fields. */
enum fly_status container_check_workload(const Fly__V1__Workload *w, struct fly_error *error);
/* Absolute and printable, without ".", "..", "//" or a trailing slash. "/" is valid. */
bool container_path_ok(const char *path);

#endif

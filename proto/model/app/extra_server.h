/*
 * The replicas of a Compose service share its anonymous volumes, which two database servers must
 * never do. So the first replica of such a server has the volumes, and each further one is an extra
 * replica, with temporary directories in their place. A label marks it. Pure.
 */
#ifndef FLY_PROTO_MODEL_APP_EXTRA_SERVER_H
#define FLY_PROTO_MODEL_APP_EXTRA_SERVER_H

#include <stdbool.h>

#include "fly/v1/common.pb-c.h"
#include "proto/model/mounts.h"
#include "proto/model/workload.h"

#define EXTRA_SERVER_LABEL ",extra"

bool extra_server_is(const char *labels);
/* The name of the anonymous volume at `path`. */
void extra_server_volume_name(const char *app, const char *service, const char *path,
                              char out[static VOLUME_NAME_SIZE]);
/* These are AppProcess.anonymous_data and AppProcess.starts_database. */
bool extra_server_is_possible(const Fly__V1__Workload *w);
bool extra_server_is_in_command(const Fly__V1__Workload *w);

struct extra_server {
    Fly__V1__Workload workload;
    Fly__V1__Volume *volumes[WORKLOAD_VOLUMES_MAX];
    char *disposable[MOUNTS_DISPOSABLE_MAX + WORKLOAD_VOLUMES_MAX];
    size_t directories; /* the number of temporary directories, which end `disposable` */
};

/* Returns what an extra replica of a valid workload runs. The result borrows from `w`. */
const Fly__V1__Workload *extra_server_workload(const Fly__V1__Workload *w,
                                               struct extra_server *out);

#endif

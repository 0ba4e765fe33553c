/*
 * view - the settings of a stored release as JSON, and the differences between two
 * releases. No result contains the value of a secret. Pure.
 */
#ifndef FLY_CLIENT_LIB_RELEASE_VIEW_H
#define FLY_CLIENT_LIB_RELEASE_VIEW_H

#include <jansson.h>

#include "fly/v1/apps.pb-c.h"

enum { RELEASE_PROCESSES_MAX = 128, RELEASE_PROCESS_NAME_SIZE = 64 }; /* as in apps.proto */

struct release_process {
    char name[RELEASE_PROCESS_NAME_SIZE];
    Fly__V1__Workload *workload;
    Fly__V1__Workload *variables; /* has only `env` */
};

struct release_view {
    uint32_t number;
    struct release_process processes[RELEASE_PROCESSES_MAX]; /* the first is the main process */
    size_t count;
    const Fly__V1__AppRelease *live;  /* the same release in the app's record; may be NULL */
    const Fly__V1__AppStatus *status; /* of the app; it must be set with `live` */
};

/* {"release", "processes": […], "schedules": […]}. NULL: out of memory. */
json_t *release_view_config(const struct release_view *release);
/* The settings of one process, as in effective.h. The array is empty without `live`. */
json_t *release_view_settings(const struct release_view *release, const struct release_process *p);
/* A summary (client/lib/output/shape_summary.h), with its entries also in "changes", as {"process",
 * "kind", "name", "change", "from", "to", "persistent"}. `live` knows the secrets that came after
 * both releases.
 */
json_t *release_view_diff(const struct release_view *from, const struct release_view *to,
                          const struct release_view *live);

#endif

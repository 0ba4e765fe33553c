/*
 * release_view - the settings of a stored release as JSON, and the differences between two
 * releases. No result contains the value of a secret. Pure.
 */
#ifndef FLY_DASH_APPS_RELEASE_VIEW_H
#define FLY_DASH_APPS_RELEASE_VIEW_H

#include <jansson.h>

#include "fly/v1/common.pb-c.h"

enum { RELEASE_PROCESSES_MAX = 32, RELEASE_PROCESS_NAME_SIZE = 33 }; /* as in apps.proto */

struct release_process {
    char name[RELEASE_PROCESS_NAME_SIZE];
    Fly__V1__Workload *workload;
    Fly__V1__Workload *variables; /* has only `env` */
};

struct release_view {
    uint32_t number;
    struct release_process processes[RELEASE_PROCESSES_MAX]; /* the first is the main process */
    size_t count;
};

/* {"release", "processes": […], "schedules": […]}. NULL: out of memory. */
json_t *release_view_config(const struct release_view *release);
/* A summary (client/lib/output/shape_summary.h), with its entries also in "changes", as {"process",
 * "kind", "name", "change", "from", "to"}. */
json_t *release_view_diff(const struct release_view *from, const struct release_view *to);

#endif

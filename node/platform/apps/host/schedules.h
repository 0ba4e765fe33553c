/*
 * schedules - decides which slice stores an app's cron plans, and whether the plans may exist.
 *
 * The app's record lists the schedules. Each slice's leader changes only the plans in its own
 * slice, after it has compared its part of the app's queue with those of the other slices. Pure.
 */
#ifndef FLY_NODE_APPS_HOST_SCHEDULES_H
#define FLY_NODE_APPS_HOST_SCHEDULES_H

#include "fly/v1/apps.pb-c.h"
#include "proto/base/status.h"
#include "proto/base/zone_data.h"
#include "proto/model/app_cron.h"

/* What one reachable slice stores of an app's queue. */
struct schedules_part {
    char queue[APP_QUEUE_SIZE];
    uint32_t slice;
    uint32_t plans;
    int64_t ran_ms;   /* when the latest job that started was added; 0: none is known */
    int64_t since_ms; /* when the oldest plan was written */
};

struct schedules_view {
    const struct schedules_part *parts; /* of this app's queue */
    size_t part_count;
    const uint32_t *slices; /* all that answered */
    size_t slice_count;
    bool complete; /* every other slice has been unreachable for long enough to replace its plans */
};

enum schedules_action {
    SCHEDULES_NOTHING,
    SCHEDULES_WRITE, /* make the slice's plans equal to the record's schedules */
    SCHEDULES_WAIT,  /* run no job until another slice has dropped its duplicate plans */
    SCHEDULES_DROP,  /* cancel the slice's plans and their waiting jobs */
};

/* False: the queue's name would be too long or invalid. */
bool schedules_queue(const char *owner, const char *app, char out[static APP_QUEUE_SIZE]);
/* INVALID_ARGUMENT: a schedule of the release cannot become a plan. */
enum fly_status schedules_check(const char *owner, const char *app,
                                const Fly__V1__AppRelease *release, struct fly_error *error);
/* Whether the record decides the app's plans. An adopted app keeps its own. NULL: no. */
bool schedules_managed(const Fly__V1__App *app);
/* Whether the app should have a running replica of its main process. */
bool schedules_active(const Fly__V1__App *app);
/* How many plans a managed app should have: all of `current->schedules`, or none. */
size_t schedules_count(const Fly__V1__App *app);
/* The times of the plan that the app should have under this name; NULL: it should have none. */
const char *schedules_times(const Fly__V1__App *app, const char *name);
/* For a node that lacks the release's time zone: the offsets from the deploy, or once those are
 * outdated, the offsets in the times of the `stored` plan. That is "" if there is none. */
struct zone_offsets schedules_guess_offsets(const Fly__V1__AppRelease *release, const char *stored,
                                            int64_t wall_ms);
enum schedules_action schedules_decide(const Fly__V1__App *app, const struct schedules_view *view,
                                       uint32_t slice);

#endif

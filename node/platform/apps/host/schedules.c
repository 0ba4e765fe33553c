#include "node/platform/apps/host/schedules.h"

#include <stdio.h>
#include <string.h>

#include "node/slice/core/queue/work.h"
#include "proto/model/local_cron.h"

bool schedules_queue(const char *owner, const char *app, char out[static APP_QUEUE_SIZE])
{
    char nearest[WORK_NAME_SIZE];

    return snprintf(out, APP_QUEUE_SIZE, APP_CRON_QUEUE "%s.%s", owner, app) < APP_QUEUE_SIZE &&
           work_name_ok(out, nearest);
}

enum fly_status schedules_check(const char *owner, const char *app,
                                const Fly__V1__AppRelease *release, struct fly_error *error)
{
    char queue[APP_QUEUE_SIZE];
    struct cron cron;

    if (release->n_schedules > 0 && !schedules_queue(owner, app, queue)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "with schedules, the owner's name and the app's name can have at most "
                             "%zu characters in total",
                             APP_QUEUE_SIZE - sizeof APP_CRON_QUEUE - 1);
    }
    if (release->time_zone[0] != '\0' && !zone_name_ok(release->time_zone)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "a time zone must be a name such as Europe/Berlin");
    }
    for (size_t i = 0; i < release->n_schedules; i++) {
        const Fly__V1__AppSchedule *s = release->schedules[i];
        if (!app_cron_name_ok(s->name)) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "a schedule's name must be 1 to 32 letters, digits and _");
        }
        if (strlen(s->times) >= WORK_NAME_SIZE || !cron_parse(s->times, &cron)) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "schedule %s has an invalid cron expression", s->name);
        }
        if (release->time_zone[0] != '\0' && strlen(s->times) > LOCAL_CRON_EXPRESSION_MAX) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "with a time zone, the cron expression of schedule %s is limited "
                                 "to %d characters",
                                 s->name, LOCAL_CRON_EXPRESSION_MAX);
        }
        for (size_t j = 0; j < i; j++) {
            if (strcmp(release->schedules[j]->name, s->name) == 0) {
                return fly_error_set(error, FLY_INVALID_ARGUMENT, "two schedules are named %s",
                                     s->name);
            }
        }
    }
    return FLY_OK;
}

bool schedules_managed(const Fly__V1__App *app)
{
    return app != NULL && !app->unmanaged && (app->current == NULL || !app->current->adopted);
}

bool schedules_active(const Fly__V1__App *app)
{
    return app->current != NULL && !app->stopped && app->current->n_processes > 0 &&
           app->current->processes[0]->count > 0;
}

size_t schedules_count(const Fly__V1__App *app)
{
    return schedules_active(app) ? app->current->n_schedules : 0;
}

const char *schedules_times(const Fly__V1__App *app, const char *name)
{
    for (size_t i = 0; i < schedules_count(app); i++) {
        if (strcmp(app->current->schedules[i]->name, name) == 0) {
            return app->current->schedules[i]->times;
        }
    }
    return NULL;
}

struct zone_offsets schedules_guess_offsets(const Fly__V1__AppRelease *release, const char *stored,
                                            int64_t wall_ms)
{
    struct zone_offsets deployed;
    struct local_cron plan;
    const bool has_plan =
        local_cron_parse(stored, &plan) && stored[local_cron_expression_size(stored)] != '\0';

    if (!local_cron_parse_offsets(release->zone_offsets, &deployed)) {
        return has_plan ? plan.offsets : (struct zone_offsets){0};
    }
    const bool is_outdated =
        deployed.change_s != 0 && deployed.change_s + ZONE_CHANGE_KEPT_S < wall_ms / 1000;
    return is_outdated && has_plan ? plan.offsets : deployed;
}

/* The part that ran last has no waiting job for a time that the other part has already run. If
 * neither has run, the older plans know which runs were missed. */
static bool prevails(const struct schedules_part *a, const struct schedules_part *b)
{
    if (a->ran_ms != b->ran_ms) {
        return a->ran_ms > b->ran_ms;
    }
    return a->since_ms != b->since_ms ? a->since_ms < b->since_ms : a->slice < b->slice;
}

/* New plans join the queue's jobs. A new queue goes where an edge would create it. */
static uint32_t new_home(const char *queue, const struct schedules_view *view)
{
    const size_t count = view->part_count > 0 ? view->part_count : view->slice_count;
    uint32_t home = 0;

    for (size_t i = 0; i < count; i++) {
        const uint32_t slice = view->part_count > 0 ? view->parts[i].slice : view->slices[i];
        if (home == 0 || work_weight(queue, slice) > work_weight(queue, home)) {
            home = slice;
        }
    }
    return home;
}

enum schedules_action schedules_decide(const Fly__V1__App *app, const struct schedules_view *view,
                                       uint32_t slice)
{
    const struct schedules_part *best = NULL;
    char queue[APP_QUEUE_SIZE];
    size_t holders = 0;
    bool holds = false;

    if (!schedules_managed(app)) {
        return SCHEDULES_NOTHING;
    }
    for (size_t i = 0; i < view->part_count; i++) {
        const struct schedules_part *part = &view->parts[i];
        if (part->plans > 0) {
            holders++;
            holds = holds || part->slice == slice;
            best = best == NULL || prevails(part, best) ? part : best;
        }
    }
    if (best == NULL) {
        return schedules_count(app) > 0 && view->complete &&
                       schedules_queue(app->owner, app->name, queue) &&
                       new_home(queue, view) == slice
                   ? SCHEDULES_WRITE
                   : SCHEDULES_NOTHING;
    }
    if (!holds) {
        return SCHEDULES_NOTHING;
    }
    if (schedules_count(app) == 0 || best->slice != slice) {
        return SCHEDULES_DROP;
    }
    return holders > 1 ? SCHEDULES_WAIT : SCHEDULES_WRITE;
}

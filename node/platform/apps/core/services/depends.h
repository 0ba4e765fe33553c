/*
 * depends - the dependencies between the services of a release, and whether they are met. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_SERVICES_DEPENDS_H
#define FLY_NODE_APPS_CORE_SERVICES_DEPENDS_H

#include "node/platform/apps/core/place.h"
#include "node/platform/apps/core/view.h"

/* Refuses a required dependency that is absent, and a cycle. */
bool depends_check(const Fly__V1__AppRelease *release, struct app_refusal *refusal);
/* Adds the services that the marked ones depend on, even indirectly. */
void depends_add_required(const Fly__V1__AppRelease *release,
                          bool marked[static APP_PROCESSES_MAX]);
/* Adds the services that restart with the marked ones, even indirectly. */
void depends_add_restarted(const Fly__V1__AppRelease *release,
                           bool marked[static APP_PROCESSES_MAX]);
/* Sets the length of each service's longest chain of dependents. */
void depends_depths(const Fly__V1__AppRelease *release, uint32_t depths[static APP_PROCESSES_MAX]);
/* Whether another service depends on this one. */
bool depends_has_dependents(const Fly__V1__AppRelease *release, const Fly__V1__AppProcess *p);
/* Whether others depend on the service, and each of them also starts without it. */
bool depends_is_optional(const Fly__V1__AppRelease *release, const Fly__V1__AppProcess *p);
/* Whether another service waits for this one to complete. */
bool depends_is_job(const Fly__V1__AppRelease *release, const Fly__V1__AppProcess *p);
/* Whether an exit with code 0 is a failure: the service has the app's address, or another service
 * needs it healthy. */
bool depends_must_keep_running(const Fly__V1__AppRelease *release, const Fly__V1__AppProcess *p);

struct depends_wait {
    const Fly__V1__AppProcess *on; /* NULL: every dependency is met */
    Fly__V1__ServiceCondition condition;
    bool failed; /* `on` will not meet the condition by itself */
};

/* What keeps a service of the record from starting. */
struct depends_wait depends_wait_of(const Fly__V1__App *app, const struct app_view *v,
                                    const Fly__V1__AppProcess *p);
/* Completes "waits for db to …". */
const char *depends_goal(Fly__V1__ServiceCondition condition);
/* Whether the service has exited with code 0 in each of its slots. */
bool depends_has_completed(const Fly__V1__App *app, const struct app_view *v,
                           const Fly__V1__AppProcess *p);
/* Whether a replica of the service has run for too long to be taken for a one-off. */
bool depends_ran_long(const struct app_view *v, const Fly__V1__AppProcess *p);
/* Whether a service that has completed starts again once its replica is destroyed. */
bool depends_is_replaced(const Fly__V1__AppRelease *release, const Fly__V1__AppProcess *p);
/* Whether a live service that has completed should have kept running: nothing declares it a
 * one-off, and it publishes a port or has run for long. */
bool depends_has_quit(const Fly__V1__App *app, const struct app_view *v,
                      const Fly__V1__AppProcess *p);

#endif

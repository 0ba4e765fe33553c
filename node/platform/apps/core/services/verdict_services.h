/*
 * verdict_services - judges the new services of a rollout. Pure.
 *
 * Unlike another process, a service may exit with code 0. It may also crash while the rest of its
 * project starts, because Compose files rely on restart policies for that.
 */
#ifndef FLY_NODE_APPS_CORE_SERVICES_VERDICT_SERVICES_H
#define FLY_NODE_APPS_CORE_SERVICES_VERDICT_SERVICES_H

#include "node/platform/apps/core/timers.h"
#include "node/platform/apps/core/view.h"

enum service_outcome {
    SERVICE_GOOD,
    SERVICE_PENDING,
    SERVICE_CRASHED,
    SERVICE_EXCUSED, /* it has failed, but its dependents do not require it */
};

/* For a replica of a service in the record's rollout. */
enum service_outcome verdict_of_service(const Fly__V1__App *app, const Fly__V1__AppProcess *p,
                                        const Fly__V1__Vm *vm);
/* A replica that keeps crashing although the services that it could be missing are ready: they are
 * healthy by a check, serve the web port, have completed, or crash as well. NULL: there is none.
 * Call it for each view of the rollout; `complete`: all replicas that are due exist. */
const Fly__V1__Vm *verdict_hopeless(const Fly__V1__App *app, const struct app_view *v,
                                    bool complete, struct app_timers *timers);
/* Whether a new service runs whose completion another one awaits. */
bool verdict_awaits_job(const Fly__V1__App *app, const struct app_view *v);

#endif

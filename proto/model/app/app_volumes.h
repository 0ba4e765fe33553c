/*
 * app_volumes - where a workload with an uploaded directory may mount volumes. Pure.
 */
#ifndef FLY_PROTO_MODEL_APP_APP_VOLUMES_H
#define FLY_PROTO_MODEL_APP_APP_VOLUMES_H

#include <stdbool.h>

#include "fly/v1/common.pb-c.h"
#include "proto/base/status.h"

/* Whether its command is a start script (proto/base/start_script.h). */
bool app_volumes_has_script(const Fly__V1__Workload *w);
/* Whether a registry has supplied its image, whose files no deploy merges into a volume. */
bool app_volumes_has_pulled_image(const Fly__V1__Workload *w);
/* INVALID_ARGUMENT: a volume would hide the uploaded directory, its copy or another volume. This
 * applies to new launches only, so that stored workloads still open. */
enum fly_status app_volumes_check(const Fly__V1__Workload *w, struct fly_error *error);

#endif

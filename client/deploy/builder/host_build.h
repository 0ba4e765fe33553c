/*
 * host_build - builds a Dockerfile wherever builder.h says. On a host, it runs
 * builder.sh in a temporary VM. This process pulls the base images and sends them there, so that no
 * registry login ever reaches that VM.
 */
#ifndef FLY_CLIENT_DEPLOY_BUILDER_HOST_BUILD_H
#define FLY_CLIENT_DEPLOY_BUILDER_HOST_BUILD_H

#include "client/deploy/builder/builder.h"
#include "client/source/dockerfile/build.h"

/* As dockerfile_build, but request->arch replaces build->arch. Read the image before the next call.
 * `live` is what the process runs now, or NULL. If the VM cannot be launched, or the user
 * interrupts, the command ends. */
const char *builder_build(const struct builder_request *request,
                          const struct dockerfile_build *build, const Fly__V1__Workload *live,
                          struct fly_error *error);
/* The choice for --plan, as builder_describe returns it. NULL: the Dockerfile cannot be read. An
 * isolated source that no host can build ends the command, as its deploy would. */
json_t *builder_plan(const struct builder_request *request, const struct dockerfile_build *build);

#endif

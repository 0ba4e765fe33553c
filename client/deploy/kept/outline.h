/*
 * outline - a process as a plan expects it. A plan reads no image and packs no files, so whatever
 * would come from them is taken from the live release.
 */
#ifndef FLY_CLIENT_DEPLOY_KEPT_OUTLINE_H
#define FLY_CLIENT_DEPLOY_KEPT_OUTLINE_H

#include <jansson.h>

#include "proto/model/summary/summary.h"
#include "proto/model/workload.h"

/* The memory of one outline, which borrows from both processes. */
struct outline {
    Fly__V1__Workload workload;
    Fly__V1__Image image;
    Fly__V1__Variable *env[2 * WORKLOAD_VARIABLES_MAX];
};

/* What the plan knows of a process's image. */
struct outline_image {
    bool exists;
    const char *name; /* NULL: it is built, or read from a file */
};

/* Both complete `planned`, which has a workload, from `live`, which has one too. They add to the
 * summary `limits` what the result cannot show. */
void outline_service(struct outline *o, struct summary_process *planned,
                     const struct summary_process *live, struct outline_image image,
                     json_t *limits);
/* Of `planned`, only the fields of settings count, except those that an image may complete. */
void outline_program(struct outline *o, struct summary_process *planned,
                     const struct summary_process *live, struct outline_image image,
                     json_t *limits);

#endif

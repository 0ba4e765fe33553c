/*
 * image_merge - a user's settings over those of an image, as `docker run` merges them. A program
 * and a Compose service both use these rules. `config` is an image's configuration, or NULL.
 */
#ifndef FLY_CLIENT_WORKLOAD_IMAGE_MERGE_H
#define FLY_CLIENT_WORKLOAD_IMAGE_MERGE_H

#include <jansson.h>

#include "client/workload/variables.h"
#include "fly/v1/common.pb-c.h"

struct merge_words {
    char *const *list;
    size_t count;
};

/* Sets the workload's command, which has room for WORKLOAD_WORDS_MAX words and lasts until the
 * process ends. An `entrypoint` of NULL is the
 * image's; any other one also removes the image's arguments. */
void image_merge_command(Fly__V1__Workload *workload, const json_t *config,
                         const struct merge_words *entrypoint, struct merge_words arguments);

/* The kinds of app differ where a common rule would change the digests of existing releases. */
struct image_merge {
    const json_t *config;
    Fly__V1__Workload *workload;
    struct variables *variables;
    bool is_service;
    const json_t *decided; /* its keys are variables that the caller sets or removes; may be NULL */
    /* Reports a variable that is left out. `fault` is NULL if the name is reserved. */
    void (*ignore)(void *user, const char *name, const char *fault);
    void *user;
};
/* Adds the image's variables. A program keeps those that it has, and gets PORT from its host. */
void image_merge_variables(const struct image_merge *merge);
/* Applies the image's STOPSIGNAL, which yields to the workload's own. Returns NULL, or the name of
 * a signal that is not supported. */
const char *image_merge_stop_signal(const struct image_merge *merge);

/* The HEALTHCHECK of an image. A number is 0 if the image does not state it. */
struct image_check {
    const json_t *test; /* ["NONE"], ["CMD", PROGRAM, ARGUMENT...] or ["CMD-SHELL", SCRIPT] */
    int64_t interval_ms;
    int64_t timeout_ms;
    int64_t start_period_ms;
    int64_t retries;
};
struct image_check image_merge_check(const json_t *config);

#endif

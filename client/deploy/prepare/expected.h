/*
 * expected - refuses a deploy whose branch or tags have moved since somebody reviewed them:
 * --expect-commit and --expect-image.
 */
#ifndef FLY_CLIENT_DEPLOY_PREPARE_EXPECTED_H
#define FLY_CLIENT_DEPLOY_PREPARE_EXPECTED_H

#include "client/deploy/prepare/deploy.h"

/* Both call command_usage for a malformed value. */
void expected_take_commit(struct deploy *d, const struct request_value *value);
void expected_take_image(struct deploy *d, const struct request_value *value);

/* The commit that the deploy has cloned, as "3f9a1c2 Fix the cart". NULL: it has cloned nothing. */
const char *expected_cloned_commit(const struct deploy *d,
                                   char out[static WORKLOAD_SOURCE_MAX + 1]);

/* Both return an exit code, and have shown any failure. The first needs the open source, and the
 * second the translated processes. */
int expected_check_commit(const struct deploy *d);
int expected_check_images(const struct deploy *d);

#endif

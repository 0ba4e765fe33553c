/*
 * cache_keys - makes buildah run a step again when the step's inputs have changed.
 *
 * Depending on its version, buildah takes a step from its cache although its bind mounts, heredocs
 * or variables have changed, and the image then has old code or settings. Every version compares
 * the names of the ARGs before the step.
 */
#ifndef FLY_CLIENT_SOURCE_DOCKERFILE_CACHE_KEYS_H
#define FLY_CLIENT_SOURCE_DOCKERFILE_CACHE_KEYS_H

#include <jansson.h>

/* Returns the text with an ARG before each such step, and the caller frees it. The ARG's name has a
 * hash of those inputs. The name is random if the step mounts another stage or a tag, because only
 * buildah sees those files. `context` is a directory. `args`: as in struct dockerfile_build. */
char *dockerfile_add_cache_keys(const char *text, const char *context, const json_t *args);

#endif

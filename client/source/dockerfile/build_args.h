/*
 * build_args - which build arguments a builder takes from its environment, where no list of
 * processes shows their values.
 */
#ifndef FLY_CLIENT_SOURCE_DOCKERFILE_BUILD_ARGS_H
#define FLY_CLIENT_SOURCE_DOCKERFILE_BUILD_ARGS_H

#include <jansson.h>
#include <stdbool.h>

#include "client/source/dockerfile/build.h"

/* False: a shell cannot export the name, or the variable would configure the builder itself. */
bool build_arg_fits_environment(const char *name);
/* The same for a builder on this machine. */
bool build_arg_is_exported(const struct dockerfile_build *build, const char *name);
/* This process's environment with those arguments, as an array of NAME=VALUE that the caller owns.
 */
json_t *build_args_environment(const struct dockerfile_build *build);

#endif

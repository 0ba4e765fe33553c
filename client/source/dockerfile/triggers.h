/* triggers - finds the build arguments that ONBUILD instructions declare. The builder runs these
 * from a base image's configuration, so no change of the Dockerfile can give them an alias. */
#ifndef FLY_CLIENT_SOURCE_DOCKERFILE_TRIGGERS_H
#define FLY_CLIENT_SOURCE_DOCKERFILE_TRIGGERS_H

#include "client/source/dockerfile/build.h"
#include "client/source/dockerfile/build_args.h"

/* Returns the value for `args->inlined`, which the caller frees, and warns of each name. It asks
 * the registries of the base images, but only if an argument has an alias. */
json_t *triggers_find_inlined(const struct dockerfile_build *build, const char *text,
                              const struct build_args *args);

#endif

/* bases - finds the registry images that a build of a Dockerfile needs. */
#ifndef FLY_CLIENT_SOURCE_DOCKERFILE_BASES_H
#define FLY_CLIENT_SOURCE_DOCKERFILE_BASES_H

#include <jansson.h>

/* Returns an object, which the caller frees. Each key is an image as the Dockerfile writes it, and
 * its value is the name after ARG substitution. The object leaves out the images of unused stages,
 * those for another architecture than `arch`, and names that only a builder can work out.
 * `args` has strings by name, and may be NULL. `target` is a stage, or NULL for the last one. */
json_t *dockerfile_list_bases(const char *text, const json_t *args, const char *target,
                              const char *arch);

#endif

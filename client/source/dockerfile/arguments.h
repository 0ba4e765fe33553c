/* arguments - lists the build arguments that a Dockerfile declares. */
#ifndef FLY_CLIENT_SOURCE_DOCKERFILE_ARGUMENTS_H
#define FLY_CLIENT_SOURCE_DOCKERFILE_ARGUMENTS_H

#include <jansson.h>

/* An object with the line of each name's first ARG. The caller frees it. */
json_t *dockerfile_list_arguments(const char *text);

#endif

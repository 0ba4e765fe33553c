/* build - builds a Dockerfile on this machine, with buildah or Docker. */
#ifndef FLY_CLIENT_SOURCE_DOCKERFILE_BUILD_H
#define FLY_CLIENT_SOURCE_DOCKERFILE_BUILD_H

#include <jansson.h>
#include <stdbool.h>

#include "client/source/files/context.h"
#include "client/source/files/tool.h"
#include "proto/base/status.h"

struct dockerfile_build {
    const char *context; /* a directory, whose ignore files apply (client/source/files/context.h) */
    const char *file;    /* the Dockerfile: absolute, or relative to the working directory */
    const char *text;    /* the Dockerfile's text, for which `file` is only a name; or NULL */
    const char *ignorefile;      /* replaces .dockerignore; relative to `context`; NULL: none */
    const struct context *files; /* loaded; replaces `context` and its ignore files; or NULL */
    json_t *withheld;            /* as in struct context; may be NULL */
    const char *target;          /* a stage; NULL: the last one */
    json_t *args;     /* strings by name; null takes the environment's value; may be NULL */
    const char *arch; /* "arm64"; NULL: this machine's */
    const char *name; /* for the local image tag, in lower case */
    bool no_cache;
    bool pull;         /* update the base images whose tags have moved, or fail */
    bool cloned;       /* it comes from a repository, and may not read the images on this machine */
    tool_relay *relay; /* of the output of a local builder; may be NULL */
};

/* The Dockerfile's text, which the caller frees. NULL: `error` says why. */
char *dockerfile_read(const struct dockerfile_build *build, struct fly_error *error);

/* Whether this machine has a builder for a Dockerfile with this text. */
bool dockerfile_can_build(const char *text);
/* Returns the path of an image archive, which exists until the process ends. The builder's output
 * goes to stderr as it is written. NULL: `error` says why. */
const char *dockerfile_build(const struct dockerfile_build *build, struct fly_error *error);

#endif

/* served_git - recognizes a Dockerfile that gives the source's .git directory to a web server. */
#ifndef FLY_CLIENT_SOURCE_DOCKERFILE_SERVED_GIT_H
#define FLY_CLIENT_SOURCE_DOCKERFILE_SERVED_GIT_H

#include "client/source/files/context.h"

/* Returns a warning, which the caller frees, or NULL. `context` is loaded, and `text` is that of
 * the Dockerfile, or NULL. */
json_t *served_git_warning(const struct context *context, const char *text);

#endif

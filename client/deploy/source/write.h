/* write - saves a generated Dockerfile in the app's directory, for the user to edit. */
#ifndef FLY_CLIENT_DEPLOY_SOURCE_WRITE_H
#define FLY_CLIENT_DEPLOY_SOURCE_WRITE_H

#include "client/deploy/source/source.h"

/* Also writes Dockerfile.dockerignore, so that the image still has no secrets. Replaces no file.
 * Returns the exit code, or calls command_usage. */
int write_dockerfile(const struct deploy_source *source, const struct command *command);

#endif

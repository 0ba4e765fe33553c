/*
 * foreign_source - what the files of a repository or an archive may ask of the machine that deploys
 * them. Both functions end the command with a usage error.
 */
#ifndef FLY_CLIENT_WORKER_FOREIGN_SOURCE_H
#define FLY_CLIENT_WORKER_FOREIGN_SOURCE_H

#include "client/source/detect/app.h"

/* As below, but any file of this machine counts as a local image. */
void foreign_source_check_isolated(const struct app *app, const char *directory);
/* The app may read no Dockerfile outside the clone, and no local image. */
void foreign_source_check_clone(const struct app *app, const char *clone);

#endif

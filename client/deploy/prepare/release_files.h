/*
 * release_files - downloads the directory of the current release, through a VM on a host that has
 * it.
 */
#ifndef FLY_CLIENT_DEPLOY_PREPARE_RELEASE_FILES_H
#define FLY_CLIENT_DEPLOY_PREPARE_RELEASE_FILES_H

#include "client/deploy/deploy_target.h"
#include "client/lib/scratch.h"

/* Without its packages, into a new scratch directory, which the caller removes. False: that was not
 * possible, for example without the scope exec or with neither a healthy replica nor a free core.
 */
bool deploy_files_fetch(const struct deploy_target *t, char path[static SCRATCH_PATH_SIZE]);
/* Runs a test of those files in a healthy replica, and returns its exit code; -1: it cannot run. */
int deploy_files_ask(const struct deploy_target *t, char *const *words);

#endif

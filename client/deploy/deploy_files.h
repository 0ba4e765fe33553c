/*
 * deploy_files - downloads the directory of a stored release, through a VM on a host that has it.
 */
#ifndef FLY_CLIENT_DEPLOY_FILES_H
#define FLY_CLIENT_DEPLOY_FILES_H

#include "client/deploy/deploy_releases.h"
#include "client/lib/scratch.h"

/* Into a new scratch directory, which the caller removes. False: that was not possible, for example
 * without the scope exec or without a free core. */
bool deploy_files_fetch(struct command *command, const Fly__V1__Workload *workload,
                        bool with_packages, char path[static SCRATCH_PATH_SIZE]);

#endif

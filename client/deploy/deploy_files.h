/*
 * deploy_files - downloads the directory of the current release, through a VM on a host that has
 * it.
 */
#ifndef FLY_CLIENT_DEPLOY_FILES_H
#define FLY_CLIENT_DEPLOY_FILES_H

#include "client/deploy/deploy_rollout.h"
#include "client/lib/scratch.h"

/* Into a new scratch directory, which the caller removes. False: that was not possible, for example
 * without the scope exec or with neither a healthy replica nor a free core. */
bool deploy_files_fetch(const struct deploy_rollout *r, bool with_packages,
                        char path[static SCRATCH_PATH_SIZE]);
/* Hosts do not pass directories to each other. If the new release has the current release's
 * directory, this downloads it so that launches can upload it. True: pack the workload again. */
bool deploy_files_adopt(struct deploy_rollout *r);
/* Makes the host of the slice fetch the image's layers from other hosts. True: it has them all. */
bool deploy_files_pull_layers(struct command *command, const Fly__V1__Image *image, uint32_t slice);

#endif

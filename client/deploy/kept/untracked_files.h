/*
 * This module asks git which files of a project it does not track, and records them in the release
 * (proto/model/container/untracked.h). Every release needs them, because `flyrpc apps keep` runs
 * without the project.
 */
#ifndef FLY_CLIENT_DEPLOY_KEPT_UNTRACKED_FILES_H
#define FLY_CLIENT_DEPLOY_KEPT_UNTRACKED_FILES_H

#include "client/cli/command.h"
#include "client/source/files/context.h"
#include "proto/model/container/untracked.h"

/* The result lasts until the process ends. NULL: the project is not in git. `is_commit`: the
 * directory has exactly the files of a commit. */
struct untracked *untracked_files_find(const struct context *context, bool is_commit);
/* Completes workload->release. Without `found`, it keeps the list of `earlier`, which may be NULL.
 */
void untracked_files_stamp(Fly__V1__Workload *workload, const Fly__V1__Release *earlier,
                           const struct untracked *found);

#endif

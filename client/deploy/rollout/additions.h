/*
 * additions - the volumes and ports that `flyrpc apps set` or `flyrpc apps keep` has added to a
 * process, although no file declares them. Later releases copy them from the live one.
 *
 * The release's record (client/deploy/kept/record.h) lists them. It names a volume by its path,
 * because the copy of an app has volumes with other names:
 *   "added":{"job":{"volumes":["/srv/uploads"],"ports":["1999/tcp"]}}
 * Only services have such ports. The main process of a program needs no entry, because it keeps all
 * of its volumes (client/deploy/kept/attached.h).
 */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_ADDITIONS_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_ADDITIONS_H

#include "client/deploy/deploy_target.h"

/* Records what a command has added to a process of the live release, or removed from it. */
void additions_record(struct deploy_target *t, const struct deploy_process *p,
                      const Fly__V1__Workload *before);
/* Gives the wanted release the additions, unless it uses their names, paths or ports otherwise. A
 * rollback keeps only the volumes. Describes each in the array `kept`. False: a workload of the
 * live release cannot be read. */
bool additions_keep(struct deploy_target *t, json_t *kept);

#endif

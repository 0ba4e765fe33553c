/*
 * backups - the nodes that hold the cluster's keys store the backup settings, keep the schedule,
 * and run `flyrpc` as the worker that drives restic (decision 0055). The loop's thread only.
 */
#ifndef FLY_NODE_BACKUP_BACKUPS_H
#define FLY_NODE_BACKUP_BACKUPS_H

#include <stdio.h>

#include "node/backup/core/schedule.h"
#include "node/server/front.h"

/* The live nodes that hold the keys, as this node knows them. */
struct backup_view backups_holders(const struct front *f, int64_t now_ms);
/* NULL: no other live node of this name has proved that it holds the keys. */
const struct gossip_member *backups_holder(const struct front *f, const char *name);
void backups_write_metrics(const struct front *f, FILE *out, struct owner_now now);

#endif

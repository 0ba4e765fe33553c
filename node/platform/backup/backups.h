/*
 * backups - the nodes that hold the cluster's keys store the backup settings, keep the schedule,
 * and run `flyrpc` as the worker that drives restic (decision 0055). The loop's thread only.
 */
#ifndef FLY_NODE_BACKUP_BACKUPS_H
#define FLY_NODE_BACKUP_BACKUPS_H

#include <stdio.h>

#include "node/server/front.h"

void backups_write_metrics(const struct front *f, FILE *out, struct owner_now now);

#endif

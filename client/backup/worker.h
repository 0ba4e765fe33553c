/*
 * worker - flyrpc as the process that a node starts for a backup job
 * (proto/worker/order.h). It prints its progress on stderr, and its result on stdout.
 */
#ifndef FLY_CLIENT_BACKUP_WORKER_H
#define FLY_CLIENT_BACKUP_WORKER_H

#include "fly/v1/backup_nodes.pb-c.h"
#include "proto/model/app/backup_repository.h"

/* Returns the exit code. */
int backup_worker_main(char *program, const Fly__V1__BackupOrder *order);

#endif

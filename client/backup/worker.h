/*
 * worker - flyrpc as the process that a node starts for a backup job
 * (proto/model/backup_repository.h). It prints its progress on stderr, and its result on stdout.
 */
#ifndef FLY_CLIENT_BACKUP_WORKER_H
#define FLY_CLIENT_BACKUP_WORKER_H

#include "proto/model/backup_repository.h"

/* Returns the exit code. */
int backup_worker_main(char *program);

#endif

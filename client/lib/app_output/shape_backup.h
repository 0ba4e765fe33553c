/*
 * shape_backup - the JSON of the Backups service's replies, for --json and for HTTP.
 */
#ifndef FLY_CLIENT_SHAPE_BACKUP_H
#define FLY_CLIENT_SHAPE_BACKUP_H

#include "fly/v1/apps.pb-c.h"
#include "fly/v1/backups.pb-c.h"
#include <jansson.h>
#include <protobuf-c/protobuf-c.h>

/* Of a fly.v1.BackupStatus. */
json_t *shape_backup_status(const ProtobufCMessage *reply);
/* With the texts of BackupStatus.stored. The location is shown as it is. */
json_t *shape_backup_settings(const Fly__V1__BackupSettings *s, const char *const *stored,
                              size_t count);
json_t *shape_backup_skipped(Fly__V1__BackupOmission *const *skipped, size_t count);
/* The record has `restoring`. */
json_t *shape_backup_abandoned(const Fly__V1__App *app);
/* Of a job that has ended. It has the member "error" if the job failed. */
json_t *shape_backup_result(const Fly__V1__BackupJob *job);

#endif

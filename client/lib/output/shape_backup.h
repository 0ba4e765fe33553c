/*
 * shape_backup - the JSON of the Backups service's replies, for --json and for HTTP.
 */
#ifndef FLY_CLIENT_SHAPE_BACKUP_H
#define FLY_CLIENT_SHAPE_BACKUP_H

#include <jansson.h>
#include <protobuf-c/protobuf-c.h>

/* Of a fly.v1.BackupStatus. */
json_t *shape_backup_status(const ProtobufCMessage *reply);
/* Of a fly.v1.BackupJob. */
json_t *shape_backup_job(const ProtobufCMessage *reply);

#endif

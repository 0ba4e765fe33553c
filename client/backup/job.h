/*
 * job - the state of one run of the backup worker, its memory, and its calls to the cluster.
 *
 * A function that returns false or NULL has set `error`. Memory, messages and JSON values that the
 * job hands out live until backup_job_fini.
 */
#ifndef FLY_CLIENT_BACKUP_JOB_H
#define FLY_CLIENT_BACKUP_JOB_H

#include "client/backup/restic.h"
#include "client/cli/command.h"
#include "fly/v1/backup_nodes.pb-c.h"
#include "proto/model/app/app_life.h"

enum { BACKUP_CALL_MS = 30000 };

struct backup_job {
    struct command *command;
    const Fly__V1__BackupOrder *order;
    const Fly__V1__StartBackupRequest *request;
    struct restic restic;
    struct fly_error error;
    Fly__V1__BackupOutcome outcome;
    json_t *result; /* an object, which the worker prints */
    struct backup_kept *kept;
};

/* Appends to a repeated field of a message whose arrays are the job's. */
#define BACKUP_APPEND(job, message, field, value)                                                  \
    do {                                                                                           \
        (message)->field = backup_grow(job, (message)->field, (message)->n_##field,                \
                                       sizeof(__typeof__((message)->field[0])));                   \
        (message)->field[(message)->n_##field++] = (value);                                        \
    } while (0)

void backup_job_fini(struct backup_job *job);
/* Zeroed. */
void *backup_alloc(struct backup_job *job, size_t size);
void *backup_grow(struct backup_job *job, void *array, size_t count, size_t size);
void *backup_message(struct backup_job *job, const ProtobufCMessageDescriptor *type);
/* NULL: the bytes are no such message. Does not set `error`. */
void *backup_unpack(struct backup_job *job, const ProtobufCMessageDescriptor *type,
                    const void *bytes, size_t size);
ProtobufCBinaryData backup_pack(struct backup_job *job, const ProtobufCMessage *message);
__attribute__((format(printf, 2, 3))) char *backup_text(struct backup_job *job, const char *format,
                                                        ...);

/* Always false. The arguments may point into `error`. */
__attribute__((format(printf, 3, 4))) bool
backup_fail(struct backup_job *job, enum fly_status status, const char *format, ...);
/* Takes over and finishes a failure. Always false. */
bool backup_fail_call(struct backup_job *job, struct failure *failure);
/* A call that is safe to repeat. Returns the reply's message. */
void *backup_call(struct backup_job *job, const struct rpc_method *method,
                  const ProtobufCMessage *request);
/* All apps that exist, as one page. */
/* `with_failed` adds the apps with only a failed deploy, of which a restore overwrites nothing. */
const Fly__V1__ListAppsReply *backup_list_apps(struct backup_job *job, bool with_failed);
/* The machines that run programs, as one page. */
const Fly__V1__ListMachinesReply *backup_list_hosts(struct backup_job *job);
/* The same for all machines. */
const Fly__V1__ListMachinesReply *backup_list_machines(struct backup_job *job);
/* `all` and the result may be NULL. */
Fly__V1__SavedMachine *backup_find_machine(const Fly__V1__SavedHoldings *all, const char *name);
/* `unreachable` also has the nodes that were shut down, until their slices are forgotten. */
const Fly__V1__VolumesReply *backup_list_volumes(struct backup_job *job);
/* The cluster's record of a volume that no host has listed; NULL: there is none. */
const Fly__V1__MissingVolume *backup_find_missing(const Fly__V1__VolumesReply *list,
                                                  const char *owner, const char *name);
/* For a record in a backup. The `current` of an app without a release is its app_preset_release. */
bool backup_app_is_pending(const Fly__V1__App *saved);
/* Likewise, whether app_is_listed was true at the time of the backup. */
bool backup_app_is_listed(const Fly__V1__App *saved);
/* The process of the app's current release that uses the volume; NULL: there is none. */
const Fly__V1__AppProcess *backup_volume_user(const Fly__V1__App *app, const char *owner,
                                              const char *volume);
/* Whether the current release or the rollout uses the volume. */
bool backup_app_mounts(const Fly__V1__App *app, const char *owner, const char *volume);
/* Whether the app's unfinished restore has written the volume, or is to write it. */
bool backup_is_restoring(const Fly__V1__App *app, const char *owner, const char *volume);
bool backup_names_include(char *const *names, size_t count, const char *name);
/* False: the reader has gone, or the job was interrupted. Does not set `error`. */
bool backup_write(struct backup_job *job, int fd, const void *data, size_t size);
/* For volume_transfer.waited. */
void backup_waited(void *job);
/* For volume_transfer.progress; `user` is the text. */
void backup_show_progress(void *user, uint64_t done_bytes, uint64_t total_bytes);

#endif

/*
 * backup_input - the options and environment variables of `flyrpc backup`. Mistakes end the process
 * with a usage error.
 */
#ifndef FLY_CLIENT_COMMAND_BACKUP_INPUT_H
#define FLY_CLIENT_COMMAND_BACKUP_INPUT_H

#include "client/cli/command.h"
#include "proto/model/app/backup_repository.h"

enum {
    BACKUP_OPTION_NODE = 1000,
    BACKUP_OPTION_SSH_KEY,
    BACKUP_OPTION_KNOWN_HOSTS,
    BACKUP_OPTION_CACERT,
    BACKUP_OPTION_PASSWORD_FILE,
    BACKUP_OPTION_EVERY,
    BACKUP_OPTION_KEEP_LAST,
    BACKUP_OPTION_KEEP_DAILY,
    BACKUP_OPTION_KEEP_WEEKLY,
    BACKUP_OPTION_KEEP_MONTHLY,
    BACKUP_OPTION_FROM,
    BACKUP_OPTION_APP,
    BACKUP_OPTION_VOLUME,
    BACKUP_OPTION_OWNER,
    BACKUP_OPTION_AS,
    BACKUP_OPTION_SKIP_EXISTING,
    BACKUP_OPTION_DRY_RUN,
    BACKUP_OPTION_WITH_DATABASES,
    BACKUP_OPTION_ABANDON,
    BACKUP_OPTION_PURGE,
    BACKUP_OPTION_YES = 'y',
};

/* Too large for a stack. */
struct backup_input {
    Fly__V1__StartBackupRequest request;
    Fly__V1__BackupSettings settings;
    Fly__V1__BackupRetention retention;
    Fly__V1__BackupRepository repository;
    bool describes_repository; /* an option needs a location */
    unsigned mentioned;        /* a bit for each option from BACKUP_OPTION_EVERY on */
    bool abandon;
    char stored_location[BACKUP_LOCATION_SIZE]; /* setup: the cluster's, as its status shows it */
    char *env[BACKUP_VARIABLES_MAX];
    char location[BACKUP_LOCATION_SIZE];
    char password[BACKUP_SECRET_MAX];
    char ssh_key[BACKUP_SECRET_MAX];
    char known_hosts[BACKUP_SECRET_MAX];
    char ca[BACKUP_CA_MAX];
};

void backup_input_init(struct backup_input *in, Fly__V1__BackupAction action);
/* For command_spec.take. */
void backup_input_take(int key, const char *value, void *user);
/* For a setup: takes from the cluster's settings what the options do not mention. */
void backup_input_inherit(struct backup_input *in, const Fly__V1__BackupSettings *stored);
/* Adds the repository to the request. `location` NULL: RESTIC_REPOSITORY, or else the cluster's. */
void backup_input_repository(struct backup_input *in, const char *location);

#endif

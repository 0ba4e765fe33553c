/*
 * backup_repository - which restic repositories a node may open, and how it starts its worker.
 * Pure.
 *
 * restic runs programs for some locations and variables, so only the listed ones are accepted.
 */
#ifndef FLY_MODEL_BACKUP_REPOSITORY_H
#define FLY_MODEL_BACKUP_REPOSITORY_H

#include <stdbool.h>

#include "fly/v1/backups.pb-c.h"
#include "proto/base/status.h"

#define BACKUP_VARIABLES                                                                           \
    "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_DEFAULT_REGION",       \
        "B2_ACCOUNT_ID", "B2_ACCOUNT_KEY", "AZURE_ACCOUNT_NAME", "AZURE_ACCOUNT_KEY",              \
        "AZURE_ACCOUNT_SAS", "RESTIC_COMPRESSION", "RESTIC_PACK_SIZE"

enum {
    BACKUP_LOCATION_SIZE = 1024,
    BACKUP_SECRET_MAX = 16 << 10, /* of a password, a variable, a key or known hosts */
    BACKUP_CA_MAX = 64 << 10,
    BACKUP_VARIABLES_MAX = 16,
    BACKUP_STORED_MAX = BACKUP_VARIABLES_MAX + 4,
    BACKUP_INTERVAL_MIN_S = 10,
    BACKUP_INTERVAL_MAX_S = 366 * 86400,
};

struct backup_sftp {
    char user[65]; /* may be empty, like the port */
    char host[256];
    char port[6];
};

bool backup_is_directory(const char *location);
/* Reads "sftp:user@host:path" or "sftp://user@host:port/path". False: it is neither, or the user or
 * the host could be mistaken for an option of ssh. */
bool backup_sftp_parse(const char *location, struct backup_sftp *out);
/* INVALID_ARGUMENT, in words that quote no secret. */
enum fly_status backup_repository_check(const Fly__V1__BackupRepository *r,
                                        struct fly_error *error);
/* The same for the interval and the retention. */
enum fly_status backup_schedule_check(const Fly__V1__BackupSettings *s, struct fly_error *error);
/* Both checks. */
enum fly_status backup_settings_check(const Fly__V1__BackupSettings *s, struct fly_error *error);
/* The location without the password that a URL may contain. */
void backup_location_text(const char *location, char out[static BACKUP_LOCATION_SIZE]);
/* Whether both name one repository. A URL's password and trailing slashes do not count. */
bool backup_same_location(const char *a, const char *b);
/* Gives `r` what it leaves out and `stored` has, if both have the same location: credentials never
 * reach another server. `r` has at most BACKUP_VARIABLES_MAX variables. It then borrows from
 * `stored` and `env`. */
void backup_repository_inherit(Fly__V1__BackupRepository *r,
                               const Fly__V1__BackupRepository *stored,
                               char *env[static 2 * BACKUP_VARIABLES_MAX]);
/* Names the credentials and options of a valid repository, without secret values. Returns their
 * number. The texts are constants or borrowed. */
size_t backup_repository_stored(const Fly__V1__BackupRepository *r,
                                const char *out[static BACKUP_STORED_MAX]);

#endif

/*
 * deletion - what a command that deletes data or an app says: its question beforehand, and
 * afterwards whether a host has put the data into its trash.
 */
#ifndef FLY_CLIENT_APPS_TRASH_DELETION_H
#define FLY_CLIENT_APPS_TRASH_DELETION_H

#include "client/apps/trash/calls.h"
#include "fly/v1/edge.pb-c.h"
#include "proto/auth/token_claims.h"
#include "proto/model/placement.h"

#define DELETION_PURGE_OPTION(key)                                                                 \
    {                                                                                              \
        "purge", key, NULL, 0, "Delete at once, and keep nothing in the trash", 0                  \
    }

#define DELETION_REPLACED "replaced data"

struct deletion {
    bool purge; /* --purge */
    bool yes;   /* --yes */
    /* Of an app: */
    const char *databases; /* the names of its own; NULL: it has none */
    bool with_databases;   /* by the option, or by the answer to the question */
    /* The functions below set these: */
    bool has_data;
    Fly__V1__TrashKind kind; /* of a volume's entry */
    const char *what;        /* that the entry has, for messages */
    char owner[TOKEN_SUBJECT_SIZE];
    char earlier_id[TRASH_ID_TEXT_SIZE]; /* of the newest entry with this name, beforehand */
    char id[TRASH_ID_TEXT_SIZE];         /* of the entry that has the data; "": none was seen */
};

/* Before a change of `volume`: asks if the change is destructive. False: the user has declined. */
bool deletion_confirm_volume(struct command *command, struct deletion *d,
                             const Fly__V1__HostVolume *volume,
                             const Fly__V1__ChangeVolumeRequest *change);
/* For a command that asks by itself, and has set `has_data`, `kind`, `what` and `owner`. */
void deletion_begin(struct command *command, struct deletion *d, const char *name);
/* `before` listed the volume, so a host that was already unreachable then is not the volume's. */
bool deletion_volume_is_gone(const Fly__V1__VolumesReply *before, const Fly__V1__VolumesReply *now);
void deletion_report_volume(struct command *command, struct deletion *d, const char *name);
/* Before a deploy creates a volume: warns if the trash has a volume of that name. */
void deletion_recall_volume(struct command *command, const char *owner, const char *name);

/* False: the user has declined. */
bool deletion_confirm_app(struct command *command, struct deletion *d, const Fly__V1__App *app);

/* Adds "trash_id" to a command's result, and returns the result. */
json_t *deletion_shape(const struct deletion *d, json_t *result);

#endif

/*
 * left_out - tells the owner of the secret files that a deploy leaves out
 * (client/source/files/secret_files.h).
 *
 * A running program may need its .env, so a deploy takes that file away only after the owner has
 * chosen. A release records the .env files that it lacks.
 */
#ifndef FLY_CLIENT_DEPLOY_PREPARE_LEFT_OUT_H
#define FLY_CLIENT_DEPLOY_PREPARE_LEFT_OUT_H

#include "client/deploy/prepare/deploy.h"

#define LEFT_OUT_MEMBER "left_out" /* of the record: an array of paths */

struct left_out {
    json_t *files;                /* from secret_files_withhold; may be NULL */
    const char *root;             /* their directory */
    const char *shown;            /* its name in messages; NULL: it is the app's directory */
    bool is_running;              /* the live release has files of this directory */
    const Fly__V1__Release *live; /* knows which of them git did not track; NULL: unknown */
};

/* Names each file, and adds to d->left_out. Calls command_usage if the owner must choose first,
 * except in a plan. `notes` also gets the sentences, and may be NULL. */
void left_out_report(struct deploy *d, const struct left_out *left, json_t *notes);

#endif

/*
 * deploy - the state of one deploy, which its stages share. driver/ runs them, and a directory
 * includes only those above it in this list:
 *
 *   kept/      the rules for what an app keeps from earlier deploys
 *   builder/   builds images, and runs temporary VMs
 *   source/    fetches the directory, repository or image
 *   rollout/   stores the release on hosts, hands it to the cluster, and reports the outcome
 *   request/   what the user or a node asks for
 *   plan/      what a program's files say that it needs
 *   prepare/   combines the request, the files' settings and what the app keeps
 *   program/   translates a directory or an image into processes
 *   compose/   translates a Compose project into processes
 */
#ifndef FLY_CLIENT_DEPLOY_PREPARE_DEPLOY_H
#define FLY_CLIENT_DEPLOY_PREPARE_DEPLOY_H

#include "client/deploy/prepare/inherit.h"
#include "client/deploy/request/request.h"
#include "client/source/detect/choices.h"

/* See client/deploy/prepare/redeploy.h. */
struct redeploy {
    const char *version; /* of the source; NULL: this is no redeploy */
    json_t *edits;       /* texts by path; NULL: none */
    /* redeploy_restore_files sets these. */
    json_t *record;        /* the kept files, with the edits */
    json_t *private_files; /* [mode, uid, gid] by real path */
};

struct deploy {
    const struct deploy_request *request;
    struct command *command;

    /* What the settings say: prepare/take_settings.h. */
    struct deploy_plan plan;
    struct deploy_inherit inherit;
    json_t *compose;  /* arrays by option: "file", "env-file" and "profile" */
    const char *pull; /* "always" or "missing"; NULL: not given */
    bool follows;
    bool protects;
    bool protects_sync;
    Fly__V1__AppPublic public_ports; /* --public or --unset public */
    bool unsets_private;             /* ends all limits of a failed first deploy */
    bool failover_given;
    Fly__V1__AppFailover failover;
    uint32_t failover_s;
    const char *secrets[WORKLOAD_VARIABLES_MAX];
    size_t secret_count;

    char file_subdirectory[APP_WORD_SIZE]; /* that flylight.toml has chosen; "": none */

    struct redeploy redeploy;
    struct app_choices choices; /* of the source's directory */
    bool guessed_project;       /* a new app is a Compose project only because of its files */
    json_t *alternative;        /* for a plan: the other kind that the source allows; or NULL */
    json_t *built;              /* see client/deploy/kept/built_with.h; NULL: nothing to record */
    json_t *left_out;           /* keys: see client/deploy/prepare/left_out.h; may be NULL */
    const json_t *wishes;       /* the file's flags by name, for deploy_wish; may be NULL */
    bool is_unreachable;        /* deploy_look_up has found no edge */
    bool found;                 /* deploy_look_up has read the app */
    bool app_is_read;           /* the next attempt to roll out need not read the app */
    struct deploy_target target;
};

struct plan_report;

/* One kind of app. Functions return an exit code, and have shown any failure. */
struct deploy_translator {
    /* Once, after the kind is chosen: refuses what does not apply to it, and does the slow work
     * that a further attempt need not repeat. */
    int (*prepare)(struct deploy *d);
    /* Fills `report` (prepare/plan_print.h), unless there is no plan to print. */
    int (*plan)(struct deploy *d, struct plan_report *report);
    /* After each reading of the app: fills the processes of d->target, and d->wishes. */
    int (*translate)(struct deploy *d);
    /* After a rollout: true if it has shown that another translation is needed. May be NULL. */
    bool (*corrects)(struct deploy *d);
};

#endif

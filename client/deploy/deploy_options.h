/*
 * deploy_options - the command line of `flyrpc deploy`.
 */
#ifndef FLY_CLIENT_DEPLOY_OPTIONS_H
#define FLY_CLIENT_DEPLOY_OPTIONS_H

#include "client/deploy/deploy_inherit.h"

/* See client/deploy/deploy_again.h. */
struct redeploy {
    const char *version;   /* of the source; NULL: this is no redeploy */
    json_t *edits;         /* texts by path; NULL: none */
    const char *edit_path; /* whose text the next option gives */
    /* redeploy_restore_files sets these. */
    json_t *record;        /* the kept files, with the edits */
    json_t *private_files; /* [mode, uid, gid] by real path */
};

struct deploy {
    struct deploy_plan plan;
    struct deploy_inherit inherit;
    json_t *compose;                   /* arrays by option: "file", "env-file" and "profile" */
    const char *single_program_option; /* the first one that a Compose project cannot take */
    const char *pull;                  /* "always" or "missing"; NULL: not given */
    bool names_app;                    /* --name was given */
    bool follows;
    bool detaches;
    bool without_replicas; /* of a Compose project, until a user scales it */
    struct redeploy redeploy;
    Fly__V1__AppPublic public_ports; /* --public or --unset public */
    bool failover_given;
    Fly__V1__AppFailover failover;
    uint32_t failover_s;
    const char *secrets[WORKLOAD_VARIABLES_MAX];
    size_t secret_count;
    struct command command;
    struct deploy_target target;
};

/* Initializes `d`, which is zero, and begins its command. May call command_usage. */
void deploy_options_parse(struct deploy *d, int argc, char **argv);
/* Applies --public, or else the `public` of the app's file. */
void deploy_choose_public(struct deploy *d, Fly__V1__AppPublic of_file);
/* Adds the members `public` and `audiences` to a plan's summary, for which the app was read. */
void deploy_plan_audiences(const struct deploy *d, json_t *summary);

/* deploy.c */
/* Not an exit code: the app is of the other kind, a Compose project or not, and nothing changed. */
enum { DEPLOY_OTHER_KIND = -2 };

/* Deploys d->plan.source without a Compose file, or prints the plan. */
int deploy_app(struct deploy *d);
/* Reads the app into d->target, if a cluster answers. Failures are no result. */
bool deploy_look_up(struct deploy *d);
/* Starts d->target.of anew, with the source and the region. */
void deploy_describe_source(struct deploy *d);
/* Both apply --failover. The second also warns if the cluster cannot fail over yet. */
void deploy_take_failover(struct deploy *d);
void deploy_choose_failover(struct deploy *d);
/* The summary of a plan for which the app could not be read. The caller owns it. */
json_t *deploy_summary_unknown(void);
/* Applies the `protect` of the app's file. Only `flyrpc protect --off` ends the protection. */
void deploy_choose_protection(struct deploy *d, bool wanted, bool declined);

#endif

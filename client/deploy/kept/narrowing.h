/*
 * narrowing - keeps a rollback or a restore from widening an audience: a private app stays private,
 * a port on 127.0.0.1 stays there, a removed port stays closed, and --open does not return.
 *
 * A port that the live release lacks returns in three cases, each with a note: it is on 127.0.0.1,
 * it has only moved to another number, or the app's files lost it in the deploy that is undone.
 */
#ifndef FLY_CLIENT_DEPLOY_KEPT_NARROWING_H
#define FLY_CLIENT_DEPLOY_KEPT_NARROWING_H

#include <jansson.h>
#include <stdbool.h>

#include "fly/v1/apps.pb-c.h"

struct narrowing {
    const char *app;
    const Fly__V1__AppRelease *live; /* NULL: the app does not exist, so every port returns */
    const char *process;             /* to which the earlier workload belongs */
    bool is_main;
    bool is_open;       /* the live workload is open, even if an older record does not say so */
    bool undoes_deploy; /* one deploy, and no other change of ports, led to the live release */
    const char *record; /* the earlier workload's RECORD_VARIABLE; NULL: it has none */
    json_t *notes;      /* gets a sentence for each port that stays closed or opens again */
};

/* Adapts a workload of an earlier release to the live one, and returns whether it has changed. The
 * order of its `publish` array may change. */
bool narrowing_apply(const struct narrowing *n, Fly__V1__Workload *earlier);
/* The value of RECORD_VARIABLE with which later deploys keep the audiences of the adapted workload.
 * It lasts until the process ends. */
char *narrowing_record(const char *record, const Fly__V1__Workload *narrowed);

#endif

/*
 * whole_app - the steps that every kind of app shares: reading the app, the settings of the app as
 * a whole, the record, and a plan's summary.
 *
 * Functions that return an int return an exit code, and have shown any failure.
 */
#ifndef FLY_CLIENT_DEPLOY_PREPARE_WHOLE_APP_H
#define FLY_CLIENT_DEPLOY_PREPARE_WHOLE_APP_H

#include "client/deploy/prepare/deploy.h"

/* Reads the app into d->target for a change, after any rollout in progress. */
int deploy_read_app(struct deploy *d);
/* Reads the app if a cluster answers, and sets d->found. Failures are no result. */
void deploy_look_up(struct deploy *d);

/* Starts d->target.of anew, with the source and the region. */
void deploy_describe_source(struct deploy *d);
/* Writes the record (record.h) into the main process of d->target. Takes over `runtime`, which may
 * be NULL. */
void deploy_write_record(struct deploy *d, json_t *options, json_t *runtime);
/* Applies --failover, and warns if the cluster cannot fail over yet. */
void deploy_choose_failover(struct deploy *d);
/* After a translation: applies the network, the failover, the protection and the audience. */
void deploy_choose_app_settings(struct deploy *d);

/* These return the summary of a plan, which the caller owns. The first is for the processes of
 * d->target, and the second for an app that could not be read. */
json_t *deploy_summarise(struct deploy *d, deploy_outline *outline, void *user);
json_t *deploy_summary_unknown(void);

#endif

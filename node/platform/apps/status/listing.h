/*
 * listing - the status of gathered apps, for Apps.Get, Apps.List and the metrics.
 */
#ifndef FLY_NODE_APPS_STATUS_LISTING_H
#define FLY_NODE_APPS_STATUS_LISTING_H

#include "node/platform/apps/status/gather.h"

/* Whether a list has the app. `user` NULL: the list has no pending apps. */
bool listing_includes(const Fly__V1__App *app, const struct gate_peer *user);
/* Adds a page of such apps to the gather: those behind "NAME/OWNER", or from the start if
 * `after` is empty. Returns the same text for the next page, which is empty after the last one. */
char *listing_page(struct reconciler *r, struct gather *g, const char *after,
                   const struct gate_peer *user);
/* Adds one app to the gather. An empty owner asks about every owner. */
void listing_one(struct reconciler *r, struct gather *g, const char *name, const char *owner);
/* The status lives in the gather's pool. An app without a record is shown as it would be adopted.
 */
Fly__V1__AppStatus *listing_status(struct reconciler *r, struct gather *g, const char *name,
                                   const char *owner);

#endif

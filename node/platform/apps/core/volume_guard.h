/*
 * volume_guard - the checks that keep a volume from being shared, removed or replaced by mistake.
 * A check that lacks a fact refuses. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_VOLUME_GUARD_H
#define FLY_NODE_APPS_CORE_VOLUME_GUARD_H

#include "fly/v1/edge.pb-c.h"
#include "node/platform/apps/core/place.h"

/* All records that a node has, including versions that are being committed. */
struct app_records {
    const Fly__V1__App **apps;
    size_t count;
    bool complete; /* the node has compared its records with those of the peers */
};

/* A process of the current release or of the rollout that mounts the volume; NULL: none does. */
const Fly__V1__AppProcess *volume_guard_user(const Fly__V1__App *app, const char *owner,
                                             const char *volume);
/* An app that mounts the volume from the host of `slice`, or from any host if that is 0; NULL:
 * there is none. */
const Fly__V1__App *volume_guard_app(const struct app_records *records, const char *owner,
                                     const char *volume, uint32_t slice);
/* The app that forbids the removal of `copy`; NULL: none does. `all` lists the copies with that
 * name. A copy is spare only if the app's own copy was seen on another host. */
const Fly__V1__App *volume_guard_removal(const struct app_records *records,
                                         const Fly__V1__VolumesReply *all,
                                         const Fly__V1__HostVolume *copy);

/* Whether `next` adds a volume, or would look for one of the current release on another host or on
 * none. Only then must the hosts be asked for their volumes. `app` may be NULL. */
bool volume_guard_relocates(const Fly__V1__App *app, const Fly__V1__AppRelease *next);
/* The process of the current release that mounts the volume; NULL: none does, or `app` is NULL. */
const Fly__V1__AppProcess *volume_guard_live_user(const Fly__V1__App *app, const char *volume);
/* Explains how to go on without a volume of `app` whose host is gone for good. Returns false. */
bool volume_guard_refuse_loss(const Fly__V1__App *app, const char *volume,
                              struct app_refusal *refusal);

/* These check a deploy against the current release of `app`. False: refused. */

/* Refuses to add a volume of another app, unless one of the two apps marks it as external. */
bool volume_guard_sharing(const struct app_records *records, const Fly__V1__App *app,
                          const Fly__V1__ChangeAppRequest *q, struct app_refusal *refusal);
/* Refuses to replace a lost volume with an empty one. */
bool volume_guard_losses(const struct app_view *v, const Fly__V1__App *app,
                         const Fly__V1__ChangeAppRequest *q, struct app_refusal *refusal);

#endif

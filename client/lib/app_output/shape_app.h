/*
 * shape_app - apps as JSON, for both `flyrpc --json` and the HTTP API. docs/reference/JSON.md
 * publishes the field names: add fields, never rename them.
 *
 * The caller owns each result. NULL: out of memory, or the message has no app.
 */
#ifndef FLY_CLIENT_SHAPE_APP_H
#define FLY_CLIENT_SHAPE_APP_H

#include "client/lib/output/shape_reply.h"
#include "fly/v1/apps.pb-c.h"

/* An element of `flyrpc apps --json`. */
json_t *shape_app_summary(const Fly__V1__AppStatus *status);
/* The summary with `replicas`, `history` and `superseded`. */
json_t *shape_app_status(const Fly__V1__AppStatus *status);
/* These two return `out` or a constant. Whether the app survives the loss of a host is "yes",
 * "no: CAUSE", or empty if the edge does not tell. */
const char *shape_app_protection_text(const Fly__V1__AppStatus *status, char *out, size_t size);
/* The protection that is in force, which a database may have from its app; NULL: there is none. */
const Fly__V1__AppProtection *shape_app_protection(const Fly__V1__AppStatus *status);
const char *shape_app_survival_text(const Fly__V1__AppStatus *status, char *out, size_t size);
/* The same without the cause. */
const char *shape_app_survival_word(const Fly__V1__AppSurvival *s);
/* An element of `flyrpc ps --json`. */
json_t *shape_app_replica(const Fly__V1__App *app, const Fly__V1__AppReplica *replica);
json_t *shape_app_event(const Fly__V1__AppEvent *event);

shape_reply shape_app; /* GetAppReply: the status with `may_change` */

/* The live release, or else the one that is being deployed. NULL: the app does not exist. */
const Fly__V1__AppRelease *shape_app_release(const Fly__V1__App *app);
/* The replica that best tells the app's address. NULL: no replica has a port. */
const Fly__V1__Vm *shape_app_web_replica(const Fly__V1__AppStatus *status);
/* "app_deployed"; "unknown" for the kinds of a newer server. */
const char *shape_app_event_type(Fly__V1__AppEventKind kind);
/* "prepare", "command" or "start". */
const char *shape_app_phase(Fly__V1__AppPhase phase);

#endif

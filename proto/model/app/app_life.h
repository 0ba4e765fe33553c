/*
 * app_life - what an app's record says about whether the app exists. A record precedes its app's
 * first release and outlives the app, so the nodes and the clients must agree on these rules. Pure.
 *
 *            create, or a failed deploy            a deploy
 *   absent ─────────────────────────────▶ pending ──────────▶ with a release
 *      ▲──────────────── destroy ────────────┴─────────────────────┘
 *
 * Only `created` is stored. The rest follows from fields that older records have too, so those need
 * no conversion.
 */
#ifndef FLY_PROTO_MODEL_APP_APP_LIFE_H
#define FLY_PROTO_MODEL_APP_APP_LIFE_H

#include <stdbool.h>

#include "fly/v1/apps.pb-c.h"

#define APP_PRESET_PROCESS "preset"

enum { APP_BUILD_LOG_MAX = 16 << 10, APP_FIRST_LIMITS_MAX = 16 << 10 };

/* `app` may be NULL in these four. */

/* Whether the app has a live release or a rollout. */
bool app_has_release(const Fly__V1__App *app);
/* Whether the app exists, and awaits its first release. */
bool app_is_pending(const Fly__V1__App *app);
/* Whether other users must choose another name. A failed deploy alone may have been a typing error,
 * and holds nothing. */
bool app_holds_name(const Fly__V1__App *app);
/* Whether lists and `status` show the app unasked. Scripts take it as a sign of a failed first
 * deploy that they do not. */
bool app_is_listed(const Fly__V1__App *app);

/* The latest failed deploy of a pending app; NULL: there is none. */
const Fly__V1__AppEvent *app_first_failure(const Fly__V1__App *app);
/* Whether the app's preset has a link to this name. */
bool app_preset_links_to(const Fly__V1__App *app, const char *name);
/* The logs of releases up to this time are not the app's, but those of an earlier one. */
int64_t app_logs_begin_ms(const Fly__V1__App *app);

struct app_preset_release {
    Fly__V1__AppRelease release;
    Fly__V1__AppProcess process;
    Fly__V1__AppProcess *processes[1];
};

/* Describes the preset as a release of one process without replicas, so that the trash and backups
 * treat it like any other. Its number is 0 if there is no preset. The result borrows from `app`. */
Fly__V1__AppRelease *app_preset_release(const Fly__V1__App *app, struct app_preset_release *out);

#endif

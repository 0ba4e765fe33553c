/*
 * app_names - who has an app's name: for links, and while the app is in the trash.
 */
#ifndef FLY_NODE_APPS_RECORDS_APP_NAMES_H
#define FLY_NODE_APPS_RECORDS_APP_NAMES_H

#include "fly/v1/trash.pb-c.h"
#include "node/platform/apps/core/view.h"

struct front;

/* Completes "the name NAME belongs to …", with the app's owner. */
#define APP_NAME_KEPT_FORMAT "an app in the trash of the user %s, until it expires or is purged"

/* Fills in what the view needs for the entrances of an app. */
void app_names_describe(const struct front *f, struct app_view *view);
/* Whether an entry of the trash keeps the name for the app's owner. `app` may be NULL. */
bool app_name_is_kept(const Fly__V1__App *app);
/* The other user whose trash keeps the name from `user`; NULL: there is none. */
const char *app_name_keeper(const struct front *f, const char *name, const char *user);
/* An app whose name is kept by an entry that the question empties; NULL: there is none. */
const Fly__V1__App *app_name_kept_by(const struct front *f, const Fly__V1__TrashQuestion *question,
                                     int64_t *destroyed_ms);

#endif

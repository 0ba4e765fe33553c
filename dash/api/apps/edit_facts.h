/* edit_facts - what an edit reads from records, statuses and the trash. Pure. */
#ifndef FLY_DASH_APPS_EDIT_FACTS_H
#define FLY_DASH_APPS_EDIT_FACTS_H

#include <jansson.h>
#include <stdbool.h>

#include "fly/v1/apps.pb-c.h"
#include "fly/v1/trash.pb-c.h"

/* How many replicas of `a` are not in `b`. */
int facts_count_only_in(const Fly__V1__AppStatus *a, const Fly__V1__AppStatus *b);
/* The name of a process whose new count mounts or unmounts the volumes of an image's VOLUME paths.
 * NULL: there is none. */
const char *facts_need_release(const Fly__V1__ChangeAppRequest *q, const Fly__V1__AppRelease *live);
/* What a change is waiting for, for the user. */
void facts_describe(const Fly__V1__AppStatus *status, char *out, size_t size);
/* The longest one of the live processes. `app` may be NULL. */
int64_t facts_start_period_ms(const Fly__V1__App *app);
/* After a destroy or a change of collaborators: appends a line to `said` for each database that the
 * change has not reached. It has reached the first `done` of the app's own. `app` may be NULL. */
void facts_say_databases_left(const Fly__V1__ChangeAppRequest *q, const Fly__V1__AppStatus *app,
                              size_t done, bool with_databases, json_t *said);

/* Whether the record of a destroyed app asks the hosts to keep the app. */
bool facts_trash_is_asked(const Fly__V1__App *app);
/* The id of the entry from that time. NULL: `told`, which may be NULL, has none. */
const char *facts_trash_id(const Fly__V1__TrashReply *told, const char *name, int64_t destroyed_ms);
/* Why there is no entry, for the user. `told` NULL: the trash could not be listed. */
const char *facts_trash_lack(const Fly__V1__TrashReply *told);
/* Appends a warning for each added collaborator whom the cluster does not know. */
void facts_say_unknown_users(const Fly__V1__ChangeAppRequest *q, const Fly__V1__AppStatus *after,
                             json_t *said);

#endif

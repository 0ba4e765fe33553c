/*
 * edit - runs an app_change for the HTTP API, and keeps its progress for the user to read. Each
 * call is a short task, so an edit that waits occupies no thread. Everything here runs on the
 * dashboard's thread.
 */
#ifndef FLY_DASH_APPS_EDIT_H
#define FLY_DASH_APPS_EDIT_H

#include "dash/api/api_internal.h"
#include "fly/v1/apps.pb-c.h"

enum { EDIT_ID_SIZE = 17 };

struct edit;

/* Starts an edit for the caller. It copies the request, and fills in its id, owner and release.
 * `with_databases` repeats a destroy or a change of collaborators for the app's own databases. */
struct edit *edit_create(struct api *api, const struct http_call *call,
                         const Fly__V1__ChangeAppRequest *request, bool with_databases);
/* Only after the edit has ended, or after actions_destroy. */
void edit_destroy(struct edit *edit);
void edit_tick(struct edit *edit);
/* Ends an edit that the cluster has not accepted yet. Other edits continue. */
void edit_cancel(struct edit *edit);

/* Whether it is known if the user may make the change. */
bool edit_is_decided(const struct edit *edit);
const char *edit_id(const struct edit *edit);
const char *edit_subject(const struct edit *edit);
/* Boot clock. 0: it has not ended. */
int64_t edit_ended_ms(const struct edit *edit);
/* As in progress.h. The caller owns it. */
json_t *edit_progress(const struct edit *edit);

#endif

/*
 * changes - /v1/changes: finds a change by its ID, and holds the requests that wait for one. A
 * change is either an edit, which this server tracks, or a deploy, which an edge tracks.
 */
#ifndef FLY_DASH_APPS_CHANGES_H
#define FLY_DASH_APPS_CHANGES_H

#include "dash/api/input.h"
#include "fly/v1/apps.pb-c.h"

enum { CHANGE_ID_SIZE = 64 };

/* Validates the query of a request that may have `wait`. False: the call has its response. */
bool changes_params(struct http_call *call);
/* Validates the app's name, the query and the body. The result is as for input_body. */
json_t *changes_input(struct http_call *call, const char *app, const struct input_field *fields,
                      size_t count);
/* False: the text is not an ID, and the call has a 404 response. */
bool changes_check_id(struct http_call *call, const char *id);
/* Responds with 202 and the ID or, if the request has `wait`, later with the outcome. */
void changes_started(struct api *api, struct http_call *call, const char *id);
/* Starts an edit, and responds like changes_started. */
void changes_edit(struct api *api, struct http_call *call,
                  const Fly__V1__ChangeAppRequest *request);
/* The same for a change that may include the app's own databases. */
void changes_edit_unit(struct api *api, struct http_call *call,
                       const Fly__V1__ChangeAppRequest *request, bool with_databases);

#endif

/* app_url - which of a deployed app's addresses works for the user who pushed. */
#ifndef FLY_DASH_API_GIT_APP_URL_H
#define FLY_DASH_API_GIT_APP_URL_H

#include <jansson.h>
#include <stdbool.h>

/* Whether a request with this Host header comes from the node's own machine. */
bool app_url_is_local(const char *host);
/* Borrowed from the deploy's `result`, which may be NULL. "": the app has no address. */
const char *app_url_choose(const json_t *result, bool local);

#endif

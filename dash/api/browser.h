/*
 * A sign-in code yields the token that a cookie hides. The API must therefore know which browser
 * session asks for a code, and the server must tell the API when that session ends.
 */
#ifndef FLY_DASH_API_BROWSER_H
#define FLY_DASH_API_BROWSER_H

#include "dash/api/api.h"
#include "proto/base/bytes.h"

/* Asks every edge to delete the session's unused codes, and does not wait for the answers. */
void api_withdraw_codes(struct api *api, const char *token, struct fly_bytes session);

#endif

/*
 * push - a git push becomes a deploy. The request's body goes to Deploys.Upload, and the response
 * streams the deploy's output and then its outcome. The dashboard stores no repository.
 */
#ifndef FLY_DASH_API_GIT_PUSH_H
#define FLY_DASH_API_GIT_PUSH_H

#include "dash/api/api_internal.h"

/* Takes over a request for git-receive-pack that has passed its checks. */
void push_begin(struct api *api, struct http_call *call, const char *app, bool gzip);

#endif

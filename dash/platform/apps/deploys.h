/* deploys - the routes that create a release, or otherwise need Deploys.Start on an edge. */
#ifndef FLY_DASH_APPS_DEPLOYS_H
#define FLY_DASH_APPS_DEPLOYS_H

#include "dash/api/task.h"
#include "fly/v1/deploys.pb-c.h"

/* False: this server deploys nothing, and the call has its response. */
bool deploys_enabled(const struct api *api, struct http_call *call);
/* Applies this server's limits to a deploy. False: the call has its response. */
bool deploys_admit(struct api *api, struct http_call *call);
/* A task that calls Deploys.Start once. */
struct task *deploys_create_start(struct api *api, const struct http_call *call,
                                  const Fly__V1__StartDeployRequest *request,
                                  void (*ended)(struct task *task));
/* Calls Deploys.Start, and responds like changes_started. */
void deploys_start(struct api *api, struct http_call *call,
                   const Fly__V1__StartDeployRequest *request);
/* What the member "public" of a request's body asks for. */
Fly__V1__AppPublic deploys_public(const json_t *body);

#endif

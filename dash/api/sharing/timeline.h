/*
 * timeline - GET /v1/timeline: the first machines of a search by name, each with its holders, its
 * bookings, and the times at which it is free.
 *
 * The picture chooses the machines, so the slices are asked only about those of the answer.
 */
#ifndef FLY_DASH_API_SHARING_TIMELINE_H
#define FLY_DASH_API_SHARING_TIMELINE_H

#include "dash/api/api_internal.h"

void api_get_timeline(struct api *api, struct http_call *call, const char *rest);

#endif

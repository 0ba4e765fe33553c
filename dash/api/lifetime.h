/* lifetime - the routes that change when an allocation ends, and the values that they share with a
 * launch. Each function that returns false has answered the call. */
#ifndef FLY_DASH_API_LIFETIME_H
#define FLY_DASH_API_LIFETIME_H

#include "dash/api/api_internal.h"

/* A number of seconds, or a text such as "10m". `max_s` is a number of whole days. */
bool api_take_seconds(struct http_call *call, const char *name, const json_t *value, uint32_t max_s,
                      uint32_t *out);
/* A time of RFC 3339. */
bool api_take_moment(struct http_call *call, const char *name, const json_t *value,
                     int64_t *out_ms);
bool api_take_flag(struct http_call *call, const char *name, const json_t *value, bool *out);
/* The same for the text of a query parameter, which is false if it is absent. */
bool api_take_flag_param(struct http_call *call, const char *name, const char *text,
                         protobuf_c_boolean *out);

void api_extend_vm(struct api *api, struct http_call *call, const char *id);
void api_renew_lease(struct api *api, struct http_call *call, const char *id);
void api_release_lease(struct api *api, struct http_call *call, const char *id);

#endif

/*
 * conditions - reads labels and conditions from HTTP requests, by the rules of the command line.
 *
 * Each function returns false after it has answered the call.
 */
#ifndef FLY_DASH_API_CONDITIONS_H
#define FLY_DASH_API_CONDITIONS_H

#include "dash/api/api_internal.h"
#include "proto/model/machine_labels.h"

/* Reads an array of strings, or one string with commas, into a list with commas. */
bool api_take_list(struct http_call *call, const char *name, const json_t *value, char *out,
                   size_t size);
/* The same for the labels of VMs, which it validates. */
bool api_take_labels(struct http_call *call, const char *name, const json_t *value,
                     char out[static FLY_LABELS_SIZE]);
/* Refuses invalid conditions. */
bool api_check_where(struct http_call *call, const char *where);

#endif

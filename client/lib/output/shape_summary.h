/*
 * shape_summary - the summary of a change (proto/model/summary/summary.h) as JSON, for both
 * `flyrpc --json` and the HTTP API.
 *
 * A summary is an object whose members go into a result as they are: the array SUMMARY_KEY, and the
 * array SUMMARY_LIMITS_KEY with sentences about what it cannot know. The caller owns each result.
 */
#ifndef FLY_CLIENT_SHAPE_SUMMARY_H
#define FLY_CLIENT_SHAPE_SUMMARY_H

#include <jansson.h>

#include "proto/model/summary/stored.h"

#define SUMMARY_KEY "change_summary"
#define SUMMARY_LIMITS_KEY "change_summary_limits"

json_t *shape_summary_empty(void);
json_t *shape_summary(const struct summary_app *before, const struct summary_app *after);
/* The same for two records without workloads. Either may be NULL.
 * `lan_only` is as in struct summary_app. */
json_t *shape_summary_in_cluster(const Fly__V1__App *before, const Fly__V1__App *after,
                                 bool lan_only);
/* From the history. `stored` may be NULL. */
json_t *shape_summary_of_stored(const Fly__V1__AppSummary *stored);

/* Inserts an entry after the others of its action, and returns it as a borrowed reference. The
 * entry's text comes from `format`. */
__attribute__((format(printf, 3, 4))) json_t *
shape_summary_add(json_t *summary, struct summary_entry entry, const char *format, ...);
/* Adds a limit, unless the summary has it. */
__attribute__((format(printf, 2, 3))) void shape_summary_limit(json_t *summary, const char *format,
                                                               ...);
/* Adds the entries and limits of `more`, which may be NULL. */
void shape_summary_extend(json_t *summary, const json_t *more);
/* Adds the summary's members to `result`, and returns it. A NULL summary counts as empty. */
json_t *shape_summary_into(json_t *result, json_t *summary);
/* An array of the names in such entries, each once. */
json_t *shape_summary_names(const json_t *summary, enum summary_action action, const char *kind);
void shape_summary_store(const json_t *summary, struct summary_stored *out);

#endif

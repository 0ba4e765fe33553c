/* shape_usage - a usage report as JSON and as CSV, which the command and the HTTP API share. */
#ifndef FLY_CLIENT_LIB_OUTPUT_SHAPE_USAGE_H
#define FLY_CLIENT_LIB_OUTPUT_SHAPE_USAGE_H

#include <stdbool.h>

#include "client/lib/output/shape_reply.h"

#define USAGE_GROUP_NAMES "user, machine, label or machine-label"

const char *shape_usage_group(Fly__V1__UsageGroup by);
/* False: the text is none of USAGE_GROUP_NAMES. */
bool shape_usage_group_find(const char *text, Fly__V1__UsageGroup *out);

static inline double usage_hours(uint64_t ms)
{
    return (double)ms / 3600000;
}

/* Tables have the unused rows behind the others. */
static inline const Fly__V1__UsageRow *usage_row_at(const Fly__V1__UsageReply *report, size_t index)
{
    return index < report->n_rows ? report->rows[index] : report->unused[index - report->n_rows];
}

shape_reply shape_usage; /* UsageReply */
/* Each row says from when its sums are complete, because CSV has no place for a note. The caller
 * frees the text. */
char *shape_usage_csv(const Fly__V1__UsageReply *report);

#endif

/*
 * local_cron - a cron expression on the clock of a time zone. Pure.
 *
 * Every node must compute the same times from a slice's log, whatever its time zone database says.
 * A plan therefore stores offsets and no zone: "30 2 * * * +0100/29579100/+0200" is one hour ahead
 * of UTC until that minute of Unix time, and two hours from then on. The slice's leader renews the
 * offsets.
 */
#ifndef FLY_PROTO_MODEL_LOCAL_CRON_H
#define FLY_PROTO_MODEL_LOCAL_CRON_H

#include <stddef.h>

#include "proto/base/zone_data.h"
#include "proto/model/cron.h"

enum {
    LOCAL_CRON_SIZE = 64,
    LOCAL_CRON_OFFSET_SIZE = sizeof "+0100",
    LOCAL_CRON_OFFSETS_SIZE = sizeof "+0100/29579100/+0200",
    LOCAL_CRON_EXPRESSION_MAX = 42, /* leaves room for a space and the offsets */
};

struct local_cron {
    struct cron cron;
    struct zone_offsets offsets;
};

/* An expression, perhaps followed by offsets. */
bool local_cron_parse(const char *text, struct local_cron *out);
/* The size of the text without its offsets. */
size_t local_cron_expression_size(const char *text);
/* The first time after this one. A time in a skipped hour comes when the clock jumps, and a time in
 * a repeated hour comes only the first time. An expression for every hour keeps its pace. */
int64_t local_cron_next(const struct local_cron *local, int64_t after_ms);

bool local_cron_parse_offsets(const char *text, struct zone_offsets *out);
void local_cron_format_offsets(const struct zone_offsets *offsets,
                               char out[static LOCAL_CRON_OFFSETS_SIZE]);
/* The offset at one time: "+0200". */
void local_cron_format_offset(const struct zone_offsets *offsets, int64_t wall_ms,
                              char out[static LOCAL_CRON_OFFSET_SIZE]);

#endif

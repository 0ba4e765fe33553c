#include "client/lib/output/shape_usage.h"

#include <stdio.h>
#include <string.h>

#include "client/lib/output/csv.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_reply.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

static const char *const groups[] = {
    [FLY__V1__USAGE_GROUP__USAGE_GROUP_USER] = "user",
    [FLY__V1__USAGE_GROUP__USAGE_GROUP_MACHINE] = "machine",
    [FLY__V1__USAGE_GROUP__USAGE_GROUP_LABEL] = "label",
    [FLY__V1__USAGE_GROUP__USAGE_GROUP_MACHINE_LABEL] = "machine-label",
};

const char *shape_usage_group(Fly__V1__UsageGroup by)
{
    return (size_t)by < FLY_ARRAY_COUNT(groups) ? groups[by] : "name";
}

bool shape_usage_group_find(const char *text, Fly__V1__UsageGroup *out)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(groups); i++) {
        if (strcmp(text, groups[i]) == 0) {
            *out = (Fly__V1__UsageGroup)i;
            return true;
        }
    }
    return false;
}

static json_t *time_json(int64_t ms)
{
    char text[FLY_TIME_TEXT_SIZE];

    fly_time_format(ms, text);
    return json_string(text);
}

static json_t *utilization_json(const Fly__V1__Utilization *u)
{
    return u == NULL ? json_null()
                     : json_pack("{s:f,s:f,s:f,s:f,s:f}", "fraction", u->fraction, "listed_hours",
                                 usage_hours(u->listed_ms), "used_hours", usage_hours(u->used_ms),
                                 "down_hours", usage_hours(u->down_ms), "cordoned_hours",
                                 usage_hours(u->cordoned_ms));
}

static json_t *row_json(const Fly__V1__UsageRow *row)
{
    json_t *devices = json_object();

    for (size_t i = 0; i < row->n_devices; i++) {
        (void)json_object_set_new(devices, row->devices[i]->kind,
                                  json_real(usage_hours(row->devices[i]->ms)));
    }
    return json_pack("{s:o,s:I,s:I,s:f,s:f,s:o,s:f,s:o}", "name", shape_text_or_null(row->name),
                     "reservations", (json_int_t)row->reservations, "running",
                     (json_int_t)row->running, "machine_hours", usage_hours(row->machine_ms),
                     "core_hours", usage_hours(row->core_ms), "device_hours", devices,
                     "waiting_hours", usage_hours(row->waited_ms), "utilization",
                     utilization_json(row->utilization));
}

static json_t *rows_json(Fly__V1__UsageRow *const *rows, size_t count)
{
    json_t *array = json_array();

    for (size_t i = 0; i < count; i++) {
        (void)json_array_append_new(array, row_json(rows[i]));
    }
    return array;
}

json_t *shape_usage(const ProtobufCMessage *message)
{
    const Fly__V1__UsageReply *report = (const Fly__V1__UsageReply *)message;

    if (report->total == NULL) {
        return NULL;
    }
    json_t *unreachable = json_array();
    for (size_t i = 0; i < report->n_unreachable; i++) {
        (void)json_array_append_new(unreachable, shape_text(report->unreachable[i]));
    }
    return json_pack(
        "{s:o,s:o,s:s,s:o,s:o,s:I,s:o,s:o,s:o,s:o*}", "since", time_json(report->since_ms), "until",
        time_json(report->until_ms), "by", shape_usage_group(report->by), "rows",
        rows_json(report->rows, report->n_rows), "unused",
        rows_json(report->unused, report->n_unused), "omitted_rows",
        (json_int_t)report->omitted_rows, "total", row_json(report->total), "uncovered_until",
        report->uncovered_until_ms != 0 ? time_json(report->uncovered_until_ms) : json_null(),
        "unreachable", unreachable, "absent",
        report->n_absent > 0 ? shape_absent_peers(report->absent, report->n_absent) : NULL);
}

/* Both rows have their kinds sorted, and the total has them all. */
static void put_devices(FILE *out, const Fly__V1__UsageRow *row, const Fly__V1__UsageRow *total)
{
    size_t own = 0;

    for (size_t i = 0; i < total->n_devices; i++) {
        const bool has =
            own < row->n_devices && strcmp(row->devices[own]->kind, total->devices[i]->kind) == 0;
        (void)fprintf(out, ",%.6f", usage_hours(has ? row->devices[own++]->ms : 0));
    }
}

static void put_utilization(FILE *out, const Fly__V1__Utilization *u)
{
    if (u == NULL) {
        (void)fputs(",,,,,", out);
        return;
    }
    (void)fprintf(out, ",%.6f,%.6f,%.6f,%.6f,%.6f", u->fraction, usage_hours(u->listed_ms),
                  usage_hours(u->used_ms), usage_hours(u->down_ms), usage_hours(u->cordoned_ms));
}

char *shape_usage_csv(const Fly__V1__UsageReply *report)
{
    char since[FLY_TIME_TEXT_SIZE];
    char until[FLY_TIME_TEXT_SIZE];
    char complete[FLY_TIME_TEXT_SIZE] = "";
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    FLY_CHECK(out != NULL);
    fly_time_format(report->since_ms, since);
    fly_time_format(report->until_ms, until);
    if (report->n_unreachable == 0 && report->omitted_rows == 0) {
        const int64_t from_ms = report->uncovered_until_ms;
        fly_time_format(from_ms != 0 ? from_ms : report->since_ms, complete);
    }
    (void)fprintf(out,
                  "%s,since,until,complete_since,reservations,running,waiting_hours,"
                  "machine_hours,core_hours",
                  shape_usage_group(report->by));
    for (size_t i = 0; i < report->total->n_devices; i++) {
        char title[64];
        (void)snprintf(title, sizeof title, "device_hours_%s", report->total->devices[i]->kind);
        (void)fputc(',', out);
        csv_put_cell(out, title, ',');
    }
    if (report->total->utilization != NULL) {
        (void)fputs(",utilization,listed_hours,used_hours,down_hours,cordoned_hours", out);
    }
    (void)fputc('\n', out);
    for (size_t i = 0; i < report->n_rows + report->n_unused; i++) {
        const Fly__V1__UsageRow *row = usage_row_at(report, i);
        csv_put_name(out, row->name);
        (void)fprintf(out, ",%s,%s,%s,%u,%u,%.6f,%.6f,%.6f", since, until, complete,
                      row->reservations, row->running, usage_hours(row->waited_ms),
                      usage_hours(row->machine_ms), usage_hours(row->core_ms));
        put_devices(out, row, report->total);
        if (report->total->utilization != NULL) {
            put_utilization(out, row->utilization);
        }
        (void)fputc('\n', out);
    }
    FLY_CHECK(fclose(out) == 0);
    return text;
}

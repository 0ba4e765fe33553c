#include "client/lib/output/shape_machines_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/lib/output/csv.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_care.h"
#include "client/lib/output/shape_devices.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

static const char *status_of(const Fly__V1__MachineRow *row)
{
    return row->unavailable ? "unavailable" : "available";
}

json_t *shape_machine_row(const Fly__V1__MachineRow *row)
{
    if (row == NULL) {
        return json_null();
    }
    return json_pack("{s:o,s:o,s:o,s:I,s:I,s:I,s:I,s:s,s:o,s:o*,s:o*,s:o*,s:o*}", "name",
                     shape_text(row->name), "region", shape_text(row->region), "address",
                     row->address[0] != '\0' ? shape_text(row->address) : json_null(), "cores",
                     (json_int_t)row->cores, "memory_bytes", (json_int_t)row->memory_bytes,
                     "cores_allocated", (json_int_t)row->cores_allocated, "memory_allocated_bytes",
                     (json_int_t)row->memory_allocated_bytes, "status", status_of(row), "labels",
                     shape_labels(row->labels), "devices", shape_device_counts(row->devices),
                     "device_numbers", shape_device_lists(row->devices), "clean_s",
                     shape_clean_time(row->clean_s), "teams", shape_teams_if_any(row->teams));
}

json_t *shape_machines_file(const Fly__V1__ExportMachinesReply *file)
{
    json_t *rows = json_array();

    for (size_t i = 0; i < file->n_rows; i++) {
        (void)json_array_append_new(rows, shape_machine_row(file->rows[i]));
    }
    return json_pack("{s:I,s:b,s:b,s:o}", "version", (json_int_t)file->version, "current",
                     file->current, "damaged", file->damaged, "rows", rows);
}

const char *shape_machine_action(const Fly__V1__MachineRowChange *change)
{
    if (change->before == NULL || change->after == NULL) {
        return change->before == NULL ? "add" : "remove";
    }
    return strcmp(change->before->name, change->after->name) != 0 ? "rename" : "change";
}

json_t *shape_machines_applied(const Fly__V1__ApplyMachinesReply *reply, bool plan)
{
    json_t *changes = json_array();
    json_t *warnings = json_array();
    json_t *erased = json_array();

    for (size_t i = 0; i < reply->n_changes; i++) {
        const Fly__V1__MachineRowChange *c = reply->changes[i];
        (void)json_array_append_new(
            changes, json_pack("{s:s,s:o,s:o,s:b,s:b}", "action", shape_machine_action(c), "before",
                               shape_machine_row(c->before), "after", shape_machine_row(c->after),
                               "in_use", c->in_use, "booked", c->booked));
    }
    for (size_t i = 0; i < reply->n_warnings; i++) {
        (void)json_array_append_new(warnings, shape_text(reply->warnings[i]));
    }
    for (size_t i = 0; i < reply->n_erased; i++) {
        (void)json_array_append_new(
            erased, json_pack("{s:o,s:o}", "title", shape_text(reply->erased[i]->title), "contents",
                              shape_text(reply->erased[i]->contents)));
    }
    return json_pack(
        "{s:b,s:I,s:I,s:I,s:I,s:I,s:I,s:b,s:o,s:o,s:I,s:b,s:b,s:b,s:o,s:I}", "plan", plan,
        "version", (json_int_t)reply->version, "machines", (json_int_t)reply->machines, "added",
        (json_int_t)reply->added, "changed", (json_int_t)reply->changed, "renamed",
        (json_int_t)reply->renamed, "removed", (json_int_t)reply->removed, "replaces_damaged",
        reply->damaged, "changes", changes, "warnings", warnings, "numeric_addresses",
        (json_int_t)reply->numeric_addresses, "erases_addresses", reply->erases_addresses,
        "erases_labels", reply->erases_labels, "erases_devices", reply->erases_devices, "erased",
        erased, "opened", (json_int_t)reply->opened);
}

json_t *shape_bad_rows(const Fly__V1__Refusal *refusal)
{
    json_t *rows = json_array();

    for (size_t i = 0; i < refusal->n_bad_rows; i++) {
        (void)json_array_append_new(rows, shape_text(refusal->bad_rows[i]));
    }
    return rows;
}

char *shape_machines_csv_page(const Fly__V1__ExportMachinesReply *page,
                              struct machines_csv_columns has, bool is_first)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    FLY_CHECK(out != NULL);
    if (is_first) {
        (void)fprintf(out,
                      "name,region,address,cores,memory_bytes,status,cores_allocated,"
                      "memory_allocated,labels%s%s%s\n",
                      has.devices ? ",devices" : "", has.clean ? ",clean" : "",
                      has.teams ? ",teams" : "");
    }
    for (size_t i = 0; i < page->n_rows; i++) {
        const Fly__V1__MachineRow *row = page->rows[i];
        const char *const cells[] = {row->name, row->region, row->address};
        for (size_t k = 0; k < FLY_ARRAY_COUNT(cells); k++) {
            csv_put_cell(out, cells[k], ',');
            (void)putc_unlocked(',', out);
        }
        (void)fprintf(out, "%u,%" PRIu64 ",%s,%u,%" PRIu64 ",", row->cores, row->memory_bytes,
                      status_of(row), row->cores_allocated, row->memory_allocated_bytes);
        csv_put_cell(out, row->labels, ' ');
        if (has.devices) {
            (void)putc_unlocked(',', out);
            csv_put_cell(out, row->devices, ' ');
        }
        if (has.clean) {
            (void)putc_unlocked(',', out);
        }
        if (row->clean_s != 0) {
            char clean[FLY_TIME_TEXT_SIZE];
            fly_duration_format(row->clean_s, clean);
            (void)fputs(clean, out);
        }
        if (has.teams) {
            (void)putc_unlocked(',', out);
            csv_put_cell(out, row->teams, ' ');
        }
        (void)putc_unlocked('\n', out);
    }
    FLY_CHECK(fclose(out) == 0);
    return text;
}

char *shape_machines_csv(const Fly__V1__ExportMachinesReply *file)
{
    struct machines_csv_columns has = {.devices = false};

    for (size_t i = 0; i < file->n_rows; i++) {
        has.devices |= file->rows[i]->devices[0] != '\0';
        has.clean |= file->rows[i]->clean_s != 0;
        has.teams |= file->rows[i]->teams[0] != '\0';
    }
    return shape_machines_csv_page(file, has, true);
}

#include "node/inventory/inventory_devices.h"

#include <stdio.h>
#include <string.h>

#include "node/inventory/device_cell.h"
#include "node/inventory/inventory_sheet.h"
#include "node/inventory/inventory_sizes.h"

#define LIST_FORM                                                                                  \
    "must list different numbers below 64 in brackets, as in gpu=[0 1 3], in the column 'devices'"

/* False: the cell is unreadable. */
static bool take_list(struct csv_table *table, const char *machine, struct devices *out)
{
    const char *what = table->warn_to->for_cluster ? "devices" : "new devices";
    struct csv_field *field = &table->fields[DEVICES];
    struct fly_error error;

    if (field->fault != NULL) {
        csv_warn(table, "machine %s gets no %s: the value %s", machine, what, field->fault);
    } else if (device_cell_read(field->text, out, &error) != FLY_OK) {
        csv_warn(table, "machine %s gets no %s: %s", machine, what,
                 device_cell_resembles_list(field->text) ? "the value " LIST_FORM
                 : table->secretive                      ? "write them as in gpu=4 fpga=1"
                                                         : error.text);
    } else {
        return true;
    }
    return false;
}

/* Likewise. */
static bool take_gpus(struct csv_table *table, const char *machine, struct devices *out)
{
    const struct csv_field *field = &table->fields[GPUS];
    const struct device_kind *listed = devices_find(out, "gpu");
    struct fly_error error;
    uint64_t count = 0;
    bool rounded = false;
    char text[32];

    if (field->fault == NULL && (field->text[0] == '\0' || strcmp(field->text, "-") == 0)) {
        return true;
    }
    if (field->fault != NULL ||
        !inventory_sheet_number(field->text, table->separator, &count, &rounded) || rounded) {
        csv_warn(table, "machine %s gets no GPUs from the column 'gpus': the value is not a count",
                 machine);
        return listed != NULL;
    }
    if (listed != NULL && listed->count != count) {
        csv_warn(table, "machine %s has gpu=%u from the column 'devices': 'gpus' is ignored",
                 machine, listed->count);
    } else if (listed == NULL && count > 0) {
        (void)snprintf(text, sizeof text, "gpu=%llu", (unsigned long long)count);
        if (devices_add_text(out, text, &error) != FLY_OK) {
            csv_warn(table, "machine %s gets no GPUs: %s", machine, error.text);
            return false;
        }
    }
    return true;
}

bool inventory_take_devices(struct csv_table *table, struct inventory_machine *machine)
{
    struct devices devices = {0};
    const bool has_list = take_list(table, machine->name, &devices);
    const bool has_count = take_gpus(table, machine->name, &devices);

    if (!devices_format_row(&devices, machine->devices)) {
        csv_warn(table, "machine %s gets no devices: its lists are too long", machine->name);
        return false;
    }
    return has_list && has_count;
}

enum fly_status inventory_refuse_device_list(struct csv_table *table)
{
    struct devices devices;
    char text[DEVICE_COUNTS_SIZE];
    const bool is_read = device_cell_read(table->fields[DEVICES].text, &devices, NULL) == FLY_OK;

    if (is_read && !devices_format_row(&devices, text)) {
        return csv_refuse_value(table, DEVICES, "has lists of more than %d characters",
                                DEVICE_COUNTS_SIZE - 1);
    }
    if (!is_read && device_cell_resembles_list(table->fields[DEVICES].text)) {
        return csv_refuse_value(table, DEVICES, LIST_FORM);
    }
    return device_cell_resembles_list(table->fields[GPUS].text)
               ? csv_refuse_value(table, GPUS, "is not a count: a row " LIST_FORM)
               : FLY_OK;
}

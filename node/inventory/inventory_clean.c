#include "node/inventory/inventory_clean.h"

#include <string.h>

#include "node/inventory/inventory_sizes.h"
#include "proto/base/time.h"
#include "proto/model/care.h"

bool inventory_take_clean(struct csv_table *table, struct inventory_machine *machine)
{
    const struct csv_field *field = &table->fields[CLEAN];
    int64_t ms = 0;

    if (field->fault == NULL && (field->text[0] == '\0' || strcmp(field->text, "-") == 0)) {
        return true;
    }
    /* A peer reads its own file again at each start, so that one keeps its meaning. */
    const bool is_new = table->warn_to->for_cluster;
    if (field->fault != NULL ||
        !((is_new && fly_duration_parse(field->text, &ms)) ||
          fly_duration_parse_stored(field->text, &ms)) ||
        ms > CARE_CLEAN_MAX_S * INT64_C(1000)) {
        csv_warn(table,
                 "machine %s keeps its cleaning time, if it has one: 'clean' must be the time that "
                 "a cleaning may take, such as 10m, and at most 24h",
                 machine->name);
        return false;
    }
    machine->clean_s = (uint32_t)((ms + 999) / 1000);
    if (!fly_duration_parse(field->text, &ms)) {
        csv_warn(
            table,
            "'clean' of machine %s has two readings, and counts as %u s unless the machine has a "
            "cleaning time: write a time such as 10m or 1200s",
            machine->name, machine->clean_s);
        return false;
    }
    return true;
}

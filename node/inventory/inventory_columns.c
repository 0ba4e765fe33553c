#include "node/inventory/inventory_columns.h"

#include <string.h>

#include "node/inventory/inventory_clean.h"
#include "node/inventory/inventory_devices.h"
#include "node/inventory/inventory_sizes.h"
#include "proto/model/machine_labels.h"
#include "proto/model/teams.h"

static bool take_labels(struct csv_table *table, struct inventory_machine *machine)
{
    const struct csv_field *field = &table->fields[LABELS];

    if (field->fault != NULL) {
        csv_warn(table, "machine %s gets no labels: the value %s", machine->name, field->fault);
        return false;
    }
    const char *problem = machine_labels_parse(field->text, machine->labels);
    if (problem != NULL) {
        csv_warn(table, "machine %s lacks some of its labels: %s", machine->name, problem);
    }
    return problem == NULL;
}

/* The labels have been read, and share their room with the teams. */
static bool take_teams(struct csv_table *table, struct inventory_machine *machine)
{
    const struct csv_field *field = &table->fields[TEAMS];
    char both[FLY_MACHINE_LABELS_SIZE];

    return field->fault == NULL && teams_parse(field->text, machine->teams) &&
           labels_with_teams(machine->teams, machine->labels, both);
}

#define TEXT(member) .offset = offsetof(struct inventory_machine, member)
#define NUMBER(member) TEXT(member), .size = sizeof((struct inventory_machine *)NULL)->member

const struct machine_column machine_columns[COLUMN_COUNT] = {
    [COLUMN_ADDRESS] = {"address", "addresses", .slots = 1U << ADDRESS, TEXT(address)},
    [COLUMN_LABELS] = {"labels", "labels", .slots = 1U << LABELS, TEXT(labels),
                       .read = take_labels},
    [COLUMN_DEVICES] = {"devices", "devices", "a list such as gpu=4 fpga=1, or a count in 'gpus'",
                        .slots = 1U << DEVICES | 1U << GPUS, .rules = RULE_CELL_KEEPS_VALUE,
                        TEXT(devices), .read = inventory_take_devices,
                        .refuse = inventory_refuse_device_list},
    [COLUMN_CLEAN] = {"clean", "cleaning times",
                      "the time that a cleaning may take, such as 90s or 10m, and at most 24h",
                      .slots = 1U << CLEAN, .rules = RULE_COLUMN_STAYS | RULE_CELL_READABLE,
                      NUMBER(clean_s), .read = inventory_take_clean},
    [COLUMN_TEAMS] =
        {"teams", "teams",
         "up to 32 names of a-z, 0-9 and -, in at most 207 characters, or 255 with the labels",
         .slots = 1U << TEAMS, .rules = RULE_COLUMN_STAYS | RULE_CELL_READABLE | RULE_GUARDS,
         TEXT(teams), .read = take_teams},
    [COLUMN_STATUS] = {"status", "statuses", .slots = 1U << STATUS, .rules = RULE_STATES_NONE,
                       NUMBER(cordoned)},
    [COLUMN_CORES_ALLOCATED] = {"cores_allocated", "allocated cores",
                                .slots = 1U << CORES_ALLOCATED, .rules = RULE_STATES_NONE,
                                NUMBER(cores_reserved)},
    [COLUMN_MEMORY_ALLOCATED] = {"memory_allocated", "allocated memory",
                                 .slots = 1U << MEMORY_ALLOCATED, .rules = RULE_STATES_NONE,
                                 NUMBER(memory_reserved_bytes)},
};

static const char *value_of(const struct machine_column *c, const struct inventory_machine *row)
{
    return (const char *)row + c->offset;
}

static size_t size_of(const struct machine_column *c, const struct inventory_machine *row)
{
    return c->size != 0 ? c->size : strlen(value_of(c, row)) + 1;
}

bool column_differs(const struct machine_column *c, const struct inventory_machine *a,
                    const struct inventory_machine *b)
{
    return memcmp(value_of(c, a), value_of(c, b), size_of(c, a)) != 0;
}

bool column_has_value(const struct machine_column *c, const struct inventory_machine *row)
{
    static const struct inventory_machine none;

    return column_differs(c, &none, row);
}

void column_copy(const struct machine_column *c, struct inventory_machine *to,
                 const struct inventory_machine *from)
{
    memcpy((char *)to + c->offset, value_of(c, from), size_of(c, from));
}

/* Returns a slot of the column that the file has, or -1. */
static int note_column(const struct csv_table *table, enum column_id id)
{
    int found = -1;

    for (uint32_t slots = machine_columns[id].slots; slots != 0; slots &= slots - 1) {
        const int slot = __builtin_ctz(slots);
        if (csv_has(table, slot)) {
            found = slot;
            table->warn_to->columns |= COLUMN_BIT(id);
            table->warn_to->filled_columns |= csv_empty(table, slot) ? 0 : COLUMN_BIT(id);
        }
    }
    return found;
}

enum fly_status columns_take_row(struct csv_table *table, struct inventory_machine *machine)
{
    const struct inventory *inventory = table->warn_to;

    for (enum column_id id = 0; id < COLUMN_COUNT; id++) {
        const struct machine_column *c = &machine_columns[id];
        const int slot = note_column(table, id);
        if (slot < 0) {
            machine->untold |= (c->rules & RULE_COLUMN_STAYS) != 0 ? COLUMN_BIT(id) : 0;
        } else if ((c->rules & RULE_GUARDS) != 0 && !inventory->for_cluster &&
                   !csv_empty(table, slot)) {
            return csv_refuse_value(
                table, slot,
                "is allowed only in the cluster's machines file: see `flyrpc machines apply`");
        } else if (c->read != NULL && !c->read(table, machine)) {
            const bool is_applied = inventory->for_cluster && !inventory->of_backup;
            if ((c->rules & RULE_CELL_READABLE) != 0 && is_applied) {
                return csv_refuse_value(table, slot, "must be %s", c->form);
            }
            if (c->refuse != NULL && is_applied && c->refuse(table) != FLY_OK) {
                return FLY_INVALID_ARGUMENT;
            }
            machine->untold |=
                (c->rules & (RULE_CELL_READABLE | RULE_CELL_KEEPS_VALUE)) != 0 ? COLUMN_BIT(id) : 0;
        }
    }
    return FLY_OK;
}

#include "node/inventory/inventory_sizes.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "node/inventory/inventory_sheet.h"
#include "node/slice/core/base/limits.h"
#include "proto/base/check.h"
#include "proto/base/text.h"
#include "proto/base/time.h"

/* "32 cores" are 32. */
static void drop_word(struct csv_field *field)
{
    static const char *const words[] = {"core", "cores", "cpu", "cpus", "vcpu", "vcpus"};
    char *word = field->text + strspn(field->text, "0123456789");

    for (size_t i = 0; i < FLY_ARRAY_COUNT(words) && word > field->text; i++) {
        if (fly_text_same_name(word, words[i])) {
            *word = '\0';
        }
    }
}

enum fly_status sizes_take_cores(struct csv_table *table, struct inventory_machine *machine)
{
    uint64_t total = 0;
    uint64_t gone = 0;

    if (!csv_has(table, CORES)) {
        machine->cores = INVENTORY_DEFAULT_CORES;
        return FLY_OK;
    }
    drop_word(&table->fields[CORES]);
    enum fly_status status = csv_take_number(table, CORES, 1, INVENTORY_CORES_MAX, &total);
    if (status == FLY_OK && !csv_empty(table, CORES_ALLOCATED)) {
        status = csv_take_number(table, CORES_ALLOCATED, 0, total, &gone);
    }
    machine->cores = (uint32_t)(total - gone);
    machine->cores_reserved = (uint32_t)gone;
    return status;
}

int sizes_memory_slot(const struct csv_table *table)
{
    return csv_has(table, MEMORY) ? MEMORY : MEMORY_WITH_UNIT;
}

/* It has no digit other than 0, like "", "0.00 GB" and "N/A". */
static bool is_missing(const struct csv_field *field)
{
    return strpbrk(field->text, "123456789") == NULL;
}

bool sizes_are_missing(const struct csv_table *table)
{
    const int memory = sizes_memory_slot(table);

    return (csv_has(table, CORES) && is_missing(&table->fields[CORES])) ||
           (csv_has(table, memory) && is_missing(&table->fields[memory]));
}

static bool has_unit(const struct csv_field *field)
{
    return field->size > 0 && isalpha((unsigned char)field->text[field->size - 1]) != 0;
}

/* "32 GB DDR3" */
static bool continues_after_unit(const struct csv_field *field)
{
    const char *unit = field->text + strspn(field->text, "0123456789., ");
    const char *rest = unit;

    while (isalpha((unsigned char)*rest) != 0) {
        rest++;
    }
    return unit > field->text && rest > unit && strchr("bBkKmMgGtT", *unit) != NULL &&
           *rest != '\0';
}

/* No machine is smaller than a VM: such a number was meant in another unit. */
static enum fly_status refuse_small(struct csv_table *table, int slot, uint64_t bytes)
{
    bool mega = bytes >= 4096;

    if (table->secretive) {
        return csv_refuse_value(table, slot,
                                "is less than the smallest VM; for gigabytes append GB");
    }
    return csv_refuse_row(table, "%s: %llu bytes is less than the smallest VM; for %s write %llu%s",
                          table->fields[slot].column, (unsigned long long)bytes,
                          mega ? "megabytes" : "gigabytes", (unsigned long long)bytes,
                          mega ? "MB" : "GB");
}

/* In bytes, but for a unit in the cell or in the column's title. */
static enum fly_status take_bytes(struct csv_table *table, int slot, uint64_t low, uint64_t high,
                                  uint64_t *out)
{
    const struct csv_field *field = &table->fields[slot];
    const char *unit = field->unit[0] != '\0' ? field->unit : "bytes";
    char size[FLY_TIME_TEXT_SIZE];

    if (strcmp(unit, "bytes") == 0 && !has_unit(field)) {
        return csv_take_number(table, slot, low, high, out);
    }
    if (!inventory_sheet_size(field->text, table->separator, unit, out)) {
        return csv_refuse_value(
            table, slot,
            "is not a valid size: write it without separators, such as 64GB or 1500MB");
    }
    if (*out < low || *out > high) {
        return csv_refuse_value(table, slot, "is not from %llu to %llu bytes",
                                (unsigned long long)low, (unsigned long long)high);
    }
    if (inventory_sheet_doubtful(field->text, table->separator)) {
        fly_size_format(*out, size);
        csv_warn(table,
                 "%s: interpreted as %s; if that is wrong, write the value without separators",
                 field->column, size);
    }
    return FLY_OK;
}

enum fly_status sizes_take_memory(struct csv_table *table, struct inventory_machine *machine)
{
    uint64_t total = 0;
    uint64_t gone = 0;
    const int slot = sizes_memory_slot(table);

    const struct csv_field *field = &table->fields[slot];

    if (!csv_has(table, slot)) {
        machine->memory_bytes = INVENTORY_DEFAULT_MEMORY;
        return FLY_OK;
    }
    if (continues_after_unit(field) && !fly_size_parse(field->text, &total)) {
        return csv_refuse_value(table, slot,
                                "has text after its unit: write only the size, such as 64GB");
    }
    if (slot == MEMORY_WITH_UNIT && field->unit[0] == '\0' && !has_unit(field)) {
        return csv_refuse_value(table, slot, "has no unit: append GB, MB or B");
    }
    enum fly_status status = take_bytes(table, slot, 1, INVENTORY_MEMORY_MAX, &total);
    if (status == FLY_OK && total < SLICE_VM_MEMORY_MIN) {
        status = refuse_small(table, slot, total);
    }
    if (status == FLY_OK && !csv_empty(table, MEMORY_ALLOCATED)) {
        status = take_bytes(table, MEMORY_ALLOCATED, 0, total, &gone);
        if (status == FLY_OK && slot != MEMORY && gone > 0 && gone < SLICE_VM_MEMORY_MIN) {
            status = refuse_small(table, MEMORY_ALLOCATED, gone);
        }
    }
    machine->memory_bytes = total - gone;
    machine->memory_reserved_bytes = gone;
    return status;
}

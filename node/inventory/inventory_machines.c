/*
 * inventory_machines - rows of a machines file.
 *
 * Ours: name,region,cores,memory_bytes, and optional address, cores_allocated, memory_allocated,
 * status, labels, devices, gpus, clean, teams. A hostname is a name where there is none. The
 * ancestor's has neither: the name is made from region and address, so that it stays the same when
 * rows are moved, added or taken out.
 */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "node/inventory/inventory_columns.h"
#include "node/inventory/inventory_parts.h"
#include "node/inventory/inventory_sheet.h"
#include "node/inventory/inventory_sizes.h"
#include "node/slice/core/base/limits.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

/* 64 GB in kilobytes would pass for 64 MB: below this a person is asked to look again. */
#define MEMORY_DOUBTED UINT64_C(256000000)

static const struct csv_column columns[] = {
    {"name", NAME},
    {"hostname", HOSTNAME},
    {"host", HOST},
    {"machine", HOST | CSV_OTHER},
    {"machine_name", HOST | CSV_OTHER},
    {"server", HOST | CSV_OTHER},
    {"server_name", HOST | CSV_OTHER},
    {"node", HOST | CSV_OTHER},
    {"node_name", HOST | CSV_OTHER},
    {"region", REGION},
    {"region_code", REGION | CSV_OTHER},
    {"site", REGION | CSV_OTHER},
    {"location", REGION | CSV_OTHER},
    {"dc", REGION | CSV_OTHER},
    {"address", ADDRESS},
    {"cores", CORES},
    {"cores_total", CORES},
    {"total_cores", CORES | CSV_OTHER},
    {"cpu_cores", CORES | CSV_OTHER},
    {"vcpus", CORES | CSV_OTHER},
    {"vcpu", CORES | CSV_OTHER},
    {"cpus", CORES | CSV_OTHER},
    {"cpu", CORES | CSV_OTHER},
    {"cores_allocated", CORES_ALLOCATED},
    {"memory_bytes", MEMORY},
    {"memory_total", MEMORY},
    {"memory", MEMORY_WITH_UNIT | CSV_SPARE | CSV_UNIT},
    {"memory", MEMORY_WITH_UNIT | CSV_SPARE},
    {"memory_in", MEMORY_WITH_UNIT | CSV_OTHER | CSV_UNIT},
    {"memory_total", MEMORY_WITH_UNIT | CSV_OTHER | CSV_UNIT},
    {"total_memory", MEMORY_WITH_UNIT | CSV_OTHER | CSV_UNIT},
    {"ram", MEMORY_WITH_UNIT | CSV_OTHER | CSV_UNIT},
    {"ram_in", MEMORY_WITH_UNIT | CSV_OTHER | CSV_UNIT},
    {"mem", MEMORY_WITH_UNIT | CSV_OTHER | CSV_UNIT},
    {"total_memory", MEMORY_WITH_UNIT | CSV_OTHER},
    {"ram", MEMORY_WITH_UNIT | CSV_OTHER},
    {"mem", MEMORY_WITH_UNIT | CSV_OTHER},
    {"memory_allocated", MEMORY_ALLOCATED},
    {"memory_allocated_bytes", MEMORY_ALLOCATED},
    {"memory_allocated", MEMORY_ALLOCATED | CSV_OTHER | CSV_UNIT},
    {"status", STATUS},
    {"labels", LABELS | CSV_SPARE | CSV_LENIENT | CSV_LIST},
    {"devices", DEVICES | CSV_SPARE | CSV_LENIENT | CSV_LIST},
    {"gpus", GPUS | CSV_SPARE | CSV_LENIENT},
    {"clean", CLEAN | CSV_SPARE | CSV_LENIENT},
    {"teams", TEAMS | CSV_LENIENT | CSV_LIST},
    /* the ancestor's, of no use here */
    {"scheme", CSV_DROPPED},
    {"datacenter", CSV_DROPPED},
    {"wait_time", CSV_DROPPED},
};

/* These are not read as our columns, because that would change the machines of existing files. */
static const struct csv_hint hints[] = {
    {"ip", "address", false},
    {"ip_address", "address", false},
    {"ipv4", "address", false},
    {"tags", "labels", false},
    {"label", "labels", false},
    {"state", "status", false},
    {"gpu", "gpus", false},
    {"gpu_count", "gpus", false},
    {"gres", "devices", false},
    {"device", "devices", false},
    {"cpus", "cores", true},
    {"cpu", "cores", true},
    {"vcpus", "cores", true},
    {"vcpu", "cores", true},
    {"cleaning", "clean", false},
    {"clean_time", "clean", false},
    {"cleaning_time", "clean", false},
    {"clean_min", "clean", false},
    {"team", "teams", false},
    {NULL, NULL, false},
};

struct rows {
    struct inventory *inventory;
    struct inventory_machine *machines;
    size_t count;
    size_t room;
    struct inventory_region *regions; /* taken because machines stand in them */
    size_t region_count;
    size_t region_room;
    bool used_default_region;
    struct inventory_set names;
    struct inventory_set addresses; /* "REGION address" */
    uint64_t cores;                 /* of all rows so far */
    size_t usable;                  /* rows of machines that some peer may take */
};

static enum fly_status no_memory(struct csv_table *table)
{
    return fly_error_set(table->error, FLY_RESOURCE_EXHAUSTED, "%s: out of memory", table->file);
}

static enum fly_status take_address(struct csv_table *table, bool needed,
                                    struct inventory_machine *machine)
{
    enum fly_status status =
        csv_take_text(table, ADDRESS, needed, machine->address, sizeof machine->address);

    for (const char *c = machine->address; status == FLY_OK && *c != '\0'; c++) {
        if (*c <= ' ' || *c > '~') {
            status = csv_refuse_value(table, ADDRESS, "is not a host and port");
        }
    }
    return status;
}

/* The column that names this row's machine. A hostname that cannot be a name, such as an address,
 * counts only where nothing else would. */
static int naming_slot(const struct csv_table *table)
{
    if (!csv_empty(table, NAME)) {
        return NAME;
    }
    for (int slot = HOSTNAME; slot <= HOST; slot++) {
        if (!csv_empty(table, slot) && fly_name_ok(table->fields[slot].text)) {
            return slot;
        }
    }
    if (csv_has(table, NAME)) {
        return NAME;
    }
    if (!csv_empty(table, ADDRESS) || (!csv_has(table, HOSTNAME) && !csv_has(table, HOST))) {
        return ADDRESS;
    }
    return csv_has(table, HOSTNAME) ? HOSTNAME : HOST;
}

/* "01-Mar", "01. Mrz" or "1-mars", which spreadsheets make of mar-01. */
static bool looks_dated(const char *text)
{
    static const char months[] =
        " jan ene gen feb fev mar mars mrz apr avr abr mai may mag jun juin "
        "jul juil giu lug aug ago sep sept set oct okt ott nov dec dez dic ";
    size_t digits = strspn(text, "0123456789");
    const char *month = text + digits + strspn(text + digits, "-. ");
    char word[8];

    (void)snprintf(word, sizeof word, " %.*s ", (int)strcspn(month, "."), month);
    for (char *c = word; *c != '\0'; c++) {
        *c = *c >= 'A' && *c <= 'Z' ? (char)(*c - 'A' + 'a') : *c;
    }
    return digits >= 1 && digits <= 2 && month > text + digits && strstr(months, word) != NULL;
}

/* "01-Mar" is what only they write. */
static bool is_date(const char *text)
{
    const char *month = strchr(text, '-');

    return month != NULL && isupper(month[1]) != 0 && islower(month[2]) != 0 && month[3] != '\0' &&
           month[4] == '\0';
}

/* Capitals do not count in a name. */
static enum fly_status name_as_written(struct csv_table *table, int slot)
{
    char *text = table->fields[slot].text;
    char better[64];

    const bool dated = looks_dated(text);
    if (dated && (is_date(text) || text[strcspn(text, ". ")] != '\0')) {
        return csv_refuse_value(table, slot, "is a date: a spreadsheet converted the name");
    }
    for (char *c = text; *c != '\0'; c++) {
        *c = *c >= 'A' && *c <= 'Z' ? (char)(*c - 'A' + 'a') : *c;
    }
    if (dated) {
        csv_warn(table, "machine %s: a spreadsheet may have converted the name to a date", text);
    }
    if (fly_name_ok(text)) {
        return FLY_OK;
    }
    bool usable = fly_copy_string(better, sizeof better, text);
    for (char *c = better; usable && *c != '\0'; c++) {
        *c = *c == '.' || *c == '_' || *c == ' ' ? '-' : *c;
    }
    if (table->secretive || !usable || !fly_name_ok(better)) {
        return csv_refuse_value(table, slot, "must be 1 to 63 characters from a-z, 0-9 and -");
    }
    return csv_refuse_value(table, slot,
                            "must be 1 to 63 characters from a-z, 0-9 and -, such as %s", better);
}

static enum fly_status take_name(struct csv_table *table, struct inventory_machine *machine)
{
    int slot = naming_slot(table);
    enum fly_status status = take_address(table, slot == ADDRESS, machine);

    if (status != FLY_OK) {
        return status;
    }
    if (slot == ADDRESS) {
        inventory_name_address(machine->region, machine->address, machine->name);
        return FLY_OK;
    }
    status = name_as_written(table, slot);
    return status != FLY_OK ? status
                            : csv_take_text(table, slot, true, machine->name, sizeof machine->name);
}

static bool is_unavailable(const struct csv_table *table)
{
    static const char *const open_words[] = {"available", "operational", "online",  "degraded",
                                             "ready",     "active",      "up",      "ok",
                                             "running",   "healthy",     "enabled", "eligible"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(open_words); i++) {
        if (strcasecmp(table->fields[STATUS].text, open_words[i]) == 0) {
            return false;
        }
    }
    return !csv_empty(table, STATUS);
}

static void take_status(struct csv_table *table, struct inventory_machine *machine)
{
    const char *text = table->secretive ? "not available" : table->fields[STATUS].text;

    machine->cordoned = is_unavailable(table);
    if (machine->unsized) {
        csv_warn(table,
                 "machine %s is %s and has no size: skipped if it is new, and otherwise cordoned "
                 "at its present size",
                 machine->name, text);
    } else if (machine->cordoned) {
        csv_warn(table, "machine %s is %s: no new VMs unless set to available, ready, up or ok",
                 machine->name, text);
    }
}

/* Hosts may have one name and be two machines: the second is named after its address. */
static enum fly_status check_unique(struct rows *rows, struct csv_table *table,
                                    struct inventory_machine *machine)
{
    char place[sizeof machine->region + sizeof machine->address];
    uint32_t line = table->line;
    int slot = naming_slot(table);
    enum inventory_set_answer answer;

    if (machine->address[0] != '\0') {
        (void)snprintf(place, sizeof place, "%s %s", machine->region, machine->address);
        answer = inventory_set_put(&rows->addresses, place, &line);
        if (answer == INVENTORY_SET_NO_MEMORY) {
            return no_memory(table);
        }
        if (answer == INVENTORY_SET_THERE && rows->inventory->lacks_region) {
            return csv_refuse_value(table, ADDRESS, "is already on line %u", line);
        }
        if (answer == INVENTORY_SET_THERE) {
            return csv_refuse_value(table, ADDRESS, "is already in region %s on line %u",
                                    machine->region, line);
        }
    }
    answer = inventory_set_put(&rows->names, machine->name, &line);
    if (answer == INVENTORY_SET_THERE && (slot == HOSTNAME || slot == HOST) &&
        machine->address[0] != '\0') {
        slot = ADDRESS;
        line = table->line;
        inventory_name_address(machine->region, machine->address, machine->name);
        csv_warn(table, "another machine has the same hostname: this machine is named %s",
                 machine->name);
        answer = inventory_set_put(&rows->names, machine->name, &line);
    }
    if (answer == INVENTORY_SET_NO_MEMORY) {
        return no_memory(table);
    }
    if (answer == INVENTORY_SET_THERE && slot != ADDRESS) {
        return csv_refuse_value(table, slot,
                                line == 0 ? "is already loaded" : "is already on line %u", line);
    }
    if (answer == INVENTORY_SET_THERE) {
        return csv_refuse_value(table, ADDRESS, "results in the name %s, which is taken",
                                machine->name);
    }
    return FLY_OK;
}

/* People write the city where its code belongs. NULL: it is none that is known. */
static const struct inventory_region *find_city(const struct rows *rows, const char *text)
{
    for (size_t i = 0; i < rows->inventory->region_count; i++) {
        if (text[0] != '\0' && strcasecmp(rows->inventory->regions[i].city, text) == 0) {
            return &rows->inventory->regions[i];
        }
    }
    return NULL;
}

/* A machine's word is enough for a region to exist; the person is told. */
static enum fly_status take_region(struct rows *rows, struct csv_table *table, const char *code)
{
    struct inventory_region region = {0};

    if (rows->inventory->lacks_region || inventory_find_region(rows->inventory, code) != NULL) {
        return FLY_OK;
    }
    for (size_t i = 0; i < rows->region_count; i++) {
        if (strcmp(rows->regions[i].code, code) == 0) {
            return FLY_OK;
        }
    }
    if (rows->inventory->region_count + rows->region_count >= INVENTORY_REGIONS_MAX) {
        return fly_error_set(table->error, FLY_RESOURCE_EXHAUSTED, "%s:%u: more than %d regions",
                             table->file, table->line, INVENTORY_REGIONS_MAX);
    }
    if (!inventory_reserve((void **)&rows->regions, &rows->region_room, rows->region_count,
                           sizeof region)) {
        return no_memory(table);
    }
    (void)fly_copy_string(region.code, sizeof region.code, code);
    (void)fly_copy_string(region.status, sizeof region.status, "operational");
    rows->regions[rows->region_count++] = region;
    const struct inventory_region *city = find_city(rows, code);
    csv_warn(table, "region %s is not in the regions file: added without city and position%s%s",
             code, city != NULL ? "; did you mean " : "", city != NULL ? city->code : "");
    return FLY_OK;
}

/* A site or a location is only a guess at the region, so a region that was given prevails. */
static bool has_own_region(const struct rows *rows, const struct csv_table *table)
{
    return !csv_empty(table, REGION) &&
           (rows->inventory->default_region[0] == '\0' ||
            strncmp(table->fields[REGION].column, "region", strlen("region")) == 0);
}

/* An ignored title that probably means this column; NULL: there is none. */
static const char *title_meant_as(const struct csv_table *table, const char *column)
{
    static_assert(FLY_ARRAY_COUNT(hints) <= 64);
    for (size_t i = 0; hints[i].title != NULL; i++) {
        if ((table->hinted >> i & 1) != 0 && strcmp(hints[i].column, column) == 0) {
            return hints[i].title;
        }
    }
    return NULL;
}

static enum fly_status take_header(void *user, struct csv_table *table)
{
    struct inventory *inventory = ((struct rows *)user)->inventory;
    const bool has_names = csv_has(table, NAME) || csv_has(table, HOSTNAME) || csv_has(table, HOST);
    /* The first reading must fail, so that titles such as "CPUs" are tried before a default. */
    const bool has_defaults = inventory->for_cluster && table->loose && has_names;

    inventory->lacks_region = !csv_has(table, REGION) && inventory->default_region[0] == '\0';
    inventory->lacks_cores = !csv_has(table, CORES);
    inventory->lacks_memory = !csv_has(table, sizes_memory_slot(table));
    /* With names, the cluster's file needs none of the other columns. */
    if (inventory->for_cluster && !has_names && inventory->lacks_cores && inventory->lacks_memory) {
        return csv_refuse_row(table, "column 'name' is missing");
    }
    if (inventory->lacks_region && !has_defaults) {
        return csv_refuse_row(table, "column 'region' is missing%s",
                              inventory->for_cluster ? ", and no region was given" : "");
    }
    if (inventory->lacks_cores && (!has_defaults || csv_has(table, CORES_ALLOCATED))) {
        return csv_refuse_row(table, "column 'cores' is missing");
    }
    if (inventory->lacks_memory && (!has_defaults || csv_has(table, MEMORY_ALLOCATED))) {
        return csv_refuse_row(table, "column 'memory_bytes' is missing");
    }
    if (!has_names && !csv_has(table, ADDRESS)) {
        return csv_refuse_row(table, "column 'name' is missing");
    }
    if (inventory_is_short(inventory) && !csv_has(table, ADDRESS) &&
        title_meant_as(table, "address") != NULL) {
        return csv_refuse_row(table, "column 'address' is missing: use that title instead of '%s'",
                              title_meant_as(table, "address"));
    }
    if (table->misspelt[0] != '\0' && !csv_has(table, TEAMS)) {
        return csv_refuse_row(table,
                              "column 'teams' is missing, and '%s' would keep nobody off a "
                              "machine: correct that title, or add an empty column 'teams'",
                              table->misspelt);
    }
    return FLY_OK;
}

/* The sums that people put below a table: in no region, and called so or without any name. */
static bool is_total(const struct rows *rows, const struct csv_table *table)
{
    static const char *const words[] = {
        "tota",         "total",        "totals",      "sum",        "somme",
        "gesamt",       "average",      "moyenne",     "mittelwert", "\u5408\u8a08",
        "\u5408\u8ba1", "\u603b\u8ba1", "\u5e73\u5747"};
    uint64_t cores = 0;
    bool rounded = false;
    bool named = false;

    if (has_own_region(rows, table)) {
        return false;
    }
    const bool is_sum =
        csv_empty(table, ADDRESS) &&
        inventory_sheet_number(table->fields[CORES].text, table->separator, &cores, &rounded) &&
        cores == rows->cores;
    for (int slot = NAME; slot <= HOST; slot++) {
        const char *name = table->fields[slot].text;
        /* Where no row needs a region, a machine such as "consumer-1" must not pass for a sum. */
        const bool part_counts =
            (rows->inventory->default_region[0] == '\0' && !rows->inventory->lacks_region) ||
            (is_sum && !fly_name_ok(name) && strpbrk(name, "0123456789") == NULL);
        for (size_t i = 0; i < FLY_ARRAY_COUNT(words); i++) {
            if (part_counts ? strcasestr(name, words[i]) != NULL
                            : strcasecmp(name, words[i]) == 0) {
                return true;
            }
        }
        named = named || name[0] != '\0';
    }
    return !named && is_sum;
}

static enum fly_status take_code(struct rows *rows, struct csv_table *table, char out[static 16])
{
    if (rows->inventory->lacks_region) {
        (void)fly_copy_string(out, 16, INVENTORY_DEFAULT_REGION);
        return FLY_OK;
    }
    if (rows->inventory->default_region[0] != '\0' && !has_own_region(rows, table)) {
        rows->used_default_region = true;
        (void)fly_copy_string(out, 16, rows->inventory->default_region);
        return FLY_OK;
    }
    const enum fly_status status = csv_take_code(table, REGION, out);
    const struct inventory_region *city =
        status != FLY_OK ? find_city(rows, table->fields[REGION].text) : NULL;
    return city != NULL ? csv_refuse_value(table, REGION, "is a city: use %s", city->code) : status;
}

static enum fly_status take_size(struct csv_table *table, struct inventory_machine *machine)
{
    machine->unsized = sizes_are_missing(table) && is_unavailable(table);
    if (machine->unsized) {
        return FLY_OK;
    }
    const enum fly_status status = sizes_take_cores(table, machine);
    return status == FLY_OK ? sizes_take_memory(table, machine) : status;
}

/* This peer may still have the machine. The warnings about the row are left to the row's peer. */
static enum fly_status keep_spare(struct inventory *inventory, struct csv_table *table,
                                  struct inventory_machine *machine)
{
    const size_t warnings = inventory->warning_count;
    const size_t lost = inventory->warnings_lost;

    if (inventory->spare_count == INVENTORY_SPARE_MAX) {
        return FLY_OK;
    }
    if (!inventory_reserve((void **)&inventory->spare, &inventory->spare_room,
                           inventory->spare_count, sizeof *machine)) {
        return no_memory(table);
    }
    take_status(table, machine);
    const enum fly_status status = columns_take_row(table, machine);
    if (status != FLY_OK) {
        return status;
    }
    inventory_unwarn(inventory, warnings);
    inventory->warnings_lost = lost;
    inventory->spare[inventory->spare_count++] = *machine;
    return FLY_OK;
}

static enum fly_status take_row(void *user, struct csv_table *table)
{
    struct rows *rows = user;
    struct inventory_machine machine = {.line = table->line};

    if (is_total(rows, table)) {
        csv_warn(table, "this row has no region: skipped as a totals row");
        return FLY_OK;
    }
    enum fly_status status = take_code(rows, table, machine.region);
    status = status == FLY_OK ? take_name(table, &machine) : status;
    status = status == FLY_OK ? take_size(table, &machine) : status;
    status = status == FLY_OK ? check_unique(rows, table, &machine) : status;
    status = status == FLY_OK ? take_region(rows, table, machine.region) : status;
    if (status != FLY_OK) {
        return status;
    }
    rows->cores += machine.cores + machine.cores_reserved;
    if (!machine.unsized && (machine.cores == 0 || machine.memory_bytes < SLICE_VM_MEMORY_MIN)) {
        csv_warn(table, "machine %s is already fully allocated: skipped", machine.name);
        return FLY_OK;
    }
    rows->usable++;
    if (rows->inventory->takes != NULL &&
        !rows->inventory->takes(rows->inventory->taker, machine.region)) {
        return keep_spare(rows->inventory, table, &machine);
    }
    if (rows->inventory->machine_count + rows->count >= INVENTORY_MACHINES_MAX) {
        return fly_error_set(
            table->error, FLY_RESOURCE_EXHAUSTED, "%s:%u: more than %d machines%s", table->file,
            table->line, INVENTORY_MACHINES_MAX,
            rows->inventory->for_cluster
                ? ""
                : " for one peer: split them between peers with --share or --regions");
    }
    if (machine.cores_reserved > 0 || machine.memory_reserved_bytes > 0) {
        csv_warn(table, "machine %s: %u cores and %llu bytes are already allocated: reserved",
                 machine.name, machine.cores_reserved,
                 (unsigned long long)machine.memory_reserved_bytes);
    }
    if (!machine.unsized && machine.memory_bytes + machine.memory_reserved_bytes < MEMORY_DOUBTED) {
        csv_warn(table,
                 "machine %s has only %llu bytes of memory; add a unit if needed, such as 64GB",
                 machine.name,
                 (unsigned long long)(machine.memory_bytes + machine.memory_reserved_bytes));
    }
    /* The plan of the cluster's file has one warning for all such rows. */
    if (!rows->inventory->for_cluster && inventory_sheet_is_numeral(machine.address)) {
        csv_warn(table,
                 "machine %s: its address is a number: a spreadsheet may have removed its points",
                 machine.name);
    }
    take_status(table, &machine);
    status = columns_take_row(table, &machine);
    if (status != FLY_OK) {
        return status;
    }
    if (!inventory_reserve((void **)&rows->machines, &rows->room, rows->count, sizeof machine)) {
        return no_memory(table);
    }
    rows->machines[rows->count++] = machine;
    return FLY_OK;
}

/* Moves the new rows in; on FLY_RESOURCE_EXHAUSTED nothing is changed but room for more. */
static enum fly_status adopt(struct inventory *inventory, struct rows *rows)
{
    size_t machine_count = inventory->machine_count + rows->count;
    size_t region_count = inventory->region_count + rows->region_count;
    struct inventory_machine *machines =
        realloc(inventory->machines, (machine_count + 1) * sizeof *machines);

    if (machines == NULL) {
        return FLY_RESOURCE_EXHAUSTED;
    }
    inventory->machines = machines;
    if (rows->region_count > 0) {
        struct inventory_region *regions =
            realloc(inventory->regions, region_count * sizeof *regions);
        if (regions == NULL) {
            return FLY_RESOURCE_EXHAUSTED;
        }
        memcpy(regions + inventory->region_count, rows->regions,
               rows->region_count * sizeof *regions);
        inventory->regions = regions;
        inventory->region_count = region_count;
    }
    if (rows->count > 0) { /* else there may be no list */
        memcpy(machines + inventory->machine_count, rows->machines, rows->count * sizeof *machines);
    }
    inventory->machine_count = machine_count;
    return FLY_OK;
}

/* The names that are there already; line 0 says "from another file". */
static bool know_loaded(struct rows *rows)
{
    for (size_t i = 0; i < rows->inventory->machine_count; i++) {
        uint32_t line = 0;
        if (inventory_set_put(&rows->names, rows->inventory->machines[i].name, &line) ==
            INVENTORY_SET_NO_MEMORY) {
            return false;
        }
    }
    return true;
}

enum fly_status inventory_parse_machines(struct inventory *inventory, const char *name,
                                         struct fly_bytes text, struct fly_error *error)
{
    struct rows rows = {.inventory = inventory};
    struct csv_table *table = calloc(1, sizeof *table);
    enum fly_status status = FLY_RESOURCE_EXHAUSTED;

    if (table != NULL && know_loaded(&rows)) {
        table->file = name;
        table->known = columns;
        table->known_count = FLY_ARRAY_COUNT(columns);
        table->hints = hints;
        table->vital = inventory->for_cluster && !inventory->of_backup ? "teams" : NULL;
        table->warn_to = inventory;
        table->error = error;
        status = csv_parse_table(table, text, take_header, take_row, &rows);
        if (status == FLY_OK && rows.usable == 0) {
            status = fly_error_set(error, FLY_INVALID_ARGUMENT, "%s: has no machines", name);
        }
        if (status == FLY_OK && inventory->default_region[0] != '\0' && !rows.used_default_region) {
            inventory_warn(inventory, "%s: every row has its own region, so %s is not used", name,
                           inventory->default_region);
        }
        if (status == FLY_OK && adopt(inventory, &rows) != FLY_OK) {
            status = no_memory(table);
        }
    } else {
        (void)fly_error_set(error, status, "%s: out of memory", name);
    }
    if (status == FLY_OK) {
        (void)fly_copy_string(inventory->file, sizeof inventory->file, name);
    }
    inventory_set_fini(&rows.names);
    inventory_set_fini(&rows.addresses);
    free(rows.machines);
    free(rows.regions);
    free(table);
    return status;
}

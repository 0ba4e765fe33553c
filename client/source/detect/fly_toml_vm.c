/* fly_toml_vm - the CPU and memory settings of [[vm]]. */
#include <stdlib.h>
#include <string.h>

#include "client/source/detect/app_parts.h"
#include "proto/base/reservation.h"

enum { CORES_MAX = 1024, MB = 1000000, SHARED_CORE_MB = 250, PERFORMANCE_CORE_MB = 2000 };

struct size {
    uint32_t millicores; /* 0: not given, as for memory_bytes */
    bool shared;
    uint64_t memory_bytes;
};

/* "shared-cpu-2x" or "performance-2x". The two smallest presets fit the default memory limit. */
static struct size read_preset(const json_t *value)
{
    static const char shared[] = "shared-cpu-";
    static const char performance[] = "performance-";
    const char *name = json_is_string(value) ? json_string_value(value) : "";
    const bool shares = strncmp(name, shared, strlen(shared)) == 0;
    char *end = NULL;

    if (!shares && strncmp(name, performance, strlen(performance)) != 0) {
        return (struct size){0};
    }
    const unsigned long cores = strtoul(name + strlen(shares ? shared : performance), &end, 10);
    if (strcmp(end, "x") != 0 || cores > CORES_MAX) {
        return (struct size){0};
    }
    const uint64_t core_mb = !shares ? PERFORMANCE_CORE_MB : cores > 2 ? SHARED_CORE_MB : 0;
    return (struct size){(uint32_t)cores * MILLICORES, shares, cores * core_mb * MB};
}

static void take_cpus(const struct app_file *file, json_t *vm, struct size *size)
{
    const struct size preset = read_preset(json_object_get(vm, "size"));
    const char *kind = json_string_value(json_object_get(vm, "cpu_kind"));
    const bool has_kind =
        kind != NULL && (strcmp(kind, "shared") == 0 || strcmp(kind, "performance") == 0);
    const uint32_t millicores = app_take_millicores(vm, "cpus");

    size->shared = has_kind ? strcmp(kind, "shared") == 0 : preset.shared;
    size->millicores = millicores != 0          ? millicores
                       : preset.millicores != 0 ? preset.millicores
                       : has_kind               ? MILLICORES
                                                : 0;
    if (has_kind) {
        (void)json_object_del(vm, "cpu_kind");
    }
    if (preset.millicores == 0) {
        return;
    }
    if (preset.millicores != size->millicores || preset.shared != size->shared) {
        app_note(file, toml_line(&file->toml, vm, "size"),
                 "vm.size: cpus and cpu_kind override the preset's CPUs");
    }
    (void)json_object_del(vm, "size");
}

static void take_memory(const struct app_file *file, json_t *vm, struct size *size)
{
    const uint64_t memory_mb = app_take_memory(vm, "memory_mb");
    const uint64_t memory = app_take_memory(vm, "memory");

    /* fly.io writes 1024 beside "1gb" */
    if (memory != 0 && memory_mb != 0 && memory_mb != memory && memory_mb != memory / 1000 * 1024) {
        app_note(file, toml_line(&file->toml, vm, "memory_mb"),
                 "vm.memory_mb is ignored: memory overrides it");
    }
    size->memory_bytes = memory != 0      ? memory
                         : memory_mb != 0 ? memory_mb
                                          : read_preset(json_object_get(vm, "size")).memory_bytes;
}

/* The first table that names the process, or else the first that names none. */
static json_t *table_for(const struct app *app, json_t *tables, const char *process)
{
    json_t *general = NULL;
    json_t *table = NULL;

    for (size_t i = 0; (table = app_table_at(tables, i)) != NULL; i++) {
        if (json_array_size(json_object_get(table, "processes")) == 0) {
            general = general != NULL ? general : table;
        } else if (fly_toml_applies(app, table, process)) {
            return table;
        }
    }
    return general;
}

static void take_table(const struct app_file *file, json_t *tables, json_t *vm, const char *process)
{
    struct app *app = file->app;
    const bool is_main = table_for(app, tables, process) == vm;
    bool used = is_main;
    bool sets_cpus = is_main && app->cores == 0; /* else [processes.NAME] has set it */
    bool sets_memory = is_main && app->memory_bytes == 0;
    struct size size = {0};
    const char *name = NULL;
    json_t *other = NULL;

    json_object_foreach(fly_toml_others(app), name, other)
    {
        if (table_for(app, tables, name) == vm) {
            used = true;
            sets_cpus |= json_integer_value(json_object_get(other, "cores")) == 0;
            sets_memory |= json_integer_value(json_object_get(other, "memory_bytes")) == 0;
        }
    }
    if (!sets_cpus || !sets_memory) {
        app_ignore(file, vm, NULL,
                   used ? "[processes] overrides it" : "no process uses this [[vm]] table");
    }
    if (sets_memory) {
        take_memory(file, vm, &size);
    }
    if (sets_cpus) {
        take_cpus(file, vm, &size);
    }
    if (is_main && app->memory_bytes == 0) {
        app->memory_bytes = size.memory_bytes;
        app_set_place(file, vm, "size", "memory");
        app_set_place(file, vm, "memory_mb", "memory");
        app_set_place(file, vm, "memory", "memory");
    }
    if (is_main && app->cores == 0) {
        app->cores = (uint32_t)cores_rounded_up(size.millicores);
        app->millicores = size.shared ? 0 : size.millicores;
        app_set_place(file, vm, "cpu_kind", "cores");
        app_set_place(file, vm, "size", "cores");
        app_set_place(file, vm, "cpus", "cores");
    }
}

void fly_toml_take_vms(const struct app_file *file, const char *process)
{
    json_t *tables = app_tables(file, "vm", "compute");
    json_t *vm = NULL;

    for (size_t i = 0; (vm = app_table_at(tables, i)) != NULL; i++) {
        take_table(file, tables, vm, process);
    }
    for (size_t i = 0; (vm = app_table_at(tables, i)) != NULL; i++) { /* table_for needed these */
        fly_toml_take_group(file, vm, process, NULL);
    }
}

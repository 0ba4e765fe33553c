/*
 * flyrpc machines - the machines that the edge knows, page by page, with what is free on each.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/machine_list.h"
#include "client/cli/print.h"
#include "client/command/cluster/machines_install.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "client/machines/remote.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/machine.h"

command_main command_cordon, command_drain, command_machines_apply, command_machines_export,
    command_uncordon;

enum { KEY_REGION = 1, KEY_NAME, KEY_LIMIT, KEY_WHERE, HOST_TEXT_SIZE = 512 };

static const struct argp_option options[] = {
    {"region", KEY_REGION, "CODE", 0, "Filter by region", 0},
    {"name", KEY_NAME, "PREFIX", 0, "Filter by name prefix", 0},
    {"where", KEY_WHERE, "CONDITION", 0, MACHINE_WHERE_HELP, 0},
    {"limit", KEY_LIMIT, "N", 0, "Maximum number of machines to list", 0},
    {0},
};

struct input {
    char region[64];
    const char *prefix;
    char where[FLY_WHERE_SIZE];
    uint32_t limit; /* 0: all */
};

static void take(int key, const char *value, void *user)
{
    struct input *input = user;

    if (key == KEY_NAME) {
        input->prefix = value;
        return;
    }
    if (key == KEY_WHERE) {
        machine_take_where(value, input->where);
        return;
    }
    if (key == KEY_LIMIT) {
        char *end = NULL;
        unsigned long limit = strtoul(value, &end, 10);
        if (value[0] < '0' || value[0] > '9' || *end != '\0' || limit == 0 || limit > UINT32_MAX) {
            command_usage("--limit: invalid machine count '%.40s': must be at least 1", value);
        }
        input->limit = (uint32_t)limit;
        return;
    }
    command_region(value, input->region, sizeof input->region);
}

/* "free" in JSON says only that some memory is unreserved, so the table says "up". An edge of the
 * previous release only tells of cordons. */
static const char *state_of(const Fly__V1__Machine *m)
{
    const char *state =
        m->state[0] != '\0' ? m->state : machine_state(true, m->cordoned, m->memory_free_bytes);

    return strcmp(state, "free") == 0 ? "up" : state;
}

/* "AMD EPYC (amd64), load 0.42, 21.9 GB of 25.3 GB free, up 6 h, node 20.20.2": as much as fits. */
static void host_text(const Fly__V1__Host *host, char *out, size_t max)
{
    char memory_free[FLY_TIME_TEXT_SIZE];
    char memory_total[FLY_TIME_TEXT_SIZE];
    char up[COMMAND_AGE_TEXT];
    const bool named = host->model[0] != '\0';

    fly_size_format(host->memory_free_bytes, memory_free);
    fly_size_format(host->memory_bytes, memory_total);
    command_age_text(host->uptime_s <= UINT32_MAX ? host->uptime_s * 1000 : 0, up);
    size_t used = 0;

    fly_text_append(out, max, &used, "%s%s%s%s, load %.2f, %s of %s free, up %s", host->model,
                    named ? " (" : "", host->arch, named ? ")" : "", host->load, memory_free,
                    memory_total, up);
    for (size_t i = 0; i < host->n_runtimes; i++) {
        const Fly__V1__HostRuntime *runtime = host->runtimes[i];
        fly_text_append(out, max, &used, ", %s%s%s", runtime->name,
                        runtime->version[0] != '\0' ? " " : "", runtime->version);
    }
}

static bool has_hosts(const struct machine_list *shown)
{
    for (size_t i = 0; i < shown->count; i++) {
        if (shown->machines[i]->host != NULL) {
            return true;
        }
    }
    return false;
}

static bool has_details(const struct machine_list *shown)
{
    for (size_t i = 0; i < shown->count; i++) {
        const Fly__V1__Machine *m = shown->machines[i];
        if (m->labels[0] != '\0' || (m->address[0] != '\0' && m->host == NULL)) {
            return true;
        }
    }
    return false;
}

enum column {
    COLUMN_ADDRESS = 6, /* the columns before it are always there */
    COLUMN_LABELS,
    COLUMN_HOST,
    COLUMN_CORDON,
    COLUMNS
};

static void add_row(struct table *table, const Fly__V1__Machine *m,
                    const bool omitted[static COLUMNS])
{
    const struct machine_room room = machine_room_text(m);
    char host[HOST_TEXT_SIZE] = "-";
    char cordon[MACHINE_CORDON_TEXT_SIZE];
    const char *cells[COLUMNS] = {m->name,     m->region,  m->slice,  room.cores, room.memory,
                                  state_of(m), m->address, m->labels, host,       cordon};

    if (m->host != NULL) {
        host_text(m->host, host, sizeof host);
    }
    (void)machine_cordon_text(m, cordon);
    for (size_t i = 0, count = 0; i < COLUMNS; i++) {
        cells[count] = cells[i];
        count += !omitted[i];
    }
    FLY_CHECK(table_add(table, cells));
}

static void put_table(const struct machine_list *shown)
{
    const bool details = machine_shows_details(shown->where) && has_details(shown);
    const bool omitted[COLUMNS] = {[COLUMN_ADDRESS] = !details,
                                   [COLUMN_LABELS] = !details,
                                   [COLUMN_HOST] = !has_hosts(shown),
                                   [COLUMN_CORDON] = !machine_list_shows_cordons(shown)};
    struct table_column columns[COLUMNS] = {{"NAME", false},
                                            {"REGION", false},
                                            {"SLICE", false},
                                            {"CORES FREE/TOTAL", true},
                                            {"MEMORY FREE/TOTAL", true},
                                            {"STATE", false},
                                            {"ADDRESS", false},
                                            {"LABELS", false},
                                            {"HOST", false},
                                            {"CORDON", false}};
    size_t count = 0;

    for (size_t i = 0; i < COLUMNS; i++) {
        columns[count] = columns[i];
        count += !omitted[i];
    }
    struct table *table = table_create(columns, count);
    TABLE_RANK(table, "CORDON", "MEMORY FREE/TOTAL", "CORES FREE/TOTAL", "REGION", "LABELS",
               "ADDRESS", "SLICE");
    table_set_content(table, "LABELS", TABLE_SENTENCES);
    table_set_content(table, "HOST", TABLE_EXPLANATIONS);
    table_set_content(table, "CORDON", TABLE_SENTENCES);
    machine_list_sort(shown->machines, shown->count);
    for (size_t i = 0; i < shown->count; i++) {
        add_row(table, shown->machines[i], omitted);
    }
    table_finish(table, stdout);
}

static void put_json(const struct machine_list *shown)
{
    for (size_t i = 0; i < shown->count; i++) {
        command_put_json_element(shape_machine(shown->machines[i]), i);
    }
    command_end_json_elements(shown->count);
}

static int list(int argc, char **argv)
{
    struct input input = {.prefix = ""};
    const struct command_spec spec = {
        .name = "flyrpc machines list",
        .doc = "Lists the machines and their free capacity, as known to the edge.\v"
               "A cordoned machine accepts no new VMs, and CORDON says who closed it and why. HOST "
               "describes a machine that runs a node; "
               "its free memory also reflects programs outside Flylight.",
        .options = options,
        .take = take,
        .user = &input,
    };
    struct machine_list shown = {0};
    struct command command;

    command_begin(&command, &spec, argc, argv);
    memcpy(shown.where, input.where, sizeof shown.where);
    int code = machine_list_fetch(&command, input.region, input.prefix, input.limit, &shown);
    if (code == EXIT_DONE && command.json) {
        put_json(&shown);
    } else if (code == EXIT_DONE) {
        put_table(&shown);
    }
    if (code == EXIT_DONE) {
        code = machine_list_end(&command, &shown);
    }
    machine_list_fini(&shown);
    return command_end(&command, code);
}

COMMAND_MAIN(command_machines)
{
    static const struct command_entry commands[] = {
        {"list", list, "List machines with their free capacity", "--region SIN"},
        {"add", command_machines_add, "Install Flylight on a machine over ssh", NULL},
        {"upgrade", command_machines_upgrade, "Upgrade Flylight on all machines", NULL},
        {"apply", command_machines_apply, "Store the cluster's machines file", "machines.csv"},
        {"export", command_machines_export, "Print the cluster's machines file", ">machines.csv"},
        {"cordon", command_cordon, "Stop placing new VMs on a node or machine", "beta"},
        {"uncordon", command_uncordon, "Allow new VMs on a node or machine again", "beta"},
        {"drain", command_drain, "Cordon a node or machine and move its VMs elsewhere", "beta"},
        {"remove", command_machines_remove, "Remove a machine from the cluster", NULL},
        {"remote", machines_remote_main, NULL, NULL},
    };

    return command_dispatch("flyrpc machines", "Manages the machines of the cluster.", commands,
                            FLY_ARRAY_COUNT(commands), argc, argv);
}

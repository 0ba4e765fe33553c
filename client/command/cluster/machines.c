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
#include "client/lib/holders.h"
#include "client/lib/output/holding.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "client/machines/remote.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/devices.h"
#include "proto/model/machine.h"

command_main command_cordon, command_drain, command_machines_apply, command_machines_export,
    command_uncordon;

enum {
    KEY_REGION = 1,
    KEY_NAME,
    KEY_LIMIT,
    KEY_WHERE,
    HOST_TEXT_SIZE = 512,
    OWNERS_TEXT_SIZE = 256
};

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
    const char *state = m->state[0] != '\0'
                            ? m->state
                            : machine_state(true, m->cordoned, CARE_NONE, m->memory_free_bytes);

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
    COLUMN_OWNER,
    COLUMN_ENDS,
    COLUMN_DEVICES,
    COLUMNS
};

static bool is_in_use(const Fly__V1__Machine *m)
{
    return m->memory_free_bytes < m->memory_bytes;
}

static struct machine_holders holders_on(const struct holders *holders, const Fly__V1__Machine *m)
{
    return is_in_use(m) ? holders_of(holders, m->slice, m->name) : (struct machine_holders){0};
}

/* "ana,ben" */
static void owners_text(struct machine_holders holders, char out[static OWNERS_TEXT_SIZE])
{
    size_t used = 0;

    fly_text_append(out, OWNERS_TEXT_SIZE, &used, "%s", holders.are_unknown ? "unknown" : "");
    for (size_t i = 0; i < holders.count; i++) {
        size_t first = 0;
        while (strcmp(holders.vms[first]->subject, holders.vms[i]->subject) != 0) {
            first++;
        }
        if (first == i) {
            fly_text_append(out, OWNERS_TEXT_SIZE, &used, "%s%s", i > 0 ? "," : "",
                            holders.vms[i]->subject);
        }
    }
}

/* The end of the reservation that lasts longest. */
static void end_text(struct machine_holders holders, char out[static FLY_TIME_TEXT_SIZE])
{
    int64_t latest_ms = 0;

    out[0] = '\0';
    for (size_t i = 0; i < holders.count; i++) {
        const int64_t end_ms = holding_end_ms(holders.vms[i]);
        if ((end_ms != 0 ? end_ms : INT64_MAX) > latest_ms) {
            latest_ms = end_ms != 0 ? end_ms : INT64_MAX;
            (void)holding_end(holders.vms[i], out);
        }
    }
}

static void add_row(struct table *table, const Fly__V1__Machine *m, struct machine_holders holders,
                    const bool omitted[static COLUMNS])
{
    const struct machine_room room = machine_room_text(m);
    char host[HOST_TEXT_SIZE] = "-";
    char cordon[MACHINE_CORDON_TEXT_SIZE];
    char owners[OWNERS_TEXT_SIZE];
    char end[FLY_TIME_TEXT_SIZE];
    char devices[DEVICE_SHARES_SIZE];
    const char *cells[COLUMNS] = {m->name,     m->region,  m->slice,  room.cores, room.memory,
                                  state_of(m), m->address, m->labels, host,       cordon,
                                  owners,      end,        devices};

    if (m->host != NULL) {
        host_text(m->host, host, sizeof host);
    }
    (void)machine_cordon_text(m, cordon);
    owners_text(holders, owners);
    end_text(holders, end);
    (void)devices_format_shares(m->devices, m->devices_free, devices);
    for (size_t i = 0, count = 0; i < COLUMNS; i++) {
        cells[count] = cells[i];
        count += !omitted[i];
    }
    FLY_CHECK(table_add(table, cells));
}

static bool has_holders(const struct machine_list *shown, const struct holders *holders)
{
    for (size_t i = 0; i < shown->count; i++) {
        if (holders_on(holders, shown->machines[i]).count > 0) {
            return true;
        }
    }
    return false;
}

static bool has_devices(const struct machine_list *shown)
{
    for (size_t i = 0; i < shown->count; i++) {
        if (shown->machines[i]->devices[0] != '\0') {
            return true;
        }
    }
    return false;
}

static void put_table(const struct machine_list *shown, const struct holders *holders)
{
    const bool is_reserved = has_holders(shown, holders);
    const bool details = machine_shows_details(shown->where) && has_details(shown);
    const bool omitted[COLUMNS] = {
        [COLUMN_ADDRESS] = !details,           [COLUMN_LABELS] = !details,
        [COLUMN_HOST] = !has_hosts(shown),     [COLUMN_CORDON] = !machine_list_shows_cordons(shown),
        [COLUMN_OWNER] = !is_reserved,         [COLUMN_ENDS] = !is_reserved,
        [COLUMN_DEVICES] = !has_devices(shown)};
    struct table_column columns[COLUMNS] = {{"NAME", false},
                                            {"REGION", false},
                                            {"SLICE", false},
                                            {"CORES FREE/TOTAL", true},
                                            {"MEMORY FREE/TOTAL", true},
                                            {"STATE", false},
                                            {"ADDRESS", false},
                                            {"LABELS", false},
                                            {"HOST", false},
                                            {"CORDON", false},
                                            {"OWNER", false},
                                            {"ENDS", false},
                                            {"DEVICES FREE/TOTAL", false}};
    size_t count = 0;

    for (size_t i = 0; i < COLUMNS; i++) {
        columns[count] = columns[i];
        count += !omitted[i];
    }
    struct table *table = table_create(columns, count);
    TABLE_RANK(table, "OWNER", "ENDS", "CORDON", "DEVICES FREE/TOTAL", "MEMORY FREE/TOTAL",
               "CORES FREE/TOTAL", "REGION", "LABELS", "ADDRESS", "SLICE");
    table_set_content(table, "LABELS", TABLE_SENTENCES);
    table_set_content(table, "HOST", TABLE_EXPLANATIONS);
    table_set_content(table, "CORDON", TABLE_SENTENCES);
    table_set_content(table, "OWNER", TABLE_SENTENCES);
    table_set_content(table, "ENDS", TABLE_TIMES);
    if (is_reserved) {
        table_rank_strictly(table);
    }
    machine_list_sort(shown->machines, shown->count);
    for (size_t i = 0; i < shown->count; i++) {
        add_row(table, shown->machines[i], holders_on(holders, shown->machines[i]), omitted);
    }
    table_finish(table, stdout);
}

static void put_json(const struct machine_list *shown, const struct holders *holders)
{
    for (size_t i = 0; i < shown->count; i++) {
        json_t *object = shape_machine(shown->machines[i]);
        holders_add_json(object, holders_on(holders, shown->machines[i]));
        command_put_json_element(object, i);
    }
    command_end_json_elements(shown->count);
}

/* The state of an unreachable machine already says that its reservations are unknown. */
static void fetch_holders(struct command *command, const char *region,
                          const struct machine_list *shown, struct holders *holders)
{
    bool any_in_use = false;

    for (size_t i = 0; i < shown->count; i++) {
        any_in_use = any_in_use || is_in_use(shown->machines[i]);
    }
    if (any_in_use) {
        holders_fetch(holders, &command->session, region,
                      shown->count == 1 ? shown->machines[0]->name : "", HOLDERS_PAGE_MS);
    }
    for (size_t i = 0; i < shown->count; i++) {
        const Fly__V1__Machine *m = shown->machines[i];
        if (holders_on(holders, m).are_unknown && strcmp(m->state, "unreachable") != 0) {
            command_say(command,
                        "warning: cannot list the reservations of some machines, such as %s",
                        m->name);
            break;
        }
    }
}

static int list(int argc, char **argv)
{
    struct input input = {.prefix = ""};
    const struct command_spec spec = {
        .name = "flyrpc machines list",
        .doc = "Lists the machines and their free capacity, as known to the edge.\v"
               "OWNER and ENDS say who has reserved a machine, and until when. "
               "A cordoned machine accepts no new VMs, and CORDON says who closed it and why. HOST "
               "describes a machine that runs a node; "
               "its free memory also reflects programs outside Flylight.",
        .options = options,
        .take = take,
        .user = &input,
    };
    struct machine_list shown = {0};
    struct holders holders = {0};
    struct command command;

    command_begin(&command, &spec, argc, argv);
    memcpy(shown.where, input.where, sizeof shown.where);
    int code = machine_list_fetch(&command, input.region, input.prefix, input.limit, &shown);
    if (code == EXIT_DONE) {
        fetch_holders(&command, input.region, &shown, &holders);
        (command.json ? put_json : put_table)(&shown, &holders);
        code = machine_list_end(&command, &shown);
    }
    holders_fini(&holders);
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

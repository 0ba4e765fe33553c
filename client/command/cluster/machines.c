/*
 * flyrpc machines - the machines that the edge knows, page by page, with what is free on each.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/machine_list.h"
#include "client/cli/machine_table.h"
#include "client/cli/print.h"
#include "client/command/cluster/machines_install.h"
#include "client/command/lab/tend.h"
#include "client/lib/holders.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "client/machines/remote.h"
#include "proto/base/check.h"

command_main command_cordon, command_drain, command_machines_apply, command_machines_export,
    command_machines_maintain, command_machines_ready, command_uncordon;

enum { KEY_REGION = 1, KEY_NAME, KEY_LIMIT, KEY_WHERE };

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

static void put_json(const struct machine_list *shown, const struct holders *holders)
{
    for (size_t i = 0; i < shown->count; i++) {
        struct json_out out = {.makes_tree = true};
        json_out_object(&out, NULL);
        json_out_members(&out, shape_machine(shown->machines[i]));
        holders_put_json(&out, holders_on_machine(holders, shown->machines[i]));
        json_out_close(&out);
        command_put_json_element(json_out_take_tree(&out), i);
    }
    command_end_json_elements(shown->count);
}

/* The state of an unreachable machine already says that its reservations are unknown. */
static void fetch_holders(struct command *command, const char *region,
                          const struct machine_list *shown, struct holders *holders)
{
    const char **names = (const char **)calloc(shown->count + 1, sizeof *names);
    size_t count = 0;

    FLY_CHECK(names != NULL);
    for (size_t i = 0; i < shown->count; i++) {
        if (machine_is_in_use(shown->machines[i])) {
            names[count++] = shown->machines[i]->name;
        }
    }
    holders_fetch(holders, &command->session, region, names, count);
    free((void *)names);
    for (size_t i = 0; i < shown->count; i++) {
        const Fly__V1__Machine *m = shown->machines[i];
        if (holders_on_machine(holders, m).are_unknown && strcmp(m->state, "unreachable") != 0) {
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
               "A cordoned machine accepts no new VMs, and CORDON says who closed it and why. CARE "
               "says since when and why a machine is cleaning or down. HOST "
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
        if (command.json) {
            put_json(&shown, &holders);
        } else {
            table_finish(machine_table(&shown, &holders), stdout);
        }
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
        {"ready", command_machines_ready, "Declare a machine clean and working", "pi-01"},
        {"drain", command_drain, "Cordon a node or machine and move its VMs elsewhere", "beta"},
        {"maintain", command_machines_maintain, "Book listed machines for a maintenance",
         "pi-01 --at 9:00 --until 12:00 --reason repair"},
        {"tend", command_machines_tend, "Check listed machines, and clean them after each use",
         "--check tcp:22 --clean ./wipe.sh"},
        {"remove", command_machines_remove, "Remove a machine from the cluster", NULL},
        {"remote", machines_remote_main, NULL, NULL},
    };

    return command_dispatch("flyrpc machines", "Manages the machines of the cluster.", commands,
                            FLY_ARRAY_COUNT(commands), argc, argv);
}

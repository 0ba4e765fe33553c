#include "client/command/cluster/machines_install.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/print.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "client/machines/add.h"
#include "client/machines/upgrade.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/json_member.h"
#include "proto/base/time.h"

enum {
    KEY_RELEASE = 1,
    KEY_PLAN,
    KEY_NAME,
    KEY_REGION,
    KEY_ADVERTISE,
    KEY_NEW,
    KEY_WITHOUT_KEYS,
    KEY_SKIP,
    KEY_USER,
    KEY_WAIT,
    KEY_IDENTITY = 'i',
    WAIT_DEFAULT_MS = 300000,
};

#define RELEASE_OPTION                                                                             \
    {                                                                                              \
        "release", KEY_RELEASE, "DIR", 0, "Release to install (default: the directory of flyrpc)", \
            0                                                                                      \
    }
#define IDENTITY_OPTION                                                                            \
    {                                                                                              \
        "identity", KEY_IDENTITY, "FILE", 0, "Private key for ssh", 0                              \
    }

struct input {
    const char *release;
    struct addition add;
    struct upgrade upgrade;
};

static void take_checks(struct input *input, const char *list)
{
    char name[32];

    for (const char *at = list;; at++) {
        const size_t size = strcspn(at, ",");
        (void)snprintf(name, sizeof name, "%.*s", (int)size, at);
        if (!preflight_lists(PREFLIGHT_CHECKS, name)) {
            command_usage("--skip-check: unknown check '%s': must be of " PREFLIGHT_CHECKS, name);
        }
        at += size;
        if (*at == '\0') {
            break;
        }
    }
    input->add.target.findings.skipped = list;
}

static void take(int key, const char *value, void *user)
{
    struct input *input = user;

    if (key == KEY_RELEASE) {
        input->release = value;
    } else if (key == KEY_IDENTITY) {
        input->add.target.ssh.identity = input->upgrade.identity = value;
    } else if (key == KEY_PLAN) {
        input->add.plan = input->upgrade.plan = true;
    } else if (key == KEY_NAME && !fly_name_ok(value)) {
        command_usage(
            "--name: invalid name '%.80s': must be 1 to 63 characters from a-z, 0-9 and -", value);
    } else if (key == KEY_NAME) {
        input->add.given_name = value;
    } else if (key == KEY_REGION) {
        command_region(value, input->add.region, sizeof input->add.region);
    } else if (key == KEY_ADVERTISE) {
        input->add.advertise = strcmp(value, "auto") != 0 ? value : NULL;
    } else if (key == KEY_NEW) {
        input->add.new_cluster = true;
    } else if (key == KEY_WITHOUT_KEYS) {
        input->add.without_keys = true;
    } else if (key == KEY_SKIP) {
        take_checks(input, value);
    } else if (key == KEY_USER && (!ssh_destination_ok(value) || strchr(value, ':') != NULL)) {
        command_usage("--user: invalid user name '%.80s'", value);
    } else if (key == KEY_USER) {
        input->upgrade.user = value;
    } else if (!fly_duration_parse(value, &input->upgrade.wait_ms)) {
        command_usage("--wait: invalid duration '%.40s': use one such as 10m", value);
    }
}

void machines_check_destinations(const struct command *command, int first)
{
    for (int i = first; i < command->word_count; i++) {
        if (!ssh_destination_ok(command->words[i])) {
            command_usage("invalid destination '%.80s': must be USER@HOST, USER@HOST:PORT, or a "
                          "host of your ssh configuration",
                          command->words[i]);
        }
    }
}

int machines_fail(struct command *command, const struct fly_error *error, const char *hint,
                  const char *name, json_t *details)
{
    struct failure failure = {.status = error->status, .connected = true};
    const bool json = command->json;

    (void)fly_copy_string(failure.message, sizeof failure.message, error->text);
    (void)fly_copy_string(failure.hint, sizeof failure.hint, hint);
    command->json = false;
    const int code =
        command_fail_as(command, &failure,
                        session_interrupted()              ? EXIT_INTERRUPTED
                        : error->status == FLY_UNAVAILABLE ? EXIT_TRY_AGAIN
                                                           : exit_code(error->status, 0));
    if (json) {
        json_t *object = shape_error(&failure);
        (void)json_object_set(object, name, details);
        command_put_json(object);
    }
    json_decref(details);
    return code;
}

/* --- add --- */

static json_t *findings_of(const struct addition *add)
{
    return add->target.findings.list != NULL ? json_incref(add->target.findings.list)
                                             : json_array();
}

static void put_addition(const struct command *command, const struct addition *add)
{
    static const char *const done[] = {"founded", "joined", "unchanged"};
    static const char *const planned[] = {"would found", "would join", "unchanged"};
    const Fly__V1__Member *node = add->plan ? NULL : roster_find(add->roster.all, add->name);
    const char *version = node != NULL ? node->version_text : FLY_VERSION;
    const char *action = (add->plan ? planned : done)[add->kind];

    if (command->json) {
        command_put_json(json_pack("{s:s,s:o,s:o,s:o,s:o,s:o,s:o}", "action", action, "node",
                                   shape_text(add->name), "address", shape_text(add->address),
                                   "version", shape_text(version), "dashboard",
                                   shape_text(node != NULL ? node->http : ""), "context",
                                   shape_text(add->context), "checks", findings_of(add)));
        return;
    }
    command_put_line("node", add->name);
    command_put_line("cluster", action);
    command_put_line("address", add->address);
    command_put_line("version", version);
    if (node != NULL && node->http[0] != '\0') {
        command_put_line("dashboard", node->http);
    }
    if (add->context[0] != '\0') {
        command_put_line("signed in", "admin");
        command_put_line("context", add->context);
        command_put_line("next", "flyrpc deploy DIR, or flyrpc machines add USER@HOST");
    }
}

static void warn_of_overrides(const struct command *command, const struct addition *add)
{
    command_warn_of_overrides(command, add->context);
    if (add->kind == ADDITION_EXISTS && fact_flag(add->target.facts, "package_configured") &&
        strverscmp(fly_json_text(add->target.facts, "package"), add->target.release->version) < 0) {
        command_say(command, "%s has an older release: run 'flyrpc machines upgrade'", add->name);
    }
}

int command_machines_add(int argc, char **argv)
{
    static const struct argp_option options[] = {
        RELEASE_OPTION,
        IDENTITY_OPTION,
        {"plan", KEY_PLAN, NULL, 0, "Only check the machine, and show what would happen", 0},
        {"name", KEY_NAME, "NAME", 0, "Name of the node (default: its host name)", 0},
        {"region", KEY_REGION, "CODE", 0, "Region (default: that of the cluster's edge, or LAN)",
         0},
        {"advertise", KEY_ADVERTISE, "ADDR", 0,
         "Address at which others reach the machine (default: one that works)", 0},
        {"new", KEY_NEW, NULL, 0, "Found another cluster, although you are signed in to one", 0},
        {"without-keys", KEY_WITHOUT_KEYS, NULL, 0,
         "Keep the cluster's signing keys off the machine", 0},
        {"skip-check", KEY_SKIP, "LIST", 0,
         "Go on despite problems of these checks: systemd, kernel, cgroups, memory, disk, clock, "
         "ports, network, apt",
         0},
        {0},
    };
    static struct input input;
    static struct release release;
    const struct command_spec spec = {
        .name = "flyrpc machines add",
        .args_doc = "USER@HOST",
        .doc = "Checks a machine, installs Flylight on it over ssh, and makes it a host.\v"
               "The first machine founds a cluster, and signs you in as its admin. Later machines "
               "join the cluster that you are signed in to. USER must be root or have sudo. You "
               "can repeat the command after an interruption.\n\n"
               "A machine that people only reserve, such as a board, needs no node. List it in a "
               "sheet for 'flyrpc machines apply' instead.",
        .example = "ada@10.0.0.1",
        .usual = " release identity plan name advertise new ",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = take,
        .user = &input,
    };
    struct addition *add = &input.add;
    struct fly_error error = {.text = ""};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    machines_check_destinations(&command, 0);
    add->target.command = &command;
    add->target.release = &release;
    (void)fly_copy_string(add->target.ssh.destination, SSH_DESTINATION_SIZE, command.words[0]);
    if (release_open(input.release, &release, &error) != FLY_OK ||
        addition_run(add, &error) != FLY_OK) {
        code = machines_fail(
            &command, &error,
            add->has_changed ? "fix the cause and repeat the command, which continues"
            : add->target.findings.problems > 0 ? "to go on despite a check, add --skip-check NAME"
            : strchr(command.words[0], '@') == NULL
                ? "this installs a node; to share a board, list it in a sheet for 'flyrpc machines "
                  "apply FILE'"
                : "",
            "checks", findings_of(add));
    } else {
        put_addition(&command, add);
        warn_of_overrides(&command, add);
    }
    target_close(&add->target, code != EXIT_DONE && add->has_changed);
    roster_fini(&add->roster);
    return command_end(&command, code);
}

/* --- upgrade --- */

static const char *const upgrade_states[] = {"pending", "current", "upgraded", "failed"};

static json_t *nodes_of(const struct upgrade *upgrade)
{
    json_t *nodes = json_array();

    for (size_t i = 0; i < upgrade->count && upgrade->is_planned; i++) {
        const struct upgrade_node *node = &upgrade->nodes[i];
        (void)json_array_append_new(
            nodes, json_pack("{s:o,s:o,s:o,s:s}", "node", shape_text(node->name), "destination",
                             shape_text(node->target.ssh.destination), "from",
                             shape_text(node->from), "state", upgrade_states[node->state]));
    }
    return nodes;
}

static void put_nodes(const struct upgrade *upgrade)
{
    static const struct table_column columns[] = {
        {"NODE", false}, {"DESTINATION", false}, {"FROM", false}, {"STATE", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));

    TABLE_RANK(table, "FROM", "DESTINATION");
    for (size_t i = 0; i < upgrade->count; i++) {
        const struct upgrade_node *node = &upgrade->nodes[i];
        FLY_CHECK(table_add(table, (const char *const[]){node->name, node->target.ssh.destination,
                                                         node->from, upgrade_states[node->state]}));
    }
    table_finish(table, stdout);
}

static void name_old_programs(const struct command *command, const json_t *programs)
{
    for (size_t i = 0; i < json_array_size(programs); i++) {
        const json_t *program = json_array_get(programs, i);
        command_say(command, "%s: run '%s'", fly_json_text(program, "summary"),
                    fly_json_text(program, "command"));
    }
}

static const char *upgrade_hint(const struct upgrade *upgrade)
{
    if (upgrade->is_planned) {
        return "fix the cause and repeat the command, which continues";
    }
    return upgrade->hint != NULL ? upgrade->hint : "";
}

int command_machines_upgrade(int argc, char **argv)
{
    static const struct argp_option options[] = {
        RELEASE_OPTION,
        IDENTITY_OPTION,
        {"plan", KEY_PLAN, NULL, 0, "Only check the machines, and show their order", 0},
        {"user", KEY_USER, "USER", 0, "User for ssh on the machines that you do not list", 0},
        {"wait", KEY_WAIT, "TIME", 0,
         "Time for the cluster and its apps to recover after each node (default 5m)", 0},
        {0},
    };
    static struct input input = {.upgrade.wait_ms = WAIT_DEFAULT_MS};
    static struct release release;
    const struct command_spec spec = {
        .name = "flyrpc machines upgrade",
        .args_doc = "[USER@HOST...]",
        .doc =
            "Upgrades all nodes over ssh, one at a time, while apps keep running.\v"
            "The command stops at the first problem, and you can repeat it. It reaches each "
            "node as this computer last did, or else at the node's address. List a machine to "
            "reach it another way. The nodes must run this release or the previous one. At the "
            "end, the command names the programs that must restart because their keepers are too "
            "old. Needs the scope admin.",
        .example = "",
        .words_max = COMMAND_WORDS_MAX,
        .options = options,
        .take = take,
        .user = &input,
    };
    struct upgrade *upgrade = &input.upgrade;
    struct fly_error error = {.text = ""};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    machines_check_destinations(&command, 0);
    upgrade->command = &command;
    upgrade->release = &release;
    const bool done = release_open(input.release, &release, &error) == FLY_OK &&
                      upgrade_run(upgrade, &error) == FLY_OK;
    if (upgrade->is_planned && !command.json) {
        put_nodes(upgrade);
    }
    if (!done) {
        code = machines_fail(&command, &error, upgrade_hint(upgrade), "nodes", nodes_of(upgrade));
    } else if (command.json) {
        command_put_json(json_pack("{s:o,s:o,s:O?}", "version", shape_text(release.version),
                                   "nodes", nodes_of(upgrade), "restart", upgrade->old_programs));
    } else {
        command_say(&command,
                    upgrade->plan ? "nothing was changed; the release is %s"
                                  : "all nodes have %s; check with 'flyrpc doctor'",
                    release.version);
        name_old_programs(&command, upgrade->old_programs);
    }
    upgrade_fini(upgrade);
    return command_end(&command, code);
}

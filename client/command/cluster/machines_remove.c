/* flyrpc machines remove - the options, the question and the output. removal.c has the steps. */
#include <stdio.h>
#include <string.h>

#include "client/cli/confirm.h"
#include "client/cli/print.h"
#include "client/command/cluster/machines_install.h"
#include "client/command/cluster/removal.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "proto/base/check.h"

enum { KEY_ACCEPT = 1, KEY_YES, KEY_PLAN, KEY_IDENTITY = 'i' };

#define SAVE_USAGE "flyrpc usage --since 90d --csv"

struct input {
    struct removal removal;
    bool yes;
};

static void take_losses(struct removal *removal, const char *list)
{
    char name[LOSS_NAME_SIZE];

    for (const char *at = list;; at++) {
        const size_t size = strcspn(at, ",");
        (void)snprintf(name, sizeof name, "%.*s", (int)size, at);
        if (!loss_name_ok(name) || json_object_set_new(removal->accepted, name, json_true()) != 0) {
            command_usage("--accept-loss: invalid name '%.80s': use the names that the command "
                          "prints without this option",
                          name);
        }
        at += size;
        if (*at == '\0') {
            break;
        }
    }
}

static void take(int key, const char *value, void *user)
{
    struct input *input = user;

    if (key == KEY_ACCEPT) {
        take_losses(&input->removal, value);
    } else if (key == KEY_IDENTITY) {
        input->removal.target.ssh.identity = value;
    } else if (key == KEY_PLAN) {
        input->removal.only_plans = true;
    } else {
        input->yes = true;
    }
}

static json_t *shape_losses(const struct removal *removal)
{
    json_t *array = json_array();

    for (size_t i = 0; i < removal->losses.count; i++) {
        const struct loss *loss = &removal->losses.items[i];
        (void)json_array_append_new(
            array, json_pack("{s:o,s:o,s:b}", "name", shape_text(loss->name), "text",
                             shape_text(loss->text), "accepted", removal_accepts(removal, loss)));
    }
    return array;
}

/* This needs no --accept-loss: any peer may be the successor, and scripts remove peers without it.
 */
static void warn_of_successor(const struct removal *removal)
{
    const Fly__V1__SliceInfo *slice = removal_slice(&removal->survey.cluster, removal->node.slice);

    if (slice != NULL && slice->records_keys && !slice->first &&
        removal_slice_fate(&removal->survey.cluster, &removal->node) == SLICE_FORGOTTEN) {
        command_say(removal->command,
                    "%s records invites and text keys: without it, all earlier invites end, and a "
                    "launch that repeats its --key may start a second VM",
                    removal->node.name);
    }
}

static void say_fate(const struct removal *removal)
{
    const struct removal_cluster *cluster = &removal->survey.cluster;
    char why[REMOVAL_WHY_SIZE];
    size_t ending = 0;

    if (removal_slice_fate(cluster, &removal->node) == SLICE_RETIRED) {
        command_say(removal->command,
                    "the allocations on the file's machines keep their ids: another peer serves "
                    "the retired slice %s until they have ended",
                    removal->node.slice);
    } else if (removal_explain_fate(cluster, &removal->node, why)) {
        command_say(removal->command, "the allocations of %s cannot keep their ids, because %s",
                    removal->node.name, why);
    }
    for (size_t i = 0; i < cluster->slices->n_slices; i++) {
        ending += removal_ends_slice(cluster, &removal->node, cluster->slices->slices[i]);
    }
    if (ending > 0) {
        command_say(removal->command,
                    "too few peers remain for %zu retired slice%s, whose allocations must move "
                    "and get new ids",
                    ending, ending == 1 ? "" : "s");
    }
}

/* These need no --accept-loss. */
static void say_effects(const struct removal *removal)
{
    const struct removal_data *data = &removal->survey.data;
    const struct removal_node *node = &removal->node;
    const bool retires = removal_slice_fate(&removal->survey.cluster, node) == SLICE_RETIRED;
    char text[HOLDING_TEXT_SIZE];

    for (size_t i = 0; i < data->of_node.count; i++) {
        const struct holding *h = &data->of_node.items[i];
        if (h->kind == HOLDING_DETACHED_WAITER && removal_moves_waiters(data, node)) {
            command_say(removal->command, "%s, moves to another edge, and keeps its place",
                        holding_describe(h, text));
        } else if (h->kind == HOLDING_CLEANING && !retires) {
            command_say(removal->command, "%s becomes a cordon: clean the machine by hand",
                        holding_describe(h, text));
        }
    }
    if ((data->of_node.incomplete & HOLDINGS_OF(HOLDING_DETACHED_WAITER)) != 0 &&
        node->state == REMOVAL_DOWN) {
        command_say(removal->command,
                    "%s is down, so this plan has only the detached waiters that other edges "
                    "have heard of",
                    node->name);
    }
    if (node->slice[0] != '\0' && node->state != REMOVAL_STOPPED &&
        node->state != REMOVAL_REVOKED) {
        command_say(removal->command,
                    "the history of the slice %s goes with %s, and usage then lacks its "
                    "reservations: '" SAVE_USAGE "' saves the sums while the slice answers",
                    node->slice, node->name);
    }
}

static void say_losses(const struct removal *removal)
{
    if (removal->losses.count > 0) {
        command_say(removal->command, "without %s, the cluster loses:", removal->node.name);
    }
    for (size_t i = 0; i < removal->losses.count; i++) {
        const struct loss *loss = &removal->losses.items[i];
        command_say(removal->command, "  %s%s: %s", loss->name,
                    removal_accepts(removal, loss) ? " (accepted)" : "", loss->text);
    }
}

/* The list has no limit, so it cannot be a failure's hint. */
static void say_option(const struct removal *removal)
{
    char name[LOSS_NAME_SIZE];
    const char *separator = " ";

    (void)fprintf(stderr, "%s: to remove it anyway, add --accept-loss", removal->command->name);
    for (size_t i = 0; i < removal->losses.count; i++) {
        if (!removal_accepts(removal, &removal->losses.items[i])) {
            text_clean(removal->losses.items[i].name, name, sizeof name);
            (void)fprintf(stderr, "%s%s", separator, name);
            separator = ",";
        }
    }
    (void)fputc('\n', stderr);
}

static int report_failure(const struct removal *removal, const struct fly_error *error)
{
    static const char repeat[] = "fix the cause and repeat the command, which continues";
    struct command *command = removal->command;
    int code = removal->code;

    if (removal->has_unaccepted) {
        say_fate(removal);
        say_effects(removal);
        say_losses(removal);
        code = machines_fail(command, error, "", "losses", shape_losses(removal));
        say_option(removal);
    } else if (code == EXIT_DONE) {
        code = machines_fail(command, error, removal->has_changed ? repeat : "", "losses",
                             json_array());
    } else {
        command_say(command, "%s", repeat);
    }
    if (removal->is_cordoned) {
        command_say(command,
                    "%s is still a member, but cordoned: 'flyrpc machines uncordon %s' undoes that",
                    removal->node.name, removal->node.name);
    }
    return code;
}

static void report(const struct removal *removal, bool removed)
{
    struct command *command = removal->command;
    const char *name = removal->node.name;

    if (removed) {
        command_did(command, "%s was removed", name);
    }
    if (removed && removal->target.ssh.destination[0] == '\0' && !removal->node.is_slice) {
        command_say(command,
                    "before you reuse the machine, run 'sudo apt purge flylight' there, which "
                    "deletes its keys and data");
    }
    if (removed && removal->survey.cluster.store->n_slices > 1 &&
        removal->survey.cluster.store->n_slices < 3) {
        command_say(command, "two machines are left, and the cluster needs three to survive the "
                             "loss of any one");
    }
    if (command->json) {
        const bool retires =
            removed ? removal->retires
                    : removal_slice_fate(&removal->survey.cluster, &removal->node) == SLICE_RETIRED;
        command_put_json(json_pack("{s:o,s:b,s:b,s:s*}", "node", shape_text(name), "removed",
                                   removed, "uninstalled", removal->has_uninstalled,
                                   "retired_slice", retires ? removal->node.slice : NULL));
    } else if (removed) {
        command_put_line("removed", name);
    } else {
        command_say(command, "nothing was changed; the drain may find more that cannot move");
    }
}

static bool confirm(const struct removal *removal)
{
    const bool uninstalls = removal->installed != UNINSTALL_NOTHING;

    return command_confirm(removal->command, "Remove %s from the cluster for good%s?",
                           removal->node.name,
                           uninstalls ? ", and delete Flylight with all its data there" : "");
}

int command_machines_remove(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"accept-loss", KEY_ACCEPT, "LIST", 0,
         "Go on despite these losses, as a refusal has named them", 0},
        {"plan", KEY_PLAN, NULL, 0, "Only check what the cluster would lose", 0},
        {"identity", KEY_IDENTITY, "FILE", 0, "Private key for ssh", 0},
        CONFIRM_OPTION(KEY_YES),
        {0},
    };
    static struct input input;
    const struct command_spec spec = {
        .name = "flyrpc machines remove",
        .args_doc = "NAME [USER@HOST]",
        .doc = "Drains a machine, and removes it from the cluster for good.\v"
               "The machine may be dead. If three peers remain, allocations on the machines of the "
               "cluster's file stay as they are. NAME may also be a slice that 'flyrpc doctor' "
               "calls left behind. The command refuses if the cluster would lose data or "
               "failover, and names each loss. With USER@HOST, it also uninstalls Flylight and "
               "deletes its data there. No user is signed out. You can repeat the command after an "
               "interruption. Needs a token with all scopes.",
        .example = "gamma ada@10.0.0.3",
        .words_min = 1,
        .words_max = 2,
        .options = options,
        .take = take,
        .user = &input,
    };
    struct removal *removal = &input.removal;
    struct fly_error error = {.text = ""};
    struct command command;
    int code = EXIT_DONE;

    removal->accepted = json_object();
    FLY_CHECK(removal->accepted != NULL);
    command_begin(&command, &spec, argc, argv);
    machines_check_destinations(&command, 1);
    if (command.word_count == 1 && removal->target.ssh.identity != NULL) {
        command_usage("--identity needs the machine's address, as USER@HOST");
    }
    removal->command = removal->target.command = &command;
    removal->word = command.words[0];
    (void)fly_copy_string(removal->target.ssh.destination, SSH_DESTINATION_SIZE,
                          command.word_count > 1 ? command.words[1] : "");
    if (removal_prepare(removal, &error) != FLY_OK) {
        code = report_failure(removal, &error);
    } else {
        say_fate(removal);
        say_effects(removal);
        say_losses(removal);
        warn_of_successor(removal);
        if (!removal->only_plans && !input.yes && !confirm(removal)) {
            code = session_interrupted() ? EXIT_INTERRUPTED : EXIT_ERROR;
        } else if (!removal->only_plans && removal_run(removal, &error) != FLY_OK) {
            code = report_failure(removal, &error);
        } else {
            report(removal, !removal->only_plans);
        }
    }
    removal_fini(removal);
    return command_end(&command, code);
}

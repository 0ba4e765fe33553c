/* flyrpc members revoke, flyrpc members allow - which nodes' credentials the cluster accepts. */
#include <stdio.h>
#include <string.h>

#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/auth/key_change.h"
#include "client/command/machines_file/file_doubt.h"
#include "client/command/volume/suspension.h"
#include "client/lib/output/shape.h"
#include "fly/v1/admin.rpc.h"
#include "proto/base/check.h"

enum { KEY_FORCE = 1, LINE_SIZE = 128 };

static void report_revoked(struct command *command, const struct key_change *change)
{
    const Fly__V1__ChangeKeysReply *reply = (const void *)change->changed.message;
    const Fly__V1__ListKeysReply *list = (const void *)change->list.message;
    json_t *ids = json_array();
    bool exposed = false;
    char line[LINE_SIZE];

    for (size_t i = 0; i < reply->n_nodes; i++) {
        FLY_CHECK(json_array_append_new(ids, shape_text(reply->nodes[i])) == 0);
    }
    for (size_t i = 0; i < list->n_token_keys; i++) {
        exposed = exposed || list->token_keys[i]->exposed;
    }
    command_did(command, "node %s was revoked", change->node);
    if (exposed) {
        command_say(command,
                    "the node had the token key: run 'flyrpc cluster keys rotate token', and add "
                    "--retire if someone else may have the machine's disk");
    }
    (void)snprintf(line, sizeof line, "revoked  %.63s", change->node);
    key_change_report(command, change,
                      json_pack("{s:o,s:o,s:b,s:b}", "name", shape_text(change->node), "ids", ids,
                                "revoked", true, "token_key_exposed", exposed),
                      line);
}

/* A slice that another node leads needs nothing. One without a leader makes lists incomplete. */
static void say_orphaned_slices(struct command *command)
{
    const Fly__V1__SlicesRequest request = FLY__V1__SLICES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    if (command_try(command, &rpc_admin_slices, &request.base, &reply, NULL) == FLY_OK) {
        const Fly__V1__SlicesReply *all = (const Fly__V1__SlicesReply *)reply.message;
        for (size_t i = 0; i < all->n_slices; i++) {
            const Fly__V1__SliceInfo *slice = all->slices[i];
            if (strcmp(slice->state, "unreachable") == 0 && slice->owner[0] == '\0') {
                command_say(
                    command,
                    "slice %s has no leader: if 'flyrpc cluster slice list' still says so in a "
                    "minute, run 'flyrpc cluster slice forget %s'",
                    slice->slice, slice->slice);
            }
        }
    }
    rpc_reply_fini(&reply);
}

COMMAND_MAIN(command_members_revoke)
{
    static const struct argp_option options[] = {
        {"force", KEY_FORCE, NULL, 0, "Revoke a node that is alive", 0},
        {0},
    };
    struct key_change change = {.what = FLY__V1__KEY_CHANGE__KEY_CHANGE_REVOKE,
                                .step = key_revoke_step};
    const struct command_spec spec = {
        .name = "flyrpc members revoke",
        .example = "beta",
        .args_doc = "NAME|ID",
        .doc = "Removes a node for good: the other nodes refuse its credential.\v"
               "Also rotates the gossip key, and frees the node's name. Needs a token with scopes "
               "admin and read.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = command_take_flag,
        .user = &change.force,
    };
    struct command command;

    command_begin(&command, &spec, argc, argv);
    change.node = command.words[0];
    const struct file_doubt doubt = file_doubt_find_first(&command);
    const int code = key_change_run(&command, &change);
    if (code == EXIT_DONE) {
        file_doubt_warn(&command, doubt, change.node);
        say_orphaned_slices(&command);
        suspension_warn(&command, change.node);
        report_revoked(&command, &change);
    }
    key_change_fini(&change);
    return command_end(&command, code);
}

static const char *allow_step(const Fly__V1__ListKeysReply *list,
                              const Fly__V1__ChangeKeysReply *change)
{
    (void)list;
    (void)change;
    return NULL;
}

COMMAND_MAIN(command_members_allow)
{
    struct key_change change = {.what = FLY__V1__KEY_CHANGE__KEY_CHANGE_ALLOW, .step = allow_step};
    const struct command_spec spec = {
        .name = "flyrpc members allow",
        .example = "5f0c9a1e7b3d4c6a8e2f1b0d9c7a5e3f",
        .args_doc = "ID",
        .doc = "Adds a node to the cluster's list of nodes.\v"
               "After a key holder was revoked, the cluster accepts only the nodes that it knew "
               "then, and nodes that joined later. A node that was missed logs its id. Needs a "
               "token with scope admin.",
        .words_min = 1,
        .words_max = 1,
    };
    struct command command;
    char line[LINE_SIZE];

    command_begin(&command, &spec, argc, argv);
    change.node = command.words[0];
    const int code = key_change_run(&command, &change);
    if (code == EXIT_DONE) {
        (void)snprintf(line, sizeof line, "allowed  %.63s", change.node);
        key_change_report(&command, &change,
                          json_pack("{s:o,s:b}", "id", shape_text(change.node), "allowed", true),
                          line);
    }
    key_change_fini(&change);
    return command_end(&command, code);
}

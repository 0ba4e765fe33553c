/* flyrpc keys - shows who holds the cluster's keys, shares them, and rotates them. */
#include <stdio.h>
#include <string.h>

#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/cli/say.h"
#include "client/command/auth/key_change.h"
#include "client/lib/config/context.h"
#include "client/lib/output/shape.h"
#include "fly/v1/admin.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/store_health.h"

command_main command_keys_list;

enum { KEY_RETIRE = 1, LINE_SIZE = 256, WATCH_TOKEN_S = 600, STORE_WAIT_MS = 90000, POLL_MS = 500 };

/* --- rotate and retire --- */

static const char *retire_step(const Fly__V1__ListKeysReply *list,
                               const Fly__V1__ChangeKeysReply *change)
{
    return list->n_token_keys > 0 &&
                   strcmp(list->token_keys[list->n_token_keys - 1]->id, change->key) == 0
               ? NULL
               : "retiring the previous token keys";
}

static bool save_login(const struct command *command, const char *token)
{
    struct settings saved = {.addr = ""};
    struct fly_error error;
    const bool ok = context_read(command->settings.context, &saved, &error) == FLY_OK &&
                    fly_copy_string(saved.token, sizeof saved.token, token) &&
                    context_write(command->settings.context, &saved, NULL, &error) == FLY_OK;

    if (!ok) {
        command_say(command, "cannot save your renewed login: %s", error.text);
    }
    explicit_bzero(&saved, sizeof saved);
    return ok;
}

/* The caller's own token may end with its key. A login is renewed and saved; any other token is
 * replaced by a short-lived one, with which this command can finish. False: a login would
 * end. */
static bool replace_own_token(struct command *command, struct failure *failure)
{
    const Fly__V1__RenewRequest renew = FLY__V1__RENEW_REQUEST__INIT;
    Fly__V1__CreateTokenRequest create = FLY__V1__CREATE_TOKEN_REQUEST__INIT;
    struct token_claims claims = {.scopes = 0};
    struct rpc_reply reply = {0};

    const bool is_login = token_claims_peek(command->settings.token, &claims) &&
                          claims.renew_s != 0 && command->settings.context[0] != '\0';
    bool safe = !is_login;
    create.subject = claims.subject;
    create.scope = (char *)"admin";
    create.life_s = WATCH_TOKEN_S;
    if (command_try(command, is_login ? &rpc_edge_renew : &rpc_edge_create_token,
                    is_login ? &renew.base : &create.base, &reply, failure) == FLY_OK) {
        const char *token = ((const Fly__V1__LoginReply *)reply.message)->token;
        const char *ca_pem = command->session.ca_pem;
        safe = safe || save_login(command, token);
        session_fini(&command->session);
        (void)fly_copy_string(command->settings.token, sizeof command->settings.token, token);
        session_init(&command->session, command->settings.addr, command->settings.token);
        command->session.ca_pem = ca_pem;
    }
    rpc_reply_fini(&reply);
    return safe;
}

static void report_key(struct command *command, const struct key_change *change, const char *kind,
                       bool retired)
{
    const Fly__V1__ChangeKeysReply *reply = (const void *)change->changed.message;
    char line[LINE_SIZE];

    (void)snprintf(line, sizeof line, "the %s key is %.*s; %s", kind,
                   (int)strspn(reply->key, "-._0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                           "abcdefghijklmnopqrstuvwxyz"),
                   reply->key,
                   retired ? "all earlier keys are rejected" : "existing tokens stay valid");
    command_did(command, "%s", line);
    key_change_report(
        command, change,
        json_pack("{s:s,s:o,s:b}", "kind", kind, "key", shape_text(reply->key), "retired", retired),
        line);
}

static int retire_keys(struct command *command)
{
    struct key_change change = {.what = FLY__V1__KEY_CHANGE__KEY_CHANGE_RETIRE_TOKEN,
                                .step = retire_step};
    struct failure failure = {0};
    const int code = replace_own_token(command, &failure) ? key_change_run(command, &change)
                     : failure.status != FLY_OK           ? command_fail(command, &failure)
                                                : command_fail_text(command, "no key was retired");

    failure_fini(&failure);
    if (code == EXIT_DONE) {
        report_key(command, &change, "token", true);
    }
    key_change_fini(&change);
    return code;
}

static int rotate(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"retire", KEY_RETIRE, NULL, 0, "Then reject all tokens of the earlier token keys", 0},
        {0},
    };
    bool retire = false;
    const struct command_spec spec = {
        .name = "flyrpc cluster keys rotate",
        .args_doc = "gossip|token",
        .doc = "Replaces the gossip key or the token key, without downtime.\v"
               "The cluster finishes the rotation even if you interrupt the command. While a "
               "rotation is in progress, the command follows it and starts no other. Nodes that "
               "are down fetch the key when they start. Needs a token with scope admin.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = command_take_flag,
        .user = &retire,
    };
    struct command command;

    command_begin(&command, &spec, argc, argv);
    const bool gossip = strcmp(command.words[0], "gossip") == 0;
    if (!gossip && strcmp(command.words[0], "token") != 0) {
        command_usage("invalid key '%.40s': must be gossip or token", command.words[0]);
    }
    if (gossip && retire) {
        command_usage("--retire applies to the token key: an earlier gossip key is always retired");
    }
    struct key_change change = {.what = gossip ? FLY__V1__KEY_CHANGE__KEY_CHANGE_ROTATE_GOSSIP
                                               : FLY__V1__KEY_CHANGE__KEY_CHANGE_ROTATE_TOKEN,
                                .step = gossip ? key_rotate_gossip_step : key_rotate_token_step};
    int code = key_change_run(&command, &change);
    if (code == EXIT_DONE && !gossip) {
        key_warn_of_webhooks(&command);
    }
    if (code == EXIT_DONE && retire) {
        code = retire_keys(&command);
    } else if (code == EXIT_DONE) {
        report_key(&command, &change, command.words[0], gossip);
    }
    key_change_fini(&change);
    return command_end(&command, code);
}

static int retire(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc cluster keys retire",
        .doc = "Rejects all tokens and invites of the earlier token keys, at once and for good.\v"
               "Your own login is renewed first. Other users whose token has an earlier key need a "
               "new invite. Needs a token with scope admin.",
    };
    struct command command;

    command_begin(&command, &spec, argc, argv);
    return command_end(&command, retire_keys(&command));
}

/* --- share --- */

static const Fly__V1__KeyNode *changed_node(const Fly__V1__ListKeysReply *list,
                                            const Fly__V1__ChangeKeysReply *change)
{
    for (size_t i = 0; i < list->n_nodes && change->n_nodes > 0; i++) {
        if (strcmp(list->nodes[i]->id, change->nodes[0]) == 0) {
            return list->nodes[i];
        }
    }
    return NULL;
}

static const char *share_step(const Fly__V1__ListKeysReply *list,
                              const Fly__V1__ChangeKeysReply *change)
{
    const Fly__V1__KeyNode *node = changed_node(list, change);

    if (node == NULL || !node->admits || !node->serving) {
        return "waiting for the node to restart as a key holder";
    }
    return node->has_ca_key && node->has_token_key ? NULL : "copying the keys to the node";
}

static bool tolerates_failure(struct command *command)
{
    const Fly__V1__MembersRequest request = FLY__V1__MEMBERS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    const enum fly_status status = session_call_again(
        &command->session, &rpc_admin_members, &request.base, command->timeout_ms, &reply, NULL);
    const Fly__V1__MembersReply *all = (const Fly__V1__MembersReply *)reply.message;
    const bool tolerates =
        status == FLY_OK && store_health_read(all->store).state == STORE_STATE(TOLERANT);

    rpc_reply_fini(&reply);
    return tolerates;
}

static int await_store(struct command *command)
{
    const int64_t until_ms = fly_clock_boot_ms() + STORE_WAIT_MS;

    for (bool first = true; !tolerates_failure(command); first = false) {
        if (first) {
            command_step(command, "wait_for_store", NULL,
                         "waiting until the store tolerates the next restart");
        }
        if (fly_clock_boot_ms() >= until_ms || !session_pause(POLL_MS)) {
            return command_fail_text(command,
                                     "the store has not recovered from the last restart: "
                                     "check `flyrpc cluster store`, then run this command again");
        }
    }
    return EXIT_DONE;
}

static int share(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc cluster keys share",
        .args_doc = "NODE...",
        .doc = "Makes nodes key holders, so that the cluster survives the loss of any one node.\v"
               "The nodes get the roles admit and dash, and restart one after the other. Their "
               "programs keep running. Needs a token with scopes admin and read.",
        .words_min = 1,
        .words_max = COMMAND_WORDS_MAX,
    };
    struct command command;
    json_t *names = json_array();
    struct key_change change = {.node = NULL};
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    const bool replicated = command.word_count > 1 && tolerates_failure(&command);
    for (int i = 0; i < command.word_count && code == EXIT_DONE; i++) {
        key_change_fini(&change);
        change = (struct key_change){.what = FLY__V1__KEY_CHANGE__KEY_CHANGE_SHARE,
                                     .node = command.words[i],
                                     .step = share_step};
        code = i > 0 && replicated ? await_store(&command) : EXIT_DONE;
        code = code == EXIT_DONE ? key_change_run(&command, &change) : code;
        if (code == EXIT_DONE) {
            command_say(&command, "%s holds the cluster's keys", command.words[i]);
            FLY_CHECK(json_array_append_new(names, shape_text(command.words[i])) == 0);
        }
    }
    if (code == EXIT_DONE) {
        key_change_report(&command, &change, json_pack("{s:O}", "holders", names),
                          "the keys are shared");
    }
    json_decref(names);
    key_change_fini(&change);
    return command_end(&command, code);
}

COMMAND_MAIN(command_keys)
{
    static const struct command_entry commands[] = {
        {"list", command_keys_list, "Show the keys, their holders and the revoked nodes", NULL},
        {"share", share, "Make nodes key holders", "beta gamma"},
        {"rotate", rotate, "Replace the gossip key or the token key", "gossip"},
        {"retire", retire, "Reject the tokens of earlier token keys", NULL},
    };

    return command_dispatch("flyrpc cluster keys", "Manages the cluster's keys.", commands,
                            FLY_ARRAY_COUNT(commands), argc, argv);
}

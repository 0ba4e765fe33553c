/*
 * flyrpc join-token - what lets a new node in.
 *
 * A token is shown once, when it is made; afterwards it is known by its id. The key holders share
 * their tokens.
 */
#include <stdio.h>
#include <string.h>

#include "client/cli/admitting.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "fly/v1/admin.rpc.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

enum { KEY_ROLES = 1, KEY_LIFE, KEY_USES, ROLES_MAX = 4, ROLE_SIZE = 16 };
enum { USES_MAX = 64 }; /* as many as a node that admits takes (node/cluster/keys/admission.h) */

#define LIFE_MAX_MS (INT64_C(30) * 24 * 3600 * 1000)

static const char *const role_names[ROLES_MAX] = {"peer", "edge", "dash", "admit"};

struct create_input {
    char roles[ROLES_MAX][ROLE_SIZE];
    size_t role_count;
    int64_t life_ms;
    uint32_t uses;
};

static void take_role(struct create_input *input, const char *role)
{
    bool known = false;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(role_names); i++) {
        known = known || strcmp(role, role_names[i]) == 0;
    }
    for (size_t i = 0; i < input->role_count; i++) {
        known = known && strcmp(role, input->roles[i]) != 0;
    }
    if (!known) {
        command_usage(
            "--roles: invalid or repeated role '%.40s': must be peer, edge, dash or admit", role);
    }
    (void)fly_copy_string(input->roles[input->role_count++], ROLE_SIZE, role);
}

static void take_roles(struct create_input *input, const char *value)
{
    char role[ROLE_SIZE];

    input->role_count = 0;
    for (const char *at = value;; at++) {
        size_t size = strcspn(at, ",");
        (void)snprintf(role, sizeof role, "%.*s", (int)size, at);
        take_role(input, role);
        at += size;
        if (*at == '\0') {
            return;
        }
    }
}

static void take_create(int key, const char *value, void *user)
{
    struct create_input *input = user;
    int used = 0;

    switch (key) {
    case KEY_ROLES:
        take_roles(input, value);
        break;
    case KEY_LIFE:
        if (!fly_duration_parse(value, &input->life_ms) || input->life_ms < 1000 ||
            input->life_ms > LIFE_MAX_MS) {
            command_usage("--ttl: invalid duration '%.40s': must be 1s to 30d, such as 10m or 1h",
                          value);
        }
        break;
    default:
        if (strspn(value, "0123456789") != strlen(value) ||
            sscanf(value, "%5u%n", &input->uses, &used) != 1 || value[used] != '\0' ||
            input->uses < 1 || input->uses > USES_MAX) {
            command_usage("--uses: '%.40s' is not a number from 1 to %d", value, USES_MAX);
        }
    }
}

static void put_created(struct command *command, const struct create_input *input,
                        const Fly__V1__CreateJoinTokenReply *message)
{
    char roles[ROLES_MAX * ROLE_SIZE] = "";
    char expires[FLY_TIME_TEXT_SIZE];

    fly_time_format(message->expires_at_ms, expires);
    command_did(
        command,
        "join token %s was created; to revoke it, run 'flyrpc cluster join-token revoke %s'",
        message->id, message->id);
    if (command->json) {
        json_t *array = json_array();
        for (size_t i = 0; i < input->role_count; i++) {
            FLY_CHECK(json_array_append_new(array, json_string(input->roles[i])) == 0);
        }
        command_put_json(json_pack("{s:o,s:o,s:o,s:o,s:s}", "token", shape_text(message->token),
                                   "id", shape_text(message->id), "roles", array, "uses",
                                   json_integer(input->uses), "expires_at", expires));
        return;
    }
    for (size_t i = 0; i < input->role_count; i++) {
        size_t used = strlen(roles);
        (void)snprintf(roles + used, sizeof roles - used, "%s%s", i > 0 ? "," : "",
                       input->roles[i]);
    }
    char clean[2 * RPC_TEXT_SIZE];
    text_clean(message->token, clean, sizeof clean);
    (void)puts(clean);
    command_say(command, "id %s, roles %s, %u use%s, valid until %s", message->id, roles,
                input->uses, input->uses == 1 ? "" : "s", expires);
    command_say(
        command,
        "on the new machine: sudo flynode join%s TOKEN (without the package, add --state DIR)",
        strstr(roles, "peer") != NULL ? " --host" : "");
}

static int create(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"roles", KEY_ROLES, "LIST", 0,
         "Allowed roles, from peer,edge,dash,admit (default peer,edge)", 0},
        {"ttl", KEY_LIFE, "TIME", 0, "Token lifetime, such as 10m, 1h or 7d (default 1h)", 0},
        {"life", KEY_LIFE, NULL, OPTION_ALIAS, NULL, 0},
        {"uses", KEY_USES, "N", 0,
         "Number of nodes that can join with the token, up to 64 (default 1)", 0},
        {0},
    };
    struct create_input input = {
        .roles = {"peer", "edge"}, .role_count = 2, .life_ms = 3600 * 1000, .uses = 1};
    const struct command_spec spec = {
        .name = "flyrpc cluster join-token create",
        .doc = "Creates a token that lets a new node join the cluster, and prints it once.\v"
               "A node with the role admit receives the cluster's keys. Needs a token with scope "
               "admin.",
        .options = options,
        .take = take_create,
        .user = &input,
    };
    Fly__V1__CreateJoinTokenRequest request = FLY__V1__CREATE_JOIN_TOKEN_REQUEST__INIT;
    char *roles[ROLES_MAX];
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    for (size_t i = 0; i < input.role_count; i++) {
        roles[i] = input.roles[i];
    }
    request.roles = roles;
    request.n_roles = input.role_count;
    request.life_s = (uint64_t)input.life_ms / 1000;
    request.uses = input.uses;
    if (command_call_admitting(&command, &rpc_admin_create_join_token, &request.base, &reply,
                               &failure) != FLY_OK) {
        code = command_fail(&command, &failure);
    } else {
        put_created(&command, &input, (const Fly__V1__CreateJoinTokenReply *)reply.message);
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return command_end(&command, code);
}

static const char *state_of(const struct command *command, const Fly__V1__JoinTokenInfo *token)
{
    return token->revoked                                               ? "revoked"
           : token->expires_at_ms <= session_wall_ms(&command->session) ? "expired"
           : token->uses_left == 0                                      ? "used"
                                                                        : "valid";
}

static void put_table(const struct command *command, const Fly__V1__ListJoinTokensReply *message)
{
    static const struct table_column columns[] = {{"ID", false},    {"ROLES", false},
                                                  {"STATE", false}, {"USED", true},
                                                  {"LEFT", true},   {"EXPIRES", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));

    TABLE_RANK(table, "EXPIRES", "LEFT", "ROLES", "USED");
    table_set_content(table, "EXPIRES", TABLE_TIMES);
    for (size_t i = 0; i < message->n_tokens; i++) {
        const Fly__V1__JoinTokenInfo *token = message->tokens[i];
        char roles[ROLES_MAX * ROLE_SIZE] = "";
        char used[16];
        char left[16];
        char expires[FLY_TIME_TEXT_SIZE];
        for (size_t j = 0; j < token->n_roles; j++) {
            size_t at = strlen(roles);
            (void)snprintf(roles + at, sizeof roles - at, "%s%s", j > 0 ? "," : "",
                           token->roles[j]);
        }
        (void)snprintf(used, sizeof used, "%u", token->used);
        (void)snprintf(left, sizeof left, "%u", token->uses_left);
        fly_time_format(token->expires_at_ms, expires);
        FLY_CHECK(table_add(table, (const char *const[]){token->id, roles, state_of(command, token),
                                                         used, left, expires}));
    }
    table_finish(table, stdout);
}

static int list(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc cluster join-token list",
        .doc = "Lists join tokens by id. The secret tokens are never shown.\v"
               "Needs a token with scope admin.",
    };
    Fly__V1__ListJoinTokensRequest request = FLY__V1__LIST_JOIN_TOKENS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (command_call_admitting(&command, &rpc_admin_list_join_tokens, &request.base, &reply,
                               &failure) != FLY_OK) {
        code = command_fail(&command, &failure);
    } else {
        const Fly__V1__ListJoinTokensReply *message =
            (const Fly__V1__ListJoinTokensReply *)reply.message;
        if (command.json) {
            for (size_t i = 0; i < message->n_tokens; i++) {
                command_put_json_element(
                    shape_join_token(message->tokens[i], state_of(&command, message->tokens[i])),
                    i);
            }
            command_end_json_elements(message->n_tokens);
        } else {
            put_table(&command, message);
        }
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return command_end(&command, code);
}

static int revoke(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc cluster join-token revoke",
        .args_doc = "ID",
        .doc = "Revokes a join token, given its id or a unique id prefix.\v"
               "Nodes that already joined with the token stay in the cluster. Needs a token with "
               "scope admin.",
        .words_min = 1,
        .words_max = 1,
    };
    Fly__V1__RevokeJoinTokenRequest request = FLY__V1__REVOKE_JOIN_TOKEN_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    request.id = (char *)(uintptr_t)command.words[0];
    if (command_call_admitting(&command, &rpc_admin_revoke_join_token, &request.base, &reply,
                               &failure) != FLY_OK) {
        code = command_fail(&command, &failure);
    } else {
        command_did(&command, "join token %s was revoked", command.words[0]);
        if (command.json) {
            command_put_json(
                json_pack("{s:o,s:b}", "id", shape_text(command.words[0]), "revoked", true));
        } else {
            (void)printf("revoked  %s\n", command.words[0]);
        }
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return command_end(&command, code);
}

COMMAND_MAIN(command_join_token)
{
    static const struct command_entry commands[] = {
        {"create", create, "Create a token for a new node", "--roles peer --ttl 10m"},
        {"list", list, "List tokens with their roles and use counts", NULL},
        {"revoke", revoke, "Revoke a token", "3fa1"},
    };

    return command_dispatch("flyrpc cluster join-token",
                            "Manages the tokens that let nodes join the cluster.", commands,
                            FLY_ARRAY_COUNT(commands), argc, argv);
}

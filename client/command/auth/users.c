/* flyrpc users - lists the users of the cluster, with their apps, tokens and invites. */
#include <stdlib.h>
#include <string.h>

#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/auth/token_edge.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_user.h"
#include "client/lib/output/text.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

command_main command_users_key, command_invite, command_quota, command_team;

enum { CELL_SIZE = 96, DATE_LENGTH = 10, NAMES_SHOWN = 4 };

/* The caller frees the text. */
static char *join(char *const *names, size_t count)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    FLY_CHECK(out != NULL);
    for (size_t i = 0; i < count && i < NAMES_SHOWN; i++) {
        (void)fprintf(out, "%s%s", i > 0 ? "," : "", names[i]);
    }
    if (count > NAMES_SHOWN) {
        (void)fprintf(out, " +%zu", count - NAMES_SHOWN);
    }
    FLY_CHECK(fclose(out) == 0);
    return text;
}

static void describe_tokens(const Fly__V1__User *user, char out[static CELL_SIZE])
{
    char time[FLY_TIME_TEXT_SIZE];
    int64_t last_ms = 0;

    for (size_t i = 0; i < user->n_tokens; i++) {
        const int64_t expires_ms = user->tokens[i]->expires_at_ms;
        last_ms = expires_ms > last_ms ? expires_ms : last_ms;
    }
    fly_time_format(user->n_tokens > 0 ? last_ms : user->revoked_at_ms, time);
    if (user->n_tokens > 0) {
        (void)snprintf(out, CELL_SIZE, "%zu, until %.*s", user->n_tokens, DATE_LENGTH, time);
    } else if (user->revoked_at_ms != 0) {
        (void)snprintf(out, CELL_SIZE, "revoked on %.*s", DATE_LENGTH, time);
    } else {
        out[0] = '\0';
    }
}

static void describe_invites(const Fly__V1__User *user, char out[static CELL_SIZE])
{
    char time[FLY_TIME_TEXT_SIZE];
    int64_t last_ms = 0;
    bool admin = false;

    for (size_t i = 0; i < user->n_invites; i++) {
        const Fly__V1__TokenNote *invite = user->invites[i];
        uint32_t scopes = 0;
        last_ms = invite->expires_at_ms > last_ms ? invite->expires_at_ms : last_ms;
        admin = admin || (token_scopes_parse(invite->scope, ',', &scopes) &&
                          (scopes & TOKEN_SCOPE_ADMIN) != 0);
    }
    fly_time_format(last_ms, time);
    out[0] = '\0';
    if (user->n_invites > 0) {
        (void)snprintf(out, CELL_SIZE, "%zu%s, until %.*s", user->n_invites,
                       admin ? " (admin)" : "", DATE_LENGTH, time);
    }
}

static void add_row(struct table *table, const Fly__V1__User *user)
{
    char *apps = join(user->apps, user->n_apps);
    char *shared = join(user->shared_apps, user->n_shared_apps);
    char *trashed = join(user->trashed_apps, user->n_trashed_apps);
    char tokens[CELL_SIZE];
    char invites[CELL_SIZE];

    describe_tokens(user, tokens);
    describe_invites(user, invites);
    FLY_CHECK(table_add(table,
                        (const char *const[]){user->name, apps, shared, trashed, tokens, invites}));
    free(apps);
    free(shared);
    free(trashed);
}

static int list(int argc, char **argv)
{
    static const struct table_column columns[] = {
        {"USER", false},         {"APPS", false},   {"COLLABORATES ON", false},
        {"IN THE TRASH", false}, {"TOKENS", false}, {"INVITES", false}};
    const struct command_spec spec = {
        .name = "flyrpc users list",
        .doc = "Lists the users of the cluster, with their apps, valid tokens and open invites.\v"
               "--json has every app, token and invite. The tokens are those of 'flyrpc token "
               "list'. Needs "
               "a token with scope admin.",
    };
    Fly__V1__UsersRequest request = FLY__V1__USERS_REQUEST__INIT;
    struct rpc_reply *pages = NULL;
    size_t page_count = 0;
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    TABLE_RANK(table, "TOKENS", "COLLABORATES ON", "IN THE TRASH");
    table_set_content(table, "APPS", TABLE_SENTENCES);
    table_set_content(table, "INVITES", TABLE_SENTENCES);
    table_set_content(table, "TOKENS", TABLE_SENTENCES);
    table_set_content(table, "COLLABORATES ON", TABLE_SENTENCES);
    table_set_content(table, "IN THE TRASH", TABLE_SENTENCES);
    json_t *users = json_array();
    do {
        struct rpc_reply *reply = command_next_page(&pages, &page_count);
        if (command_call(&command, &rpc_edge_users, &request.base, false, reply, &code) != FLY_OK) {
            break;
        }
        const Fly__V1__UsersReply *page = (const Fly__V1__UsersReply *)reply->message;
        for (size_t i = 0; i < page->n_users; i++) {
            add_row(table, page->users[i]);
            (void)json_array_append_new(users, shape_user(page->users[i]));
        }
        request.after = page->next;
    } while (request.after[0] != '\0');
    if (code == EXIT_DONE && command.json) {
        command_put_json_lines(json_incref(users));
    } else if (code == EXIT_DONE) {
        table_print(table, stdout);
    }
    json_decref(users);
    table_destroy(table);
    command_free_pages(pages, page_count);
    return command_end(&command, code);
}

/* Withdraws those of the user's invites that `word` names. Returns an exit code. */
static int withdraw_of(struct command *command, const Fly__V1__User *user, const char *word,
                       json_t *ids)
{
    Fly__V1__RevokeTokenRequest request = FLY__V1__REVOKE_TOKEN_REQUEST__INIT;
    int code = EXIT_DONE;

    request.kind = FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_INVITE;
    for (size_t i = 0; i < user->n_invites && code == EXIT_DONE; i++) {
        struct rpc_reply reply = {0};
        request.value = user->invites[i]->value;
        if ((strcmp(user->name, word) == 0 || strcmp(request.value, word) == 0) &&
            command_call(command, &rpc_edge_revoke_token, &request.base, true, &reply, &code) ==
                FLY_OK) {
            command_did(command, "the invite %s was withdrawn", request.value);
            (void)json_array_append_new(ids, shape_text(request.value));
            if (!command->json) {
                command_put_line("withdrawn", request.value);
            }
        }
        rpc_reply_fini(&reply);
    }
    return code;
}

static int withdraw(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc users withdraw",
        .args_doc = "USER|ID",
        .doc = "Withdraws all open invites of a user, or one invite by its id.\v"
               "The user's tokens stay valid. 'flyrpc users --json' has the ids. Needs a token "
               "with scope admin.",
        .words_min = 1,
        .words_max = 1,
    };
    Fly__V1__UsersRequest request = FLY__V1__USERS_REQUEST__INIT;
    struct rpc_reply *pages = NULL;
    size_t page_count = 0;
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    json_t *ids = json_array();
    do {
        struct rpc_reply *reply = command_next_page(&pages, &page_count);
        if (command_call(&command, &rpc_edge_users, &request.base, false, reply, &code) != FLY_OK) {
            break;
        }
        const Fly__V1__UsersReply *page = (const Fly__V1__UsersReply *)reply->message;
        for (size_t i = 0; i < page->n_users && code == EXIT_DONE; i++) {
            code = withdraw_of(&command, page->users[i], command.words[0], ids);
        }
        request.after = page->next;
    } while (code == EXIT_DONE && request.after[0] != '\0');
    if (code == EXIT_DONE && json_array_size(ids) == 0) {
        struct failure failure = {0};
        (void)failure_set(&failure, FLY_NOT_FOUND,
                          "no open invite has this user or id: see 'flyrpc users'");
        code = command_fail(&command, &failure);
        failure_fini(&failure);
    } else if (code == EXIT_DONE && command.json) {
        command_put_json(json_pack("{s:O}", "withdrawn", ids));
    }
    json_decref(ids);
    command_free_pages(pages, page_count);
    return command_end(&command, code);
}

COMMAND_MAIN(command_users)
{
    static const struct command_entry commands[] = {
        {"list", list, "List the users, with their apps, tokens and invites", NULL},
        {"invite", command_invite, "Create a one-time invite code for a user", "ada"},
        {"withdraw", withdraw, "Withdraw a user's open invites", "ada"},
        {"remove", token_remove_user, "End a user's access; the user's apps keep running", "ada"},
        {"key keys", command_users_key, "Manage your public SSH keys", NULL},
        {"team teams", command_team, "Manage who may use the machines of a team", NULL},
        {"quota quotas", command_quota, "Manage per-user resource limits", NULL},
    };

    return command_dispatch("flyrpc users",
                            "Manages the users of the cluster. All but 'key' is for admins.",
                            commands, FLY_ARRAY_COUNT(commands), argc, argv);
}

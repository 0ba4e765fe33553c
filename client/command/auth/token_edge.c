#include "client/command/auth/token_edge.h"

#include <stdio.h>
#include <string.h>

#include "client/apps/app_audience.h"
#include "client/apps/app_list.h"
#include "client/cli/admitting.h"
#include "client/cli/print.h"
#include "client/lib/app_groups.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "client/lib/user_removal.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/base/check.h"
#include "proto/base/text.h"
#include "proto/base/time.h"

enum { KEY_SUBJECT = 1, KEY_KEY, ID_MIN = 4 };

int token_ask_edge(struct command *command, const char *subject, uint32_t scopes, int64_t ttl_ms,
                   char out[static TOKEN_TEXT_MAX + 1], struct token_claims *claims)
{
    Fly__V1__CreateTokenRequest request = FLY__V1__CREATE_TOKEN_REQUEST__INIT;
    char scope[TOKEN_SCOPES_TEXT_SIZE];
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    struct token_claims own;
    int code = EXIT_DONE;

    if (subject == NULL) {
        if (!token_claims_peek(command->settings.token, &own)) {
            command_usage("--subject is missing, and is required when you are not signed in");
        }
        subject = own.subject;
    }
    token_scopes_format(scopes, ' ', scope);
    request.subject = (char *)(uintptr_t)subject;
    request.scope = scope;
    request.life_s = (uint32_t)(ttl_ms / 1000);
    if (command_call_admitting(command, &rpc_edge_create_token, &request.base, &reply, &failure) !=
        FLY_OK) {
        command_explain_old(command, &failure);
        code = command_fail(command, &failure);
    } else if (!fly_copy_string(out, TOKEN_TEXT_MAX + 1,
                                ((const Fly__V1__LoginReply *)reply.message)->token) ||
               !token_claims_peek(out, claims)) {
        code = command_fail_text(command, "the edge returned an invalid token");
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return code;
}

/* --- list --- */

static const char *kind_of(const Fly__V1__TokenNote *note)
{
    return note->kind == FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_SUBJECT ? "subject"
           : note->kind == FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_KEY   ? "key"
                                                                      : "token";
}

static void put_note(struct table *table, json_t *array, const Fly__V1__TokenNote *note)
{
    const char *kind = kind_of(note);
    bool whole = strcmp(kind, "token") != 0;
    char expires[FLY_TIME_TEXT_SIZE];
    char revoked[FLY_TIME_TEXT_SIZE] = "";
    char state[FLY_TIME_TEXT_SIZE + sizeof "revoked "] = "valid";

    fly_time_format(note->expires_at_ms, expires);
    if (note->revoked_at_ms != 0) {
        fly_time_format(note->revoked_at_ms, revoked);
        (void)snprintf(state, sizeof state, "revoked %s", revoked);
    }
    FLY_CHECK(table_add(table, (const char *const[]){note->value, whole ? kind : note->subject,
                                                     whole ? "all issued earlier" : note->scope,
                                                     state, expires}));
    json_t *object =
        json_pack("{ss,ss,ss,ss,ss,so}", "kind", kind, "id", note->value, "subject", note->subject,
                  "scope", note->scope, "expires_at", expires, "revoked_at",
                  note->revoked_at_ms != 0 ? json_string(revoked) : json_null());
    FLY_CHECK(object != NULL && json_array_append_new(array, object) == 0);
}

int token_list(int argc, char **argv)
{
    static const struct table_column columns[] = {
        {"ID", false}, {"SUBJECT", false}, {"SCOPE", false}, {"STATE", false}, {"EXPIRES", false}};
    const struct command_spec spec = {
        .name = "flyrpc token list",
        .doc = "Lists the valid tokens that nodes issued, and all revocations.\v"
               "A token from 'flyrpc token create --state' is listed only after it is revoked. "
               "Needs a token with scope admin.",
    };
    Fly__V1__TokensRequest request = FLY__V1__TOKENS_REQUEST__INIT;
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    json_t *array = json_array();
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    TABLE_RANK(table, "EXPIRES", "SCOPE");
    table_set_content(table, "EXPIRES", TABLE_TIMES);
    table_set_content(table, "SCOPE", TABLE_SENTENCES);
    FLY_CHECK(array != NULL);
    command_begin(&command, &spec, argc, argv);
    if (command_call(&command, &rpc_edge_tokens, &request.base, false, &reply, &code) == FLY_OK) {
        const Fly__V1__TokensReply *all = (const Fly__V1__TokensReply *)reply.message;
        for (size_t i = 0; i < all->n_tokens; i++) {
            put_note(table, array, all->tokens[i]);
        }
        if (command.json) {
            command_put_json_lines(json_incref(array));
        } else {
            table_print(table, stdout);
        }
        if (all->unheard_ms > 0) {
            char age[COMMAND_AGE_TEXT];
            command_age_text(all->unheard_ms, age);
            command_say(&command,
                        "this edge has had no contact with other nodes for %s: later revocations "
                        "are missing",
                        age);
        }
    }
    json_decref(array);
    table_destroy(table);
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

/* --- revoke --- */

static const struct argp_option revoke_options[] = {
    {"subject", KEY_SUBJECT, "NAME", 0, "Revoke all tokens and invites of this user so far", 0},
    {"key", KEY_KEY, "KID", 0,
     "Revoke all tokens signed by this key so far (see 'flyrpc token inspect'); all users must "
     "sign in again",
     0},
    {0},
};

struct revoke_input {
    const char *subject;
    const char *key;
};

static void take_revoke(int key, const char *value, void *user)
{
    struct revoke_input *input = user;

    *(key == KEY_SUBJECT ? &input->subject : &input->key) = value;
}

/* The one id that begins so; one that no node made is taken as it is. */
static bool find_id(struct command *command, char id[static TOKEN_ID_SIZE], int *code)
{
    Fly__V1__TokensRequest request = FLY__V1__TOKENS_REQUEST__INIT;
    const char *found = NULL;
    size_t count = 0;
    struct rpc_reply reply = {0};

    if (command_call(command, &rpc_edge_tokens, &request.base, false, &reply, code) == FLY_OK) {
        const Fly__V1__TokensReply *all = (const Fly__V1__TokensReply *)reply.message;
        bool whole = false; /* then it is meant, whatever else begins so */
        for (size_t i = 0; i < all->n_tokens && !whole; i++) {
            const Fly__V1__TokenNote *note = all->tokens[i];
            if (note->kind == FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_ID &&
                strncmp(note->value, id, strlen(id)) == 0) {
                whole = strcmp(note->value, id) == 0;
                found = note->value;
                count = whole ? 1 : count + 1;
            }
        }
        if (count == 1) {
            (void)fly_copy_string(id, TOKEN_ID_SIZE, found);
        } else if (count > 1 || strlen(id) < 2 * sizeof(uint64_t)) {
            command_usage("%s token has an id that begins with '%s': see 'flyrpc token list'",
                          count > 1 ? "more than one" : "no", id);
        }
    }
    rpc_reply_fini(&reply);
    return *code == EXIT_DONE;
}

/* An id, its beginning, or the whole token. */
static void take_word(const char *word, char id[static TOKEN_ID_SIZE])
{
    char text[SETTINGS_TOKEN_SIZE];
    struct token_claims claims;

    (void)fly_copy_string(text, sizeof text, word);
    fly_bare_token(text);
    if (strchr(text, '~') != NULL && token_claims_peek(text, &claims)) {
        command_usage("this token was narrowed from %s and cannot be revoked separately: revoke "
                      "that id instead",
                      claims.id);
    } else if (token_claims_peek(text, &claims)) {
        (void)fly_copy_string(id, TOKEN_ID_SIZE, claims.id);
    } else if (strlen(word) < ID_MIN || !fly_copy_string(id, TOKEN_ID_SIZE, word)) {
        command_usage("invalid token id '%.80s': see 'flyrpc token list'", word);
    }
}

/* Apps know a user only by name, so whoever is next invited under that name gets them. Returns
 * the entrances that the user has added to the apps of others. */
static json_t *say_remains(struct command *command, const char *user)
{
    json_t *all = json_array();
    struct app_list list = {.with_pending = true};
    struct failure failure = {0};

    if (app_list_records(command, &list, &failure) != FLY_OK) {
        command_say(command, "warning: cannot list the user's apps and entrances: %s",
                    failure.message);
    }
    for (size_t i = 0; i < list.count; i++) {
        const Fly__V1__App *app = list.apps[i]->app;
        if (strcmp(app->owner, user) == 0 && app_is_pending(app)) {
            command_say(command,
                        "%.63s still owns the app %.63s, which has no release: `flyrpc apps "
                        "destroy %.63s --owner %.63s` removes it",
                        user, app->name, app->name, user);
        } else if (strcmp(app->owner, user) == 0) {
            command_say(command,
                        "%.63s still owns the app %.63s, which the revocation does not stop", user,
                        app->name);
        }
        for (size_t k = 0; k < app->n_collaborators; k++) {
            if (strcmp(app->collaborators[k], user) == 0) {
                command_say(command,
                            "%.63s remains a collaborator of %.63s, and may know its secrets: see "
                            "'flyrpc apps unshare'",
                            user, app->name);
            }
        }
        json_t *added = app_say_entrances(command, list.apps[i], user, "keeps this entrance");
        for (size_t k = 0; k < json_array_size(added); k++) {
            (void)json_object_set_new(json_array_get(added, k), "app", json_string(app->name));
        }
        (void)json_array_extend(all, added);
        json_decref(added);
    }
    failure_fini(&failure);
    app_list_fini(&list);
    return all;
}

enum { VMS_SHOWN = 10 };

/* Returns the ids of the user's VMs that belong to no app, or NULL if the list is incomplete. */
static json_t *say_remaining_vms(struct command *command, const char *user)
{
    const struct holdings_query query = {HOLDINGS_STARTED | HOLDINGS_OF(HOLDING_BOOKING),
                                         .user = user, .timeout_ms = command->timeout_ms};
    struct holdings kept = {.count = 0};
    json_t *ids = json_array();
    char text[HOLDING_TEXT_SIZE];
    size_t shown = 0;

    (void)holdings_fetch(&kept, &command->session, &query);
    for (size_t i = 0; i < kept.count; i++) {
        const struct holding *h = &kept.items[i];
        if (app_groups_release(h->vm) == 0 && shown++ < VMS_SHOWN) {
            command_say(command, "the revocation does not destroy %s", holding_describe(h, text));
        }
        if (app_groups_release(h->vm) == 0 && h->kind != HOLDING_BOOKING) {
            (void)json_array_append_new(ids, shape_text(h->vm->id));
        }
    }
    const size_t count = json_array_size(ids);
    if (count > 0) {
        command_say(command,
                    "%.63s keeps %zu VM%s: see 'flyrpc list --subject %.63s', and use 'flyrpc "
                    "destroy ID...'",
                    user, count, count == 1 ? "" : "s", user);
    }
    if (kept.incomplete != 0) {
        command_say(command,
                    "warning: cannot list all of the user's VMs; try 'flyrpc list --subject %.63s'",
                    user);
        json_decref(ids);
        ids = NULL;
    }
    holdings_fini(&kept);
    return ids;
}

/* A mistyped name must not look like a removal. An edge that cannot list users decides nothing. */
static bool is_unknown_user(struct command *command, const char *name)
{
    Fly__V1__UsersRequest request = FLY__V1__USERS_REQUEST__INIT;
    struct rpc_reply *pages = NULL;
    size_t page_count = 0;
    struct session session;
    bool is_unknown = true;

    /* An edge that has just started revokes, but lists users only later. The revocation needs the
     * rest of --timeout. */
    command_limit(command);
    session_init_beside(&session, &command->session);
    session_limit(&session, session.limits.time_ms / 2, session.limits.bytes);
    do {
        struct rpc_reply *reply = command_next_page(&pages, &page_count);
        if (session_call_again(&session, &rpc_edge_users, &request.base, command->timeout_ms, reply,
                               NULL) != FLY_OK) {
            is_unknown = false;
            break;
        }
        const Fly__V1__UsersReply *page = (const Fly__V1__UsersReply *)reply->message;
        for (size_t i = 0; i < page->n_users; i++) {
            is_unknown = is_unknown && strcmp(page->users[i]->name, name) != 0;
        }
        request.after = page->next;
    } while (is_unknown && request.after[0] != '\0');
    command_free_pages(pages, page_count);
    session_fini(&session);
    return is_unknown;
}

static int finish_removal(struct command *command, struct user_removal *removal)
{
    struct failure failure = {0};
    const enum fly_status status = user_removal_finish(removal, &command->session, &failure);

    for (size_t i = 0; i < json_array_size(removal->cancelled); i++) {
        const json_t *text = json_object_get(json_array_get(removal->cancelled, i), "text");
        command_say(command, "cancelled %s", json_string_value(text));
    }
    const int code = status == FLY_OK ? EXIT_DONE : command_fail(command, &failure);
    failure_fini(&failure);
    return code;
}

static void say_erased_keys(const struct command *command, const char *user, const json_t *keys)
{
    if (keys == NULL) {
        command_say(command, "the SSH keys of %.63s are erased too, but could not be listed", user);
    }
    for (size_t i = 0; i < json_array_size(keys); i++) {
        command_say(command, "erased %s",
                    json_string_value(json_object_get(json_array_get(keys, i), "text")));
    }
}

static void report_revocation(struct command *command, const Fly__V1__RevokeTokenRequest *request,
                              json_t *cancelled, json_t *keys)
{
    const bool of_user = request->kind == FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_SUBJECT;
    json_t *entrances = of_user ? say_remains(command, request->value) : NULL;
    json_t *vms = of_user ? say_remaining_vms(command, request->value) : NULL;

    if (command->json) {
        command_put_json(json_pack("{ss,sb,sO*,sO*,sO*,sO*}", "id", request->value, "revoked", 1,
                                   "entrances", entrances, "vms", vms, "cancelled", cancelled,
                                   "erased_keys", keys));
    } else {
        command_put_line("revoked", request->value);
    }
    json_decref(entrances);
    json_decref(vms);
}

static int send_revocation(struct command *command, const Fly__V1__RevokeTokenRequest *request)
{
    const bool removes = request->removes_user;
    const bool of_user = request->kind == FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_SUBJECT;
    struct user_removal removal = {.user = request->value, .timeout_ms = command->timeout_ms};
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    if (of_user && is_unknown_user(command, request->value)) { /* who may still hold an invite */
        command_say(command,
                    "warning: the cluster knows no app or token of '%.63s': check the name in "
                    "'flyrpc users'",
                    request->value);
    }
    json_t *keys =
        of_user ? user_removal_list_keys(&command->session, request->value, command->timeout_ms)
                : NULL;
    if (removes) {
        user_removal_begin(&removal, &command->session);
    }
    if (command_call(command, &rpc_edge_revoke_token, &request->base, true, &reply, &code) ==
        FLY_OK) {
        command_did(command, "%s was revoked", request->value);
        if (of_user) {
            say_erased_keys(command, request->value, keys);
        }
        code = removes ? finish_removal(command, &removal) : EXIT_DONE;
    }
    if (code == EXIT_DONE) {
        report_revocation(command, request, removal.cancelled, keys);
    }
    json_decref(keys);
    user_removal_fini(&removal);
    rpc_reply_fini(&reply);
    return code;
}

int token_revoke(int argc, char **argv)
{
    struct revoke_input input = {0};
    const struct command_spec spec = {
        .name = "flyrpc token revoke",
        .args_doc = "[ID]",
        .doc = "Revokes a token by id or id prefix, or all tokens of a user.\v"
               "Every reachable edge rejects the token within a second, even on open connections. "
               "--subject also removes the user's stored credentials and SSH keys. Needs the admin "
               "scope.",
        .words_max = 1,
        .options = revoke_options,
        .take = take_revoke,
        .user = &input,
    };
    Fly__V1__RevokeTokenRequest request = FLY__V1__REVOKE_TOKEN_REQUEST__INIT;
    char id[TOKEN_ID_SIZE] = "";
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (command.word_count + (input.subject != NULL) + (input.key != NULL) != 1) {
        command_usage("specify exactly one of ID, --subject and --key");
    }
    request.kind = input.subject != NULL ? FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_SUBJECT
                   : input.key != NULL   ? FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_KEY
                                         : FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_ID;
    request.value = (char *)(uintptr_t)(input.subject != NULL ? input.subject : input.key);
    if (command.word_count == 1) {
        take_word(command.words[0], id);
        request.value = id;
        if (!find_id(&command, id, &code)) {
            return command_end(&command, code);
        }
    }
    return command_end(&command, send_revocation(&command, &request));
}

int token_remove_user(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc users remove",
        .args_doc = "USER",
        .doc = "Revokes all tokens and invites of a user, and cancels the user's bookings and "
               "waiters.\v"
               "The user's stored credentials and SSH keys go too, and no gate admits the user. "
               "Apps, VMs and open logins stay, and a new invite for that name gives them back. "
               "Needs a token with the scope admin, and with destroy if the user has bookings.",
        .words_min = 1,
        .words_max = 1,
    };
    Fly__V1__RevokeTokenRequest request = FLY__V1__REVOKE_TOKEN_REQUEST__INIT;
    struct command command;

    command_begin(&command, &spec, argc, argv);
    request.kind = FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_SUBJECT;
    request.value = (char *)(uintptr_t)command.words[0];
    request.removes_user = true;
    return command_end(&command, send_revocation(&command, &request));
}

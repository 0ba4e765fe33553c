/*
 * flyrpc invite, flyrpc login - one word lets a person in, who then needs neither a token nor a
 * certificate nor an address.
 */
#include <stdio.h>
#include <string.h>

#include "client/cli/admitting.h"
#include "client/cli/arguments.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/lib/config/context.h"
#include "client/lib/config/own_node.h"
#include "client/lib/config/sign_in.h"
#include "client/lib/user_legacy.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/base/time.h"

enum { KEY_SCOPE = 1, KEY_LIFE, KEY_SESSION, KEY_NAME, KEY_YES, LOGIN_MS = 10000 };

/* --- invite --- */

static const struct argp_option invite_options[] = {
    {"scope", KEY_SCOPE, "LIST", 0,
     "Comma-separated scopes: regions, launch, run, exec, read, destroy, watch, admin, tend "
     "(default: your scopes except admin and tend)",
     0},
    {"ttl", KEY_LIFE, "TIME", 0, "Invite lifetime, at most 23h (default 23h)", 0},
    {"life", KEY_LIFE, NULL, OPTION_ALIAS, NULL, 0},
    {"session", KEY_SESSION, "TIME", 0,
     "Sign the user out after this idle time, such as 7d (default 30d)", 0},
    {"yes", KEY_YES, NULL, 0, "Give the new user what a removed user of this name still has", 0},
    {0},
};

struct invite_input {
    uint32_t scopes;
    int64_t life_ms;
    int64_t session_ms;
    bool yes;
};

static void take_invite(int key, const char *value, void *user)
{
    struct invite_input *input = user;

    if (key == KEY_YES) {
        input->yes = true;
    } else if (key == KEY_SCOPE) {
        input->scopes = command_scopes(value);
    } else if (key == KEY_LIFE && (!fly_duration_parse(value, &input->life_ms) ||
                                   input->life_ms < 1000 || input->life_ms > INVITE_LIFE_MAX_MS)) {
        command_usage("--ttl: invalid duration '%.40s': must be 1s to 23h", value);
    } else if (key == KEY_SESSION && (!fly_duration_parse(value, &input->session_ms) ||
                                      input->session_ms < INVITE_SESSION_MIN_MS ||
                                      input->session_ms > INVITE_SESSION_MAX_MS)) {
        command_usage("--session: invalid duration '%.40s': must be 1m to 365d", value);
    }
}

/* All that the caller's own token may, but admin. */
static uint32_t own_scopes(const char *text)
{
    struct token_claims claims = {.scopes = TOKEN_SCOPE_ALL};

    (void)token_claims_peek(text, &claims);
    return claims.scopes & ~(uint32_t)(TOKEN_SCOPE_ADMIN | TOKEN_SCOPE_TEND);
}

static void put_invite(const struct command *command, const char *scope,
                       const Fly__V1__InviteReply *reply)
{
    char expires[FLY_TIME_TEXT_SIZE];

    fly_time_format(reply->expires_at_ms, expires);
    if (command->json) {
        command_put_json(json_pack("{s:s,s:s,s:s,s:s,s:s}", "invite", reply->invite, "id",
                                   reply->id, "subject", command->words[0], "scope", scope,
                                   "expires_at", expires));
        return;
    }
    (void)puts(reply->invite);
    command_say(command, "%s can use this invite code once with 'flyrpc login', until %s",
                command->words[0], expires);
}

/* On a key holder of the same cluster, the node's key replaces an expired login. */
static void replace_expired_login(struct command *command)
{
    struct settings own = {.addr = ""};
    struct token_claims claims;
    struct fly_error error;
    char ca[SETTINGS_CA_MAX];

    if (command->settings.context[0] == '\0' ||
        !token_claims_peek(command->settings.token, &claims) ||
        claims.expires_ms > fly_clock_wall_ms()) {
        return;
    }
    own_node_settings(&own);
    if (own.token[0] != '\0' && settings_read_ca(own.ca, ca, &error) == FLY_OK &&
        tls_ca_is_same(ca, command->ca_pem)) {
        command->settings = own;
        (void)fly_copy_string(command->ca_pem, sizeof command->ca_pem, ca);
        session_fini(&command->session);
        session_init(&command->session, command->settings.addr, command->settings.token);
        command->session.ca_pem = command->ca_pem;
    }
    explicit_bzero(&own, sizeof own);
}

static int check_legacy(struct command *command, bool yes)
{
    const char *user = command->words[0];
    struct failure failure = {0};
    json_t *legacy = user_legacy_list(&command->session, user, command->timeout_ms, &failure);
    const bool refuses = !yes && (legacy == NULL || json_array_size(legacy) > 0);

    for (size_t i = 0; yes && i < json_array_size(legacy); i++) {
        command_say(command, "the new %s gets %s", user,
                    json_string_value(json_array_get(legacy, i)));
    }
    if (refuses && legacy != NULL) {
        user_legacy_refuse(legacy, user, "choose another name, or confirm this with --yes",
                           &failure);
    }
    const int code = refuses ? command_fail(command, &failure) : EXIT_DONE;
    json_decref(legacy);
    failure_fini(&failure);
    return code;
}

COMMAND_MAIN(command_invite)
{
    struct invite_input input = {0};
    const struct command_spec spec = {
        .name = "flyrpc users invite",
        .args_doc = "NAME",
        .doc = "Creates a one-time invite code for user NAME, for 'flyrpc login INVITE'.\v"
               "Needs a token with scope admin, and grants only scopes that this token has. Anyone "
               "who has the code can use it, so treat the code like a password.",
        .words_min = 1,
        .words_max = 1,
        .options = invite_options,
        .take = take_invite,
        .user = &input,
    };
    Fly__V1__InviteRequest request = FLY__V1__INVITE_REQUEST__INIT;
    char scope[TOKEN_SCOPES_TEXT_SIZE];
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (!fly_name_ok(command.words[0])) {
        command_usage("invalid name '%.80s': must be 1 to 63 characters from a-z, 0-9 and -",
                      command.words[0]);
    }
    replace_expired_login(&command);
    if (!command_connect(&command, &code)) {
        return command_end(&command, code);
    }
    code = check_legacy(&command, input.yes);
    if (code != EXIT_DONE) {
        return command_end(&command, code);
    }
    token_scopes_format(input.scopes != 0 ? input.scopes : own_scopes(command.settings.token), ' ',
                        scope);
    request.subject = (char *)(uintptr_t)command.words[0];
    request.scope = scope;
    request.life_s = (uint32_t)(input.life_ms / 1000);
    request.session_s = (uint32_t)(input.session_ms / 1000);
    request.edge = (char *)(uintptr_t)choices_url(&command.session.choices);
    if (command_call_admitting(&command, &rpc_edge_invite, &request.base, &reply, &failure) !=
        FLY_OK) {
        command_explain_old(&command, &failure);
        code = command_fail(&command, &failure);
    } else {
        put_invite(&command, scope, (const Fly__V1__InviteReply *)reply.message);
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return command_end(&command, code);
}

/* --- login --- */

static const struct argp_option login_options[] = {
    {"name", KEY_NAME, "NAME", 0,
     "Context name (default: the name of the node that issues the token)", 0},
    {0},
};

static void take_login(int key, const char *value, void *user)
{
    const char **name = user;

    (void)key;
    if (!fly_name_ok(value)) {
        command_usage(
            "--name: invalid name '%.80s': must be 1 to 63 characters from a-z, 0-9 and -", value);
    }
    *name = value;
}

/* "-": from stdin, where neither ps nor a shell's history sees it. */
static const char *read_word(const char *word, char out[static INVITE_TEXT_MAX])
{
    if (strcmp(word, "-") != 0) {
        return word;
    }
    size_t size = fread(out, 1, INVITE_TEXT_MAX - 1, stdin);
    out[size] = '\0';
    return out;
}

static int keep(struct command *command, const struct invite *invite, const struct signed_in *in,
                const char *wanted)
{
    char name[CONTEXT_NAME_SIZE];
    struct failure failure = {.connected = true};
    struct fly_error error = {0};

    if (sign_in_save(in, wanted, name, &error) != FLY_OK) {
        failure.status = error.status;
        (void)fly_copy_string(failure.message, sizeof failure.message, error.text);
        (void)fly_copy_string(failure.hint, sizeof failure.hint,
                              "the invite is now used up: ask an admin for a new invite");
        return command_fail_as(command, &failure, EXIT_ERROR);
    }
    if (command->json) {
        command_put_json(json_pack("{s:s,s:s,s:s,s:s}", "context", name, "subject", invite->subject,
                                   "cluster", in->cluster, "edges", in->edges));
    } else {
        command_put_line("signed in", invite->subject);
        command_put_line("context", name);
        command_put_line("next", "flyrpc reserve MACHINE, or flyrpc deploy DIRECTORY");
    }
    command_warn_of_overrides(command, name);
    return EXIT_DONE;
}

COMMAND_MAIN(command_login)
{
    const char *name = NULL;
    const struct command_spec spec = {
        .name = "flyrpc login",
        .args_doc = "INVITE",
        .doc = "Signs in with an invite code from 'flyrpc users invite' or 'flynode init'. Use - "
               "to read the code from stdin.\v"
               "flyrpc saves the cluster as a context for all shells: see 'flyrpc context'. "
               "FLYRPC_EDGE and FLYRPC_TOKEN override the context.",
        .words_min = 1,
        .words_max = 1,
        .local = true,
        .options = login_options,
        .take = take_login,
        .user = &name,
    };
    static struct signed_in in;
    char typed[INVITE_TEXT_MAX];
    char path[SETTINGS_PATH_SIZE];
    struct invite invite;
    struct failure failure = {0};
    struct fly_error error = {0};
    struct command command;

    command_begin(&command, &spec, argc, argv);
    const char *word = read_word(command.words[0], typed);
    if (invite_decode(word, &invite, &error) != FLY_OK) {
        command_usage("%s", error.text);
    }
    if (!context_path("context", path)) { /* before the invite is used up */
        failure = (struct failure){
            .status = FLY_FAILED_PRECONDITION,
            .connected = true,
            .message = "cannot save the context: set HOME or XDG_CONFIG_HOME to a directory"};
        return command_end(&command, command_fail_as(&command, &failure, EXIT_ERROR));
    }
    int code = EXIT_DONE;
    if (sign_in(&invite, word, LOGIN_MS, &in, &failure) == FLY_OK) {
        code = keep(&command, &invite, &in, name);
    } else {
        (void)fly_copy_string(command.settings.addr, sizeof command.settings.addr, invite.edges);
        if (failure.hint[0] == '\0' && failure.status == FLY_UNAVAILABLE) {
            (void)fly_copy_string(
                failure.hint, sizeof failure.hint,
                "check that the cluster is running and that this machine can reach the address");
        }
        code = command_fail(&command, &failure);
    }
    explicit_bzero(&in, sizeof in);
    failure_fini(&failure);
    return command_end(&command, code);
}

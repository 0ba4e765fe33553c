/* flyrpc token - makes a token from a state folder, and shows what one says. */
#include <stdio.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/auth/token_edge.h"
#include "client/lib/config/issuer.h"
#include "client/lib/output/text.h"
#include "proto/auth/token_chain.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"

enum { KEY_STATE = 1, KEY_SCOPE, KEY_TTL, KEY_SUB, KEY_REGION };

#define TTL_DEFAULT_MS (INT64_C(3600) * 1000)
#define SUBJECT_DEFAULT "admin"

static const struct argp_option create_options[] = {
    {"state", KEY_STATE, "DIR", 0,
     "Sign the token locally, using the state directory of a key holder", 0},
    {"scope", KEY_SCOPE, "LIST", 0,
     "Comma-separated scopes: regions, launch, run, exec, read, destroy, watch, admin, tend", 0},
    {"ttl", KEY_TTL, "TIME", 0, "Token lifetime, such as 30m, 1h or 7d (default 1h)", 0},
    {"subject", KEY_SUB, "NAME", 0,
     "Token owner, from a-z, 0-9 and - (default: you; with --state, " SUBJECT_DEFAULT ")", 0},
    {"sub", KEY_SUB, NULL, OPTION_ALIAS, NULL, 0},
    {0},
};

struct create_input {
    const char *state;
    uint32_t scopes;
    int64_t ttl_ms;
    const char *subject;
    char region[TOKEN_REGION_SIZE];
};

static bool read_scopes(const char *value, uint32_t *out)
{
    char list[TOKEN_SCOPES_TEXT_SIZE];
    size_t size = 0;

    for (const char *c = value; *c != '\0'; c++) {
        size_t blanks = strspn(c, " ");
        if (blanks > 0 && (size == 0 || list[size - 1] == ',' || strchr(",", c[blanks]) != NULL)) {
            c += blanks - 1;
        } else if (size < sizeof list - 1) {
            list[size++] = *c;
        } else {
            return false;
        }
    }
    list[size] = '\0';
    return token_scopes_parse(list, ',', out);
}

uint32_t command_scopes(const char *value)
{
    uint32_t scopes = 0;

    if (!read_scopes(value, &scopes)) {
        command_usage("--scope: invalid list '%.80s': valid scopes are "
                      "regions,launch,run,exec,read,destroy,watch,admin,tend",
                      value);
    }
    return scopes;
}

static void take_create(int key, const char *value, void *user)
{
    struct create_input *input = user;

    switch (key) {
    case KEY_STATE:
        input->state = value;
        break;
    case KEY_SCOPE:
        input->scopes = command_scopes(value);
        break;
    case KEY_TTL:
        if (!fly_duration_parse(value, &input->ttl_ms)) {
            command_usage("--ttl: invalid duration '%.40s': use a value such as 30m, 1h or 7d",
                          value);
        }
        break;
    case KEY_REGION:
        command_region(value, input->region, sizeof input->region);
        break;
    default:
        input->subject = value;
    }
}

static void set(json_t *object, const char *key, json_t *value)
{
    FLY_CHECK(json_object_set_new(object, key, value) == 0);
}

static json_t *shape_claims(const struct token_claims *claims)
{
    json_t *object = json_object();
    char text[TOKEN_SCOPES_TEXT_SIZE];
    char time[FLY_TIME_TEXT_SIZE];

    set(object, "subject", json_string(claims->subject));
    token_scopes_format(claims->scopes, ',', text);
    set(object, "scope", json_string(text));
    set(object, "id", json_string(claims->id));
    fly_time_format(claims->issued_ms, time);
    set(object, "issued_at", json_string(time));
    fly_time_format(claims->not_before_ms, time);
    set(object, "not_before", json_string(time));
    fly_time_format(claims->expires_ms, time);
    set(object, "expires_at", json_string(time));
    return object;
}

static int fail_with(struct command *command, const struct fly_error *error, int code)
{
    struct failure failure = {.status = error->status, .connected = true};

    (void)fly_copy_string(failure.message, sizeof failure.message, error->text);
    if (error->status == FLY_NOT_FOUND) {
        (void)fly_copy_string(
            failure.hint, sizeof failure.hint,
            "--state must be a directory created by 'flynode init' or 'flynode dev'");
    }
    return command_fail_as(command, &failure, code);
}

static void put_created(const struct command *command, const struct token_claims *claims,
                        const char *text)
{
    if (!command->json) {
        (void)puts(text);
        return;
    }
    json_t *object = shape_claims(claims);
    set(object, "token", json_string(text));
    command_put_json(object);
}

/* An edge is asked unless --state, or the beginning of it, names a folder. */
static bool names_state(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        if (strncmp(argv[i], "--st", 4) == 0) {
            return true;
        }
    }
    return false;
}

static int create(int argc, char **argv)
{
    struct create_input input = {.ttl_ms = TTL_DEFAULT_MS};
    const struct command_spec spec = {
        .name = "flyrpc token create",
        .doc = "Creates an access token and prints it.\v"
               "An edge issues the token. Without scope admin, the new token belongs to you, has "
               "at most your scopes, and expires with your token. With --state, flyrpc signs the "
               "token locally.",
        .local = names_state(argc, argv),
        .options = create_options,
        .take = take_create,
        .user = &input,
    };
    char text[TOKEN_TEXT_MAX + 1];
    struct token_claims claims;
    struct fly_error error = {0};
    struct issuer issuer;
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (input.scopes == 0) {
        command_usage("--scope is missing");
    }
    if (input.state == NULL) {
        code = token_ask_edge(&command, input.subject, input.scopes, input.ttl_ms, text, &claims);
        if (code == EXIT_DONE) {
            put_created(&command, &claims, text);
        }
        explicit_bzero(text, sizeof text);
        return command_end(&command, code);
    }
    input.subject = input.subject != NULL ? input.subject : SUBJECT_DEFAULT;
    if (issuer_open(input.state, &issuer, &error) != FLY_OK) {
        return command_end(
            &command,
            fail_with(&command, &error,
                      error.status == FLY_PERMISSION_DENIED ? EXIT_NOT_PERMITTED : EXIT_ERROR));
    }
    if (issuer_token(&issuer, input.subject, input.scopes, input.ttl_ms, fly_clock_wall_ms(), text,
                     &claims, &error) != FLY_OK) {
        code = fail_with(&command, &error,
                         error.status == FLY_INVALID_ARGUMENT ? EXIT_USAGE : EXIT_ERROR);
    } else {
        command_did(&command,
                    "token %s for %s was created but is not stored anywhere: create another token",
                    claims.id, claims.subject);
        put_created(&command, &claims, text);
    }
    issuer_close(&issuer);
    explicit_bzero(text, sizeof text);
    return command_end(&command, code);
}

static const struct argp_option narrow_options[] = {
    {"scope", KEY_SCOPE, "LIST", 0, "Keep only these scopes (comma-separated)", 0},
    {"region", KEY_REGION, "CODE", 0, "Allow launching and managing VMs only in this region", 0},
    {"ttl", KEY_TTL, "TIME", 0, "Maximum lifetime, such as 30m, 1h or 7d (default 1h)", 0},
    {0},
};

/* Whoever asks for more than the token has is told so, and does not get less. */
static struct token_limits limits_for(const struct token_chain *own, const struct create_input *in)
{
    struct token_limits limits = {.scopes = in->scopes != 0 ? in->scopes : own->claims.scopes,
                                  .expires_ms = fly_clock_wall_ms() + in->ttl_ms};
    char lacks[TOKEN_SCOPES_TEXT_SIZE];

    (void)fly_copy_string(limits.region, sizeof limits.region,
                          in->region[0] != '\0' ? in->region : own->region);
    token_scopes_format(limits.scopes & ~own->claims.scopes, ',', lacks);
    if (lacks[0] != '\0') {
        command_usage("--scope: the token lacks %s", lacks);
    }
    if (own->region[0] != '\0' && strcmp(own->region, limits.region) != 0) {
        command_usage("--region: the token is restricted to %s", own->region);
    }
    if (limits.region[0] != '\0' && (in->scopes & TOKEN_SCOPE_ADMIN) != 0) {
        command_usage(
            "scope admin applies to the whole cluster and cannot be combined with --region");
    }
    return limits;
}

static int narrow(int argc, char **argv)
{
    struct create_input input = {.ttl_ms = TTL_DEFAULT_MS};
    const struct command_spec spec = {
        .name = "flyrpc token narrow",
        .doc = "Derives a token with fewer permissions from yours, without contacting a node.\v"
               "Your token cannot be recovered from the new token. The new token becomes invalid "
               "when yours expires or is revoked.",
        .options = narrow_options,
        .take = take_create,
        .user = &input,
    };
    static struct token_chain chain;
    char text[TOKEN_TEXT_MAX + 1];
    struct fly_error error = {0};
    struct command command;

    command_begin(&command, &spec, argc, argv);
    const char *own = command.settings.token;
    if (own[0] == '\0') {
        command_usage("not signed in: run 'flyrpc login', or use --token");
    }
    if (token_chain_peek(own, strlen(own), &chain, &error) != FLY_OK) {
        return command_end(&command, fail_with(&command, &error, EXIT_USAGE));
    }
    const struct token_limits limits = limits_for(&chain, &input);
    if (token_chain_narrow(&chain, &limits, text, &error) != FLY_OK) {
        return command_end(&command, fail_with(&command, &error, EXIT_USAGE));
    }
    put_created(&command, &chain.claims, text);
    return command_end(&command, EXIT_DONE);
}

static void put_line(const char *key, const char *value)
{
    char clean[1024];

    text_clean(value != NULL && value[0] != '\0' ? value : "<none>", clean, sizeof clean);
    (void)printf("%-10s  %s\n", key, clean);
}

static void put_claims(const struct token_claims *claims, const char *kid, bool expired)
{
    char text[TOKEN_SCOPES_TEXT_SIZE];
    char time[FLY_TIME_TEXT_SIZE];

    put_line("subject", claims->subject);
    token_scopes_format(claims->scopes, ',', text);
    put_line("scope", text);
    put_line("id", claims->id);
    fly_time_format(claims->issued_ms, time);
    put_line("issued", time);
    fly_time_format(claims->expires_ms, time);
    put_line("expires", time);
    put_line("expired", expired ? "yes" : "no");
    put_line("key", kid);
}

static int inspect(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc token inspect",
        .args_doc = "TOKEN",
        .doc = "Shows the claims in a token. Only an edge verifies tokens; this command does not.",
        .words_min = 1,
        .words_max = 1,
        .local = true,
    };
    static struct token_chain chain;
    struct token_key_id kid = {.text = ""};
    char text[SETTINGS_TOKEN_SIZE];
    struct fly_error error = {0};
    struct command command;

    command_begin(&command, &spec, argc, argv);
    (void)fly_copy_string(text, sizeof text, command.words[0]);
    fly_bare_token(text);
    if (token_chain_peek(text, strlen(text), &chain, &error) != FLY_OK) {
        return command_end(&command, fail_with(&command, &error, EXIT_USAGE));
    }
    const struct token_claims claims = chain.claims;
    (void)token_footer_decode(chain.links[0].footer, chain.links[0].footer_size, &kid);
    bool expired = claims.expires_ms <= fly_clock_wall_ms();
    if (command.json) {
        json_t *object = shape_claims(&claims);
        set(object, "expired", json_boolean(expired));
        set(object, "key_id", kid.text[0] != '\0' ? json_string(kid.text) : json_null());
        set(object, "narrowed", json_boolean(chain.count > 1));
        set(object, "region", chain.region[0] != '\0' ? json_string(chain.region) : json_null());
        set(object, "verified", json_false());
        command_put_json(object);
    } else {
        put_claims(&claims, kid.text, expired);
        if (chain.count > 1) {
            put_line("narrowed", "yes");
            put_line("region", chain.region[0] != '\0' ? chain.region : "any");
        }
        command_say(&command, "not verified");
    }
    return command_end(&command, EXIT_DONE);
}

COMMAND_MAIN(command_token)
{
    static const struct command_entry commands[] = {
        {"create", create, "Create a token", "--subject ci --scope launch,read --ttl 90d"},
        {"narrow", narrow, "Derive a token with fewer permissions, offline",
         "--scope launch,read --region SIN"},
        {"list", token_list, "List issued and revoked tokens", NULL},
        {"revoke", token_revoke, "Revoke a token, or all tokens of a user", "--subject ada"},
        {"inspect", inspect, "Show the claims in a token", "$FLYRPC_TOKEN"},
    };

    return command_dispatch("flyrpc token", "Manages access tokens.", commands,
                            FLY_ARRAY_COUNT(commands), argc, argv);
}

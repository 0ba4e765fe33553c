/*
 * init - `flynode init`: makes a cluster's keys in a state folder and a first join token.
 */
#include <argp.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "node/cluster/join/founding.h"
#include "node/cluster/join/founding_parts.h"
#include "node/cluster/keys/import.h"
#include "node/cluster/peers/own_name.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/help.h"
#include "proto/base/id.h"
#include "proto/base/program.h"
#include "proto/base/shell_word.h"

enum { USES_DEFAULT = 16 };

static const int64_t life_default_ms = 3600000;
static const char roles_default[] = "peer,edge,dash,admit";

enum { OPTION_RPC = OPTION_OWN, OPTION_ROLES, OPTION_USES, OPTION_TTL, OPTION_KEYS };

struct init_args {
    struct founding_args node;
    const char *rpc;
    const char *keys; /* NULL: generate new ones */
    uint32_t join_roles;
    uint32_t uses;
    int64_t life_ms;
    struct founding_service service;
    struct join_address address; /* from rpc and advertise */
};

/* --- what was typed --- */

static const struct argp_option options[] = {
    {"state", 's', "DIR", 0, "state directory to create [as for flynode run]", 0},
    {"name", 'n', "NAME", 0, "node name: a-z, 0-9, - [the hostname]", 0},
    {"region", 'r', "CODE", 0, "region of this node, such as SIN [LAN]", 0},
    {"advertise", OPTION_ADVERTISE, "ADDR", 0,
     "IP address or host name at which other machines reach this node, or auto[:IP] to follow this "
     "machine's address [127.0.0.1: only this machine]",
     0},
    {"rpc", OPTION_RPC, "ADDR:PORT", 0, "RPC listen address [the advertised address, 7401]", 0},
    {"roles-for-join", OPTION_ROLES, "LIST", 0,
     "roles that the first join token grants: peer, edge, dash, admit [all]", 0},
    {"uses", OPTION_USES, "N", 0, "number of nodes that can use the first join token [16]", 0},
    {"ttl", OPTION_TTL, "TIME", 0, "how long the first join token is valid, such as 30m, 7d [1h]",
     0},
    {"keys", OPTION_KEYS, "DIR", 0,
     "reuse the keys of a lost cluster, so that its users' tokens stay valid", 0},
    {"json", OPTION_JSON, NULL, 0, "print one JSON object", 0},
    {"host", OPTION_HOST, NULL, 0, "add this machine to the cluster as a host for VMs", 0},
    FOUNDING_INVENTORY_OPTIONS,
    {"no-start", OPTION_NO_START, NULL, 0, "do not start the installed service", 0},
    {0},
};

static uint32_t parse_uses(const char *text)
{
    uint32_t value = 0;

    for (const char *at = text; *at >= '0' && *at <= '9' && value <= ADMISSION_USES_MAX; at++) {
        value = 10 * value + (uint32_t)(*at - '0');
    }
    return strspn(text, "0123456789") == strlen(text) && value <= ADMISSION_USES_MAX ? value : 0;
}

static void parse_join_option(int key, const char *value, struct argp_state *state)
{
    struct init_args *args = state->input;

    if (key == OPTION_ROLES && !node_roles_parse(value, &args->join_roles)) {
        argp_error(state,
                   "invalid --roles-for-join '%.80s': must be a list of peer,edge,dash,admit",
                   value);
    }
    if (key == OPTION_USES) {
        args->uses = parse_uses(value);
        if (args->uses == 0) {
            argp_error(state, "invalid --uses '%.40s': must be 1 to %d", value, ADMISSION_USES_MAX);
        }
    }
    if (key == OPTION_TTL &&
        (!fly_duration_parse(value, &args->life_ms) || args->life_ms > ADMISSION_LIFE_MAX_MS)) {
        argp_error(state,
                   "invalid --ttl '%.40s': must be a duration up to 30d, such as 30m, 1h or 7d",
                   value);
    }
}

/* Returns --rpc with an address in the place of a host name. */
static const char *resolve_rpc(struct init_args *args, struct argp_state *state,
                               char out[static CONFIG_TEXT_SIZE])
{
    struct node_settings *settings = &args->node.settings;
    struct node_settings other = {.host = false};
    struct node_settings *named = settings->advertise[0] == '\0' ? settings : &other;
    struct host_name parts;

    if (!host_name_split(args->rpc, &parts)) {
        return args->rpc;
    }
    founding_take_address(state, "--rpc", parts.name, named);
    host_name_replace(&parts, named->advertise, out);
    return out;
}

/* The token carries the address that others dial: the advertised one, with rpc's port. */
static void take_addresses(struct init_args *args, struct argp_state *state)
{
    struct node_settings *settings = &args->node.settings;
    char resolved[CONFIG_TEXT_SIZE];
    const char *rpc = args->rpc != NULL                ? resolve_rpc(args, state, resolved)
                      : settings->advertise[0] != '\0' ? settings->advertise
                                                       : "127.0.0.1";
    struct config_address bind = {.port = 0};

    if (!config_address_parse(rpc, CONFIG_RPC_PORT, &bind) || bind.port == 0) {
        argp_error(state,
                   "invalid --rpc '%.64s': must be ADDR or ADDR:PORT with an IP address or host "
                   "name",
                   rpc);
    }
    struct config_address told = bind;
    FLY_CHECK(settings->advertise[0] == '\0' || config_host_parse(settings->advertise, &told));
    if (!join_address_from(&told, &args->address)) {
        argp_error(
            state,
            "--rpc %.64s is a wildcard address: set the address for other nodes with --advertise",
            rpc);
    }
    if (!bind.any && bind.loopback != told.loopback) {
        argp_error(state, "--rpc %s and --advertise %s: one is on loopback, the other is not",
                   bind.host, told.host);
    }
    (void)fly_copy_string(settings->advertise, sizeof settings->advertise, told.host);
    config_address_format(bind.host, bind.port, settings->rpc);
}

static error_t parse(int key, char *value, struct argp_state *state)
{
    struct init_args *args = state->input;

    switch (key) {
    case OPTION_RPC:
        args->rpc = value;
        return 0;
    case OPTION_KEYS:
        args->keys = value;
        return 0;
    case OPTION_ROLES:
    case OPTION_USES:
    case OPTION_TTL:
        parse_join_option(key, value, state);
        return 0;
    case ARGP_KEY_ARG:
        argp_error(state, "unexpected argument '%.16s%s'", value, /* it may be a token */
                   strlen(value) > 16 ? "..." : "");
        return 0;
    case ARGP_KEY_END:
        args->node.state = founding_state(state, args->node.state);
        take_addresses(args, state);
        founding_take_inventory(state, &args->node, NODE_ROLE_ALL);
        return 0;
    default:
        return founding_parse(key, value, state, &args->node);
    }
}

/* --- the work --- */

/* The keys are read first, because root then acts as the service's user. */
static enum fly_status found(struct init_args *args, int64_t now_ms, struct identity *out,
                             struct fly_error *error)
{
    const struct founding_args *node = &args->node;
    struct key_import *import = NULL;
    enum fly_status status =
        args->keys != NULL ? key_import_read(&import, args->keys, error) : FLY_OK;

    if (status == FLY_OK) {
        status = founding_begin(node->state, node->no_start, &args->service, error);
    }
    if (status == FLY_OK) {
        status = founding_check_inventory(node, &args->service, error);
    }
    if (status == FLY_OK) {
        status = import != NULL
                     ? key_import_found(import, node->state, &node->settings, now_ms, out, error)
                     : identity_found(node->state, &node->settings, now_ms, out, error);
    }
    key_import_free(import);
    return status;
}

static enum fly_status make_token(const struct identity *identity, const struct init_args *args,
                                  int64_t now_ms, char text[static JOIN_TOKEN_TEXT_MAX],
                                  struct join_token *token, struct fly_error *error)
{
    struct admission_book *book = NULL;
    enum fly_status status = admission_book_open(&identity->folder, &book, error);

    if (status == FLY_OK) {
        status = join_token_issue(identity, book, args->join_roles, args->life_ms, args->uses,
                                  &args->address, 1, now_ms, token, error);
    }
    if (status == FLY_OK) {
        (void)join_token_encode(token, text);
    }
    admission_book_close(book);
    return status;
}

/* A name comes first, so that a signed-in client follows it to another address. */
static void list_edges(const struct init_args *args, char out[static INVITE_EDGES_SIZE])
{
    const struct settings_found *found = &args->node.settings.found;
    char url[JOIN_URL_SIZE];

    join_address_url(&args->address, url);
    if (found->name[0] == '\0' || found->guessed || !args->address.tls ||
        snprintf(out, INVITE_EDGES_SIZE, "tls+tcp://%s:%u,%s", found->name, args->address.port,
                 url) >= INVITE_EDGES_SIZE) {
        (void)fly_copy_string(out, INVITE_EDGES_SIZE, url);
    }
}

static void print_local_steps(const struct init_args *args)
{
    const char *sudo = founding_sudo();
    char next[FOUNDING_NEXT_SIZE];

    founding_next(&args->service, args->node.state, founding_suggests_host(&args->node.settings),
                  next);
    (void)printf("Next, here:\n  %s\nthen, in another shell:\n  %s", next, sudo);
    if (!args->service.owned) {
        char *state = realpath(args->node.state, NULL);
        (void)printf("%s FLYNODE_STATE=", sudo[0] != '\0' ? "env" : "export");
        text_put_shell_word(stdout, state != NULL ? state : args->node.state);
        (void)fputs(sudo[0] != '\0' ? " " : "\n  ", stdout);
        free(state);
    }
    founding_put_program(stdout, "flyrpc");
    (void)printf(" members\n\n");
}

/* Prints the inventory's options for another node, with placeholders where that node differs. */
static void print_inventory_options(const struct settings_inventory *own, bool is_peer)
{
    if (is_peer && own->machines[0] != '\0') {
        const char *shares = strchr(own->share, '/');
        (void)printf(" --machines FILE%s%s%s", shares != NULL ? " --share K" : "",
                     shares != NULL ? shares : "", own->regions[0] != '\0' ? " --regions A,B" : "");
    }
    if (own->regions_file[0] != '\0') {
        (void)fputs(" --regions-file ", stdout);
        text_put_shell_word(stdout, own->regions_file);
    }
}

/* The other machines become nodes like this one, if the token allows it. Scripts search
 * for the token, so it appears once, and for the package on a line of its own. */
static void print_join_steps(const struct init_args *args, const struct join_token *token,
                             const char *text)
{
    const bool is_peer = (args->join_roles & NODE_ROLE_PEER) != 0;
    const bool adds_hosts = founding_suggests_host(&args->node.settings);
    const char *host = is_peer && adds_hosts ? " --host" : "";
    const char *region = args->node.settings.region;
    const char *sudo = args->service.owned && access("/usr/bin/sudo", X_OK) == 0 ? "sudo " : "";
    char roles[NODE_ROLES_TEXT_SIZE];
    char until[FLY_TIME_TEXT_SIZE];

    node_roles_format(token->roles, ',', roles);
    fly_time_format(token->expires_ms, until);
    (void)printf(
        "%s, and join it with this token\n"
        "(roles %s, for %u nodes, until %s):\n"
        "  %sflynode join%s%s",
        adds_hosts ? "To add a machine over SSH, sign in and run 'flyrpc machines add USER@HOST'.\n"
                     "Or install Flylight on that machine"
                   : "To add a node, install Flylight on its machine",
        roles, (unsigned)args->uses, until, sudo, args->service.owned ? "" : " --state DIR", host);
    print_inventory_options(&args->node.settings.inventory, is_peer);
    (void)printf("%s%s %s%s\n", region[0] != '\0' ? " --region " : "", region,
                 args->service.owned ? "\\\n" : "", text);
    if (!args->service.owned) {
        (void)printf("  flynode run --state DIR%s\n"
                     "DIR is a new directory for that node's keys and data.\n",
                     host);
    }
}

static void print_text(const struct identity *identity, const struct init_args *args,
                       const struct join_token *token, const char *text, const char *invite)
{
    (void)printf("Cluster %s was created; this node is %s, its keys are in %s.\n\n",
                 identity->record.id, identity->settings.name, args->node.state);
    print_local_steps(args);
    (void)printf("To sign in from %s computer, use this one-time invite code by tomorrow:\n\n"
                 "flyrpc login %s\n\n"
                 "To create an invite code for another user, run 'flyrpc users invite NAME'.\n\n",
                 args->address.tls ? "another" : "this", invite);
    print_join_steps(args, token, text);
    if (!args->address.tls) {
        (void)printf(
            "\n"
            "The join token's address is on loopback: only this machine can use it. To add other\n"
            "machines, restart this node with %s,\n"
            "and join them with --via and this machine's address.\n",
            args->service.owned ? "\"advertise\": \"auto\" in /etc/flylight/flynode.json"
                                : "--advertise auto or --advertise ADDR");
    }
}

static void print_json(const struct identity *identity, const struct init_args *args,
                       const struct join_token *token, const char *text, const char *invite)
{
    char until[FLY_TIME_TEXT_SIZE];
    char token_id[JOIN_TOKEN_ID_TEXT_SIZE];
    char url[JOIN_URL_SIZE];
    json_t *root = founding_json(identity, args->node.state);

    fly_time_format(token->expires_ms, until);
    join_token_id_format(token->id, token_id);
    join_address_url(&args->address, url);
    founding_put(root, "rpc", json_string(url));
    founding_put(root, "join_token", json_string(text));
    founding_put(root, "join_token_id", json_string(token_id));
    founding_put(root, "join_roles", founding_roles(token->roles));
    founding_put(root, "join_uses", json_integer(args->uses));
    founding_put(root, "join_expires_at", json_string(until));
    founding_put(root, "invite", json_string(invite));
    founding_print(root);
}

int init_run(int argc, char **argv)
{
    static const struct argp argp = {
        .options = options,
        .parser = parse,
        .doc = "Creates a cluster: writes the cluster and node keys to a new state directory, and "
               "prints a join token for other nodes.\vNo running node is required. Nodes that join "
               "with "
               "the role admit receive the cluster's keys, so that any node can be lost. Anyone "
               "with those keys can create user tokens.",
    };
    static struct identity identity;
    struct init_args args = {.uses = USES_DEFAULT, .life_ms = life_default_ms};
    struct join_token token = {.roles = 0};
    struct fly_error error = {.text = ""};
    char text[JOIN_TOKEN_TEXT_MAX];
    char invite[INVITE_TEXT_MAX];
    char edges[INVITE_EDGES_SIZE];
    int64_t now_ms = fly_clock_wall_ms();

    FLY_CHECK(node_roles_parse(roles_default, &args.join_roles));
    (void)fly_help_parse(&argp,
                         (struct fly_help){.example = "--host --advertise 10.0.0.1",
                                           .usual = " host machines region advertise name state "},
                         argc, argv, &args);
    enum fly_status status = found(&args, now_ms, &identity, &error);
    if (status != FLY_OK) {
        return founding_fail(status, &error);
    }
    fly_program_did(
        "cluster %s was created, its keys are in %s. The join token is lost; for a new "
        "one, start the node and run 'flyrpc cluster join-token create' with a token from "
        "'flyrpc token create --state %s --scope admin'",
        identity.record.id, args.node.state, args.node.state);
    status = make_token(&identity, &args, now_ms, text, &token, &error);
    if (status == FLY_OK) {
        list_edges(&args, edges);
        founding_say_address(&args.node.settings);
        status = founding_invite(&identity, edges, now_ms, invite, &error);
    }
    int code = 0;
    if (status != FLY_OK) {
        code = founding_fail(status, &error);
    } else if (args.node.json) {
        print_json(&identity, &args, &token, text, invite);
    } else {
        print_text(&identity, &args, &token, text, invite);
    }
    sodium_memzero(text, sizeof text);
    sodium_memzero(invite, sizeof invite);
    sodium_memzero(&token, sizeof token);
    identity_close(&identity);
    return code == 0 ? founding_end(&args.service) : code;
}

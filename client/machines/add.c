#include "client/machines/add.h"

#include <string.h>

#include "client/cli/admitting.h"
#include "client/lib/config/sign_in.h"
#include "client/machines/network_check.h"
#include "fly/v1/admin.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/keys.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/json_member.h"

enum { JOIN_TOKEN_S = 600, CALL_MS = 20000, START_MS = 180000, SUSPECT_MS = 20000 };

static bool knows_a_cluster(const struct command *command)
{
    return command->settings.token[0] != '\0' ||
           strcmp(command->settings.addr, SETTINGS_ADDR_DEFAULT) != 0;
}

/* --- checks --- */

/* Returns the answering node's address in `peer`. */
static enum fly_status check_cluster(struct addition *add, struct address_parts *peer,
                                     struct fly_error *error)
{
    struct command *command = add->target.command;

    if (roster_fetch(command, &add->roster, error) != FLY_OK) {
        command_say(command, "to found another cluster instead, add --new");
        return fly_error_wrap(error, "cannot add a machine to %.80s",
                              command->settings.context[0] != '\0' ? command->settings.context
                                                                   : command->settings.addr);
    }
    for (size_t i = 0; i < add->roster.all->n_members; i++) {
        const Fly__V1__Member *node = add->roster.all->members[i];
        if (member_lives(node) && strcmp(node->version_text, FLY_VERSION) != 0) {
            return fly_error_set(error, FLY_UNAVAILABLE,
                                 "%s runs %s, but this release is " FLY_VERSION ": %s", node->name,
                                 node->version_text,
                                 strverscmp(node->version_text, FLY_VERSION) < 0
                                     ? "run 'flyrpc machines upgrade' first"
                                     : "download the cluster's release from its dashboard");
        }
        if (node->self && (!member_endpoint(node->rpc, peer) || address_url_loopback(node->rpc))) {
            return fly_error_set(error, FLY_FAILED_PRECONDITION,
                                 "you are signed in to a cluster on loopback, which other machines "
                                 "cannot join: add --new to found a cluster");
        }
        if (node->self && add->region[0] == '\0') {
            (void)fly_copy_string(add->region, sizeof add->region, node->region);
        }
    }
    if (add->given_name != NULL && node_name_is_taken(add->roster.all, add->given_name)) {
        return fly_error_set(error, FLY_ALREADY_EXISTS,
                             "the cluster has a node named %s: choose another --name, or if that "
                             "node is lost, run 'flyrpc members revoke %s'",
                             add->given_name, add->given_name);
    }
    return FLY_OK;
}

/* The node looks up a host name by itself, so that it can follow a change of address. */
static void check_host_name(struct addition *add)
{
    struct sockaddr_storage address;
    socklen_t size = 0;

    if (add->advertise != NULL && !port_probe_address(add->advertise, 0, &address, &size) &&
        ssh_run(&add->target.ssh, "getent ahosts -- \"$1\"",
                (const char *const[]){add->advertise, NULL}, NULL, NULL) != 0) {
        findings_add(&add->target.findings, "network", FINDING_PROBLEM,
                     "add the name to DNS or to the machine's /etc/hosts, or give an address",
                     "the machine cannot look up its own name %s", add->advertise);
    }
}

/* A machine that was wiped would otherwise join beside its former node, under another name. */
static void check_address_is_free(struct addition *add)
{
    for (size_t i = 0; add->roster.all != NULL && i < add->roster.all->n_members; i++) {
        const Fly__V1__Member *node = add->roster.all->members[i];
        struct address_parts rpc;
        char fix[256];
        if (member_endpoint(node->rpc, &rpc) && rpc.port == ADDRESS_PORT_DEFAULT &&
            strcmp(rpc.host, add->address) == 0) {
            (void)snprintf(fix, sizeof fix,
                           "if this machine replaces that node, run 'flyrpc members revoke %s' "
                           "first, and see docs/guides/MACHINES.md",
                           node->name);
            findings_add(&add->target.findings, "network", FINDING_PROBLEM, fix,
                         "%s is the address of the node %s", add->address, node->name);
        }
    }
}

static enum fly_status check_machine(struct addition *add, struct fly_error *error)
{
    struct target *target = &add->target;
    const bool joins = add->kind == ADDITION_JOINS;
    const char *installed = NULL;
    struct address_parts peer = {.host = ""};

    if (joins && (check_cluster(add, &peer, error) != FLY_OK ||
                  target_inspect(target, peer.host, error) != FLY_OK)) {
        return error->status;
    }
    installed = fly_json_text(target->facts, "package");
    if (strverscmp(installed, target->release->version) > 0) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "%s has Flylight %.60s, which is newer than this release",
                             target->ssh.destination, installed);
    }
    target_say(target, "checking the machine and the network");
    const int64_t ahead_ms =
        joins ? session_wall_ms(&target->command->session) - fly_clock_wall_ms() : 0;
    preflight_machine(target->facts, &target->findings);
    preflight_clock(target->facts, target->asked_ms + ahead_ms, target->answered_ms + ahead_ms,
                    joins ? "the cluster" : "this computer", &target->findings);
    if (add->given_name != NULL) {
        (void)fly_copy_string(add->name, sizeof add->name, add->given_name);
    } else {
        node_name_choose(add->roster.all, fly_json_text(target->facts, "hostname"), add->name);
    }
    if (network_check(target, add->roster.all, add->advertise, add->address, error) != FLY_OK) {
        return error->status;
    }
    if (!findings_have_problem(&target->findings, "disk") &&
        target_check_package(target, error) != FLY_OK) {
        return error->status;
    }
    check_host_name(add);
    check_address_is_free(add);
    return target_judge(target, error);
}

static bool is_revoked(const struct target *target)
{
    const Fly__V1__ListKeysRequest request = FLY__V1__LIST_KEYS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct fly_error error;
    bool found = false;

    if (roster_call(target->command, &rpc_keys_list, &request.base, &reply, &error) == FLY_OK) {
        const Fly__V1__ListKeysReply *keys = (const Fly__V1__ListKeysReply *)reply.message;
        for (size_t i = 0; i < keys->n_revoked && !found; i++) {
            found = strcmp(keys->revoked[i]->id, fly_json_text(target->facts, "node_id")) == 0;
        }
    }
    rpc_reply_fini(&reply);
    return found;
}

/* A node that has just crashed counts as alive for some seconds. */
static enum fly_status check_runs_nowhere_else(void *user, struct fly_error *error)
{
    struct addition *add = user;

    if (roster_fetch(add->target.command, &add->roster, error) != FLY_OK) {
        return FLY_OK;
    }
    const Fly__V1__Member *node = target_member(&add->target, add->roster.all);
    if (node == NULL ||
        (!member_lives(node) && node->state != FLY__V1__MEMBER_STATE__MEMBER_SUSPECT) ||
        ssh_run(&add->target.ssh, "exec systemctl -q is-active flynode.service", NULL, NULL,
                NULL) == 0) {
        return FLY_OK;
    }
    return fly_error_set(error, FLY_FAILED_PRECONDITION,
                         "the node %s is alive at %s, but its service on %s is not running",
                         node->name, node->gossip, add->target.ssh.destination);
}

/* The cluster need not answer, because this node may be its only one. */
static enum fly_status check_may_start(struct addition *add, struct fly_error *error)
{
    struct target *target = &add->target;

    if (!target_is_member(target) || roster_fetch(target->command, &add->roster, error) != FLY_OK) {
        return FLY_OK;
    }
    if (is_revoked(target)) {
        return fly_error_set(
            error, FLY_FAILED_PRECONDITION,
            "%s was the node %s, which is revoked. To add it as a new node, first "
            "run 'sudo apt purge flylight' there, which deletes its apps and volumes",
            target->ssh.destination, add->name);
    }
    if (roster_wait(target->command, SUSPECT_MS, check_runs_nowhere_else, add, error) != FLY_OK) {
        target_say(target, "a copy of a machine must not run beside the original. To add a copy as "
                           "a new node, first run 'sudo apt purge flylight' on the copy");
        return error->status;
    }
    return FLY_OK;
}

/* An option that cannot take effect any more is refused. */
static enum fly_status check_existing(struct addition *add, struct fly_error *error)
{
    const struct target *target = &add->target;

    (void)fly_copy_string(add->name, sizeof add->name, fly_json_text(target->facts, "node"));
    (void)fly_copy_string(add->address, sizeof add->address,
                          fly_json_text(target->facts, "advertise"));
    if (knows_a_cluster(target->command) && !target_is_member(target) && !add->new_cluster) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "%s is the node %s of another cluster. Add --new to sign in to that "
                             "cluster. To reuse the machine, run 'sudo apt purge flylight' there, "
                             "which deletes its apps and volumes",
                             target->ssh.destination, add->name);
    }
    if (add->given_name != NULL && strcmp(add->given_name, add->name) != 0) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "%s is already the node %s, and a node keeps its name",
                             target->ssh.destination, add->name);
    }
    if (strverscmp(fly_json_text(target->facts, "package"), target->release->version) > 0 &&
        !fact_flag(target->facts, "package_configured")) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "%s has the state of a newer Flylight than this release",
                             target->ssh.destination);
    }
    if (check_may_start(add, error) != FLY_OK) {
        return error->status;
    }
    if (add->without_keys && fact_flag(target->facts, "holds_keys")) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "--without-keys: %s is already the node %s, which holds the cluster's "
                             "keys: see docs/reference/KEYS.md to demote it",
                             target->ssh.destination, add->name);
    }
    target_say(target, "is already the node %s", add->name);
    if (add->advertise != NULL || add->region[0] != '\0') {
        target_say(target, "warning: the node keeps its address and region; its settings "
                           "are in /etc/flylight/flynode.json");
    }
    return FLY_OK;
}

/* --- changes --- */

static enum fly_status create_join_token(struct addition *add, struct rpc_reply *reply,
                                         struct fly_error *error)
{
    char *roles[] = {(char[]){"peer"}, (char[]){"edge"}, (char[]){"dash"}, (char[]){"admit"}};
    Fly__V1__CreateJoinTokenRequest request = FLY__V1__CREATE_JOIN_TOKEN_REQUEST__INIT;
    struct command *command = add->target.command;
    struct failure failure = {0};

    request.roles = roles;
    request.n_roles = FLY_ARRAY_COUNT(roles) - add->without_keys;
    request.life_s = JOIN_TOKEN_S;
    request.uses = 1;
    /* The connection may have ended during the installation, and this call is made only once. */
    if (roster_fetch(command, &add->roster, error) != FLY_OK) {
        return error->status;
    }
    command->timeout_ms = command->timeout_ms > CALL_MS ? command->timeout_ms : CALL_MS;
    const enum fly_status status = command_call_admitting(command, &rpc_admin_create_join_token,
                                                          &request.base, reply, &failure);
    if (status != FLY_OK) {
        (void)fly_error_set(error, status, "cannot create a join token: %s", failure.message);
    }
    failure_fini(&failure);
    return status;
}

static void revoke_join_token(struct addition *add, char *id)
{
    Fly__V1__RevokeJoinTokenRequest request = FLY__V1__REVOKE_JOIN_TOKEN_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct fly_error error;

    request.id = id;
    (void)roster_call(add->target.command, &rpc_admin_revoke_join_token, &request.base, &reply,
                      &error);
    rpc_reply_fini(&reply);
}

/* The join token travels on stdin. The token that init prints is dropped unseen. */
static enum fly_status create_node(struct addition *add, struct fly_error *error)
{
    static const char script[] =
        "exec flynode \"$@\" --host --no-start --state /var/lib/flylight >/dev/null";
    const bool joins = add->kind == ADDITION_JOINS;
    char chosen[sizeof "auto:" + PORT_PROBE_ADDRESS_SIZE];
    const char *arguments[12] = {joins ? "join" : "init",
                                 "--name",
                                 add->name,
                                 "--advertise",
                                 add->advertise != NULL ? add->advertise : chosen,
                                 joins ? "-" : "--ttl=1s"};
    struct rpc_reply reply = {0};

    (void)snprintf(chosen, sizeof chosen, "auto:%s", add->address);
    if (add->region[0] != '\0') {
        arguments[6] = "--region";
        arguments[7] = add->region;
    }
    if (joins && create_join_token(add, &reply, error) != FLY_OK) {
        rpc_reply_fini(&reply);
        return error->status;
    }
    const Fly__V1__CreateJoinTokenReply *token =
        (const Fly__V1__CreateJoinTokenReply *)reply.message;
    target_say(&add->target, "%s as %s at %s", joins ? "joining the cluster" : "founding a cluster",
               add->name, add->address);
    const int code =
        ssh_run(&add->target.ssh, script, arguments, joins ? token->token : NULL, NULL);
    if (code != 0 && joins) {
        revoke_join_token(add, token->id);
    }
    rpc_reply_fini(&reply);
    return code == 0 ? FLY_OK
                     : fly_error_set(error, code == SSH_FAILED ? FLY_UNAVAILABLE : FLY_INTERNAL,
                                     "flynode %s failed on %s: see above", arguments[0],
                                     add->target.ssh.destination);
}

static enum fly_status start_node(struct addition *add, struct fly_error *error)
{
    if (ssh_run(&add->target.ssh, "exec systemctl start flynode.service", NULL, NULL, NULL) == 0) {
        return FLY_OK;
    }
    target_show_log(&add->target);
    return fly_error_set(error, FLY_INTERNAL, "the node %s did not start: see its log above",
                         add->name);
}

static enum fly_status use_context(struct command *command, const char *name,
                                   const struct signed_in *in, struct fly_error *error)
{
    session_fini(&command->session);
    command->settings = (struct settings){.addr = ""};
    const enum fly_status status = context_read(name, &command->settings, error);
    (void)fly_copy_string(command->settings.context, sizeof command->settings.context, name);
    memcpy(command->ca_pem, in->ca_pem, sizeof command->ca_pem);
    session_init(&command->session, command->settings.addr, command->settings.token);
    command->session.ca_pem = command->ca_pem;
    return status;
}

/* Root on a key holder may invite anybody. The variable hides root's own contexts. */
static enum fly_status try_sign_in(void *user, struct fly_error *error)
{
    static const char script[] =
        "XDG_CONFIG_HOME=/nonexistent flyrpc invite admin --ttl 10m --timeout 20s --json "
        "--scope regions,launch,run,exec,read,destroy,watch,admin 2>/dev/null";
    static struct signed_in in;
    struct addition *add = user;
    char line[SSH_LINE_SIZE];
    struct failure failure = {0};
    struct invite invite;

    (void)ssh_run(&add->target.ssh, script, NULL, NULL, line);
    json_t *answer = json_loads(line, 0, NULL);
    const char *word = fly_json_text(answer, "invite");
    enum fly_status status = invite_decode(word, &invite, error);
    if (status != FLY_OK) {
        status = fly_error_set(
            error, FLY_UNAVAILABLE, "%s gives no invite, which needs a running key holder: %.150s",
            add->name, fly_json_text(json_object_get(answer, "error"), "message"));
    } else {
        struct address_parts edge = {.port = ADDRESS_PORT_DEFAULT};
        (void)member_endpoint(invite.edges, &edge);
        (void)snprintf(invite.edges, sizeof invite.edges,
                       strchr(add->address, ':') != NULL ? "tls+tcp://[%s]:%u" : "tls+tcp://%s:%u",
                       add->address, edge.port);
        status = sign_in(&invite, word, CALL_MS, &in, &failure);
        status = status != FLY_OK
                     ? fly_error_set(error, status, "cannot sign in: %s", failure.message)
                     : sign_in_save(&in, NULL, add->context, error);
    }
    if (status == FLY_OK) {
        status = use_context(add->target.command, add->context, &in, error);
    }
    explicit_bzero(&in, sizeof in);
    explicit_bzero(line, sizeof line);
    failure_fini(&failure);
    json_decref(answer);
    return status;
}

static bool runs_programs(const Fly__V1__ListMachinesReply *list, const Fly__V1__Member *node)
{
    for (size_t i = 0; i < list->n_machines && node->n_slices > 0; i++) {
        if (list->machines[i]->programs && list->machines[i]->host != NULL &&
            strcmp(list->machines[i]->slice, node->slices[0]->slice) == 0) {
            return true;
        }
    }
    return false;
}

static enum fly_status check_serves(void *user, struct fly_error *error)
{
    struct addition *add = user;
    struct command *command = add->target.command;
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    if (roster_fetch(command, &add->roster, error) != FLY_OK) {
        return error->status;
    }
    const Fly__V1__Member *node = add->kind == ADDITION_EXISTS
                                      ? target_member(&add->target, add->roster.all)
                                      : roster_find(add->roster.all, add->name);
    if (node == NULL || !member_lives(node) || !node->serving) {
        return fly_error_set(error, FLY_UNAVAILABLE, "the node %s does not serve in the cluster",
                             add->name);
    }
    if (!fact_flag(add->target.facts, "is_host") && add->kind == ADDITION_EXISTS) {
        return FLY_OK;
    }
    request.region = node->region;
    enum fly_status status = roster_call(command, &rpc_edge_machines, &request.base, &reply, error);
    if (status == FLY_OK &&
        !runs_programs((const Fly__V1__ListMachinesReply *)reply.message, node)) {
        status = fly_error_set(error, FLY_UNAVAILABLE, "the node %s serves, but cannot run apps",
                               add->name);
    }
    rpc_reply_fini(&reply);
    return status;
}

/* A session that has expired is renewed through the machine. */
static bool is_signed_in(struct addition *add)
{
    struct fly_error error;

    return add->kind == ADDITION_JOINS ||
           (target_is_member(&add->target) &&
            roster_fetch(add->target.command, &add->roster, &error) != FLY_UNAUTHENTICATED);
}

static enum fly_status change(struct addition *add, struct fly_error *error)
{
    struct target *target = &add->target;
    const bool exists = add->kind == ADDITION_EXISTS;

    add->has_changed = true;
    if ((!exists || !fact_flag(target->facts, "package_configured")) &&
        (target_upload(target, error) != FLY_OK || target_install(target, error) != FLY_OK)) {
        return error->status;
    }
    if ((!exists && create_node(add, error) != FLY_OK) || start_node(add, error) != FLY_OK) {
        return error->status;
    }
    const bool signs_in = !is_signed_in(add);
    if (signs_in && exists && !fact_flag(target->facts, "holds_keys")) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "the node %s was started, but holds no keys to sign you in with: add "
                             "a key holder instead, or run 'flyrpc login'",
                             add->name);
    }
    if ((signs_in &&
         roster_wait(target->command, START_MS / 3, try_sign_in, add, error) != FLY_OK) ||
        roster_wait(target->command, START_MS, check_serves, add, error) != FLY_OK) {
        target_show_log(target);
        return error->status;
    }
    target_remember(target, roster_find(add->roster.all, add->name)->id);
    return FLY_OK;
}

enum fly_status addition_run(struct addition *add, struct fly_error *error)
{
    struct target *target = &add->target;

    if (target_open(target, error) != FLY_OK || target_inspect(target, "", error) != FLY_OK) {
        return error->status;
    }
    add->kind = fact_flag(target->facts, "is_node")                     ? ADDITION_EXISTS
                : knows_a_cluster(target->command) && !add->new_cluster ? ADDITION_JOINS
                                                                        : ADDITION_FOUNDS;
    if (add->kind == ADDITION_FOUNDS && add->without_keys) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "--without-keys: the first node must hold the cluster's keys");
    }
    const enum fly_status status =
        add->kind == ADDITION_EXISTS ? check_existing(add, error) : check_machine(add, error);
    return status != FLY_OK || add->plan ? status : change(add, error);
}

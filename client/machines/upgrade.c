#include "client/machines/upgrade.h"

#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "client/apps/app_list.h"
#include "client/machines/old_programs.h"
#include "client/machines/upgrade_plan.h"
#include "fly/v1/standby.rpc.h"
#include "fly/v1/upgrade.rpc.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/json_member.h"
#include "proto/model/cause.h"
#include "proto/model/cluster_version.h"
#include "proto/model/old_member.h"

#define SKIP_HINT                                                                                  \
    "upgrade one release at a time, each with its own flyrpc; or stop all nodes and their VMs, "   \
    "and then run this release's ./install on each machine"

enum { RESTART_MS = 60000 }; /* a node that left more recently may be restarting */

/* --- finding the machines --- */

static struct upgrade_node *node_named(const struct upgrade *upgrade, const char *name)
{
    for (size_t i = 0; i < upgrade->count; i++) {
        if (strcmp(upgrade->nodes[i].name, name) == 0) {
            return &upgrade->nodes[i];
        }
    }
    return NULL;
}

static enum fly_status check_package(struct upgrade_node *node, const Fly__V1__Member *member,
                                     struct fly_error *error)
{
    struct target *target = &node->target;
    const int order = strverscmp(node->from, target->release->version);

    if (node->from[0] == '\0') {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "%s was not installed from the package: replace its programs by hand",
                             node->name);
    }
    if (order > 0) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "%s has %s, which is newer than this release, and may have written "
                             "data that this release cannot read",
                             node->name, node->from);
    }
    if (order == 0 && fact_flag(target->facts, "package_configured") &&
        strcmp(member->version_text, FLY_VERSION) == 0) {
        node->state = UPGRADE_CURRENT;
        return FLY_OK;
    }
    preflight_disk_space(target->facts, true, &target->findings);
    return target_judge(target, error);
}

/* The machine itself says which node it is. `expected` may be NULL. */
static enum fly_status connect_node(struct upgrade *upgrade, const char *destination,
                                    const char *expected, struct fly_error *error)
{
    struct upgrade_node *node = &upgrade->nodes[upgrade->count++];
    struct target *target = &node->target;
    uint8_t claim[sizeof target->claim / 2];

    *target = (struct target){.command = upgrade->command, .release = upgrade->release};
    target->ssh.identity = upgrade->identity;
    if (!upgrade->plan) {
        randombytes_buf(claim, sizeof claim);
        fly_hex_encode(claim, sizeof claim, target->claim);
    }
    (void)fly_copy_string(target->ssh.destination, SSH_DESTINATION_SIZE, destination);
    if (target_open(target, error) != FLY_OK || target_inspect(target, "", error) != FLY_OK) {
        return error->status;
    }
    const char *name = fly_json_text(target->facts, "node");
    const Fly__V1__Member *member = target_member(target, upgrade->roster.all);
    if (!target_is_member(target) || member == NULL) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "%s is not a node of this cluster, installed from the package",
                             destination);
    }
    if (node_named(upgrade, name) != NULL || (expected != NULL && strcmp(name, expected) != 0)) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION, "%s leads to the node %s%s",
                             destination, name, expected != NULL ? "" : " again");
    }
    (void)fly_copy_string(node->name, sizeof node->name, name);
    (void)fly_copy_string(node->from, sizeof node->from, fly_json_text(target->facts, "package"));
    target_remember(target, member->id);
    return check_package(node, member, error);
}

static void destination_of(const struct upgrade *upgrade, const Fly__V1__Member *member,
                           char out[static SSH_DESTINATION_SIZE])
{
    struct address_parts rpc = {.host = ""};

    target_recall(member->id, out);
    if (out[0] == '\0' || upgrade->user != NULL) {
        const char *at = strrchr(out, '@');
        (void)member_endpoint(member->rpc, &rpc);
        if (out[0] != '\0' && strncmp(out, "ssh://", strlen("ssh://")) != 0) {
            (void)fly_copy_string(rpc.host, sizeof rpc.host, at != NULL ? at + 1 : out);
        }
        (void)snprintf(out, SSH_DESTINATION_SIZE, "%s%s%s",
                       upgrade->user != NULL ? upgrade->user : "", upgrade->user != NULL ? "@" : "",
                       rpc.host);
    }
}

static enum fly_status connect_all(struct upgrade *upgrade, struct fly_error *error)
{
    const struct command *command = upgrade->command;
    const Fly__V1__MembersReply *all = upgrade->roster.all;
    char destination[SSH_DESTINATION_SIZE];

    upgrade->nodes = calloc(all->n_members + (size_t)command->word_count, sizeof *upgrade->nodes);
    FLY_CHECK(upgrade->nodes != NULL);
    for (int i = 0; i < command->word_count; i++) {
        if (connect_node(upgrade, command->words[i], NULL, error) != FLY_OK) {
            return error->status;
        }
    }
    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *member = all->members[i];
        if (!member_lives(member) || node_named(upgrade, member->name) != NULL) {
            continue;
        }
        destination_of(upgrade, member, destination);
        if (connect_node(upgrade, destination, member->name, error) != FLY_OK) {
            if (upgrade->nodes[upgrade->count - 1].name[0] == '\0') {
                command_say(command,
                            "to reach %s another way, run 'flyrpc machines upgrade "
                            "USER@HOST', or use --user",
                            member->name);
            }
            return error->status;
        }
    }
    return FLY_OK;
}

static int by_rank(const void *a, const void *b)
{
    const struct upgrade_node *left = a;
    const struct upgrade_node *right = b;

    return left->rank != right->rank ? (left->rank < right->rank ? -1 : 1)
                                     : strcmp(left->name, right->name);
}

static enum fly_status sort_nodes(struct upgrade *upgrade, struct fly_error *error)
{
    const Fly__V1__ListStandbysRequest request = FLY__V1__LIST_STANDBYS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    const enum fly_status status =
        roster_call(upgrade->command, &rpc_standby_list, &request.base, &reply, error);

    for (size_t i = 0; status == FLY_OK && i < upgrade->count; i++) {
        struct upgrade_node *node = &upgrade->nodes[i];
        node->rank = upgrade_rank(roster_find(upgrade->roster.all, node->name),
                                  fly_json_text(node->target.facts, "root_slice"),
                                  (const Fly__V1__ListStandbysReply *)reply.message);
    }
    rpc_reply_fini(&reply);
    qsort(upgrade->nodes, upgrade->count, sizeof *upgrade->nodes, by_rank);
    upgrade->is_planned = status == FLY_OK;
    return status;
}

/* --- one node --- */

struct step {
    struct upgrade *upgrade;
    const struct upgrade_node *restarted; /* NULL: none yet */
    uint64_t generation;                  /* of that node before */
    json_t *states;                       /* of the apps before, by "OWNER/NAME" */
};

static enum fly_status check_apps(struct step *step, struct fly_error *error)
{
    struct command *command = step->upgrade->command;
    struct app_list list = {0};
    struct failure failure = {0};
    char key[256];

    command->session.limits = (struct session_limits){.time_ms = 0};
    enum fly_status status = app_list_records(command, &list, &failure);
    if (status != FLY_OK || list.missing[0] != '\0') {
        status = fly_error_set(error, FLY_UNAVAILABLE, "the state of the apps is unknown: %s",
                               status != FLY_OK ? failure.message : "a slice is silent");
    }
    for (size_t i = 0; status == FLY_OK && i < list.count; i++) {
        const Fly__V1__AppStatus *app = list.apps[i];
        (void)snprintf(key, sizeof key, "%s/%s", app->app->owner, app->app->name);
        if (step->restarted == NULL) {
            (void)json_object_set_new(step->states, key, json_string(app->state));
        } else if (upgrade_has_harmed(fly_json_text(step->states, key), app->state)) {
            status = fly_error_set(error, FLY_UNAVAILABLE, "the app %s is %s: %.150s",
                                   app->app->name, app->state, app->cause);
        }
    }
    failure_fini(&failure);
    app_list_fini(&list);
    return status;
}

static enum fly_status check_cluster(void *user, struct fly_error *error)
{
    struct step *step = user;
    struct roster *roster = &step->upgrade->roster;

    if (roster_fetch(step->upgrade->command, roster, error) != FLY_OK) {
        return error->status;
    }
    if (step->restarted != NULL) {
        const Fly__V1__Member *member = roster_find(roster->all, step->restarted->name);
        if (member == NULL || member->generation == step->generation ||
            strcmp(member->version_text, FLY_VERSION) != 0) {
            return fly_error_set(error, FLY_UNAVAILABLE,
                                 "the cluster has not heard from %s since its restart",
                                 step->restarted->name);
        }
    }
    return upgrade_may_restart(roster->all, error) != FLY_OK ? error->status
                                                             : check_apps(step, error);
}

static enum fly_status upgrade_node(struct upgrade *upgrade, struct upgrade_node *node,
                                    struct fly_error *error)
{
    struct step step = {.upgrade = upgrade, .states = json_object()};
    enum fly_status status =
        roster_wait(upgrade->command, upgrade->wait_ms, check_cluster, &step, error);
    const Fly__V1__Member *member = roster_find(upgrade->roster.all, node->name);

    if (status == FLY_OK && member == NULL) {
        status = fly_error_set(error, FLY_NOT_FOUND, "%s has left the cluster", node->name);
    } else if (status == FLY_OK) {
        step.restarted = node;
        step.generation = member->generation;
        node->state = UPGRADE_FAILED;
        target_say(&node->target, "upgrading %s from %s", node->name, node->from);
        status = target_install(&node->target, error);
        node->state = status == FLY_ABORTED ? UPGRADE_PENDING : node->state;
    }
    if (status == FLY_OK) {
        node->state = UPGRADE_DONE;
        status = roster_wait(upgrade->command, upgrade->wait_ms, check_cluster, &step, error);
    }
    if (status == FLY_OK) {
        target_say(&node->target, "%s serves again", node->name);
    } else if (node->state == UPGRADE_DONE) {
        (void)fly_error_wrap(error, "after the upgrade of %s", node->name);
    }
    json_decref(step.states);
    return status;
}

/* --- all nodes --- */

static enum fly_status check_members(struct upgrade *upgrade, struct fly_error *error)
{
    const Fly__V1__MembersReply *all = upgrade->roster.all;

    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *member = all->members[i];
        if ((member_lives(member) || member->too_old) &&
            upgrade_refuse_skip(member->name, member->version_text, error) != FLY_OK) {
            upgrade->hint = member->too_old ? OLD_MEMBER_STEPS : SKIP_HINT;
            return error->status;
        }
        const bool is_down =
            member->state == FLY__V1__MEMBER_STATE__MEMBER_DEAD ||
            (member->state == FLY__V1__MEMBER_STATE__MEMBER_LEFT && member->since_ms > RESTART_MS);
        if (is_down && roster_find(all, member->name) == member) {
            return fly_error_set(error, FLY_UNAVAILABLE,
                                 "the node %s is down: start it, or if it is lost, run 'flyrpc "
                                 "machines remove %s'",
                                 member->name, member->name);
        }
    }
    return FLY_OK;
}

static enum fly_status check_members_serve(void *user, struct fly_error *error)
{
    struct upgrade *upgrade = user;

    return roster_fetch(upgrade->command, &upgrade->roster, error) != FLY_OK ||
                   upgrade_await_version(upgrade->roster.all, SOFTWARE_PREVIOUS, error) != FLY_OK
               ? error->status
               : upgrade_may_restart(upgrade->roster.all, error);
}

static enum fly_status check_version_rose(void *user, struct fly_error *error)
{
    struct upgrade *upgrade = user;

    return roster_fetch(upgrade->command, &upgrade->roster, error) != FLY_OK
               ? error->status
               : upgrade_await_version(upgrade->roster.all, SOFTWARE_CURRENT, error);
}

static enum fly_status find_old_programs(void *user, struct fly_error *error)
{
    struct upgrade *upgrade = user;
    const Fly__V1__OldProcessesRequest request = FLY__V1__OLD_PROCESSES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    enum fly_status status =
        roster_call(upgrade->command, &rpc_upgrade_old_processes, &request.base, &reply, error);
    const Fly__V1__OldProcessesReply *found = (const Fly__V1__OldProcessesReply *)reply.message;

    if (status == FLY_OK && found->n_unreachable > 0) {
        status = fly_error_set(error, FLY_UNAVAILABLE, "the host %.63s does not list its keepers",
                               found->unreachable[0]);
    } else if (status == FLY_OK) {
        upgrade->old_programs = old_programs_describe(found);
    }
    rpc_reply_fini(&reply);
    return status;
}

/* This client does not talk to an edge that is too old, so it never sees that cluster's members. */
static enum fly_status check_edge(struct upgrade *upgrade, struct fly_error *error)
{
    struct failure failure = {0};
    enum fly_status status = FLY_OK;

    if (session_connect(&upgrade->command->session, upgrade->command->timeout_ms, &failure) !=
            FLY_OK &&
        failure.cause == CAUSE(NEEDS_UPGRADE)) {
        status = fly_error_set(error, FLY_FAILED_PRECONDITION, "%s", failure.message);
        upgrade->hint = SKIP_HINT;
    }
    failure_fini(&failure);
    return status;
}

enum fly_status upgrade_run(struct upgrade *upgrade, struct fly_error *error)
{
    if (check_edge(upgrade, error) != FLY_OK ||
        roster_fetch(upgrade->command, &upgrade->roster, error) != FLY_OK ||
        roster_check_admin(upgrade->command, "an upgrade", error) != FLY_OK ||
        check_members(upgrade, error) != FLY_OK ||
        roster_wait(upgrade->command, upgrade->wait_ms, check_members_serve, upgrade, error) !=
            FLY_OK ||
        connect_all(upgrade, error) != FLY_OK || sort_nodes(upgrade, error) != FLY_OK) {
        return error->status;
    }
    for (size_t i = 0; i < upgrade->count && !upgrade->plan; i++) {
        if (upgrade->nodes[i].state == UPGRADE_PENDING &&
            target_upload(&upgrade->nodes[i].target, error) != FLY_OK) {
            return error->status;
        }
    }
    for (size_t i = 0; i < upgrade->count && !upgrade->plan; i++) {
        if (upgrade->nodes[i].state == UPGRADE_PENDING &&
            upgrade_node(upgrade, &upgrade->nodes[i], error) != FLY_OK) {
            return error->status;
        }
    }
    if (!upgrade->plan && roster_wait(upgrade->command, upgrade->wait_ms, check_version_rose,
                                      upgrade, error) != FLY_OK) {
        return error->status;
    }
    return roster_wait(upgrade->command, upgrade->wait_ms, find_old_programs, upgrade, error);
}

void upgrade_fini(struct upgrade *upgrade)
{
    for (size_t i = 0; i < upgrade->count; i++) {
        target_close(&upgrade->nodes[i].target, session_interrupted());
    }
    free(upgrade->nodes);
    json_decref(upgrade->old_programs);
    roster_fini(&upgrade->roster);
}

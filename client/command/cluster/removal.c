#include "client/command/cluster/removal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/admitting.h"
#include "client/cli/say.h"
#include "client/command/auth/key_change.h"
#include "client/command/cluster/removal_drain.h"
#include "client/command/cluster/successor.h"
#include "client/command/machines_file/file_doubt.h"
#include "client/lib/config/context_edges.h"
#include "client/machines/removal_releases.h"
#include "fly/v1/admin.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    CALL_MS = 20000,
    SETTLE_MS = 60000,
    PROBE_MS = 3000,
    VERDICT_MS = 10000, /* gossip suspects a silent node by then */
    HOST_MS = 8000,
    STAND_IN_MS = 20000,
    LINGER_MS = 10000, /* a host destroys a replaced replica, or sets a moved volume aside */
    CLEAR_MS = 180000, /* includes the lease of a replica with failover */
    PAUSE_MS = 500,
};

/* --- calls --- */

static enum fly_status from_failure(enum fly_status status, struct failure *failure,
                                    const char *what, struct fly_error *error)
{
    if (status != FLY_OK) {
        (void)fly_error_set(error, failure->connected ? status : FLY_UNAVAILABLE, "%s: %.200s",
                            what, failure->message);
    }
    failure_fini(failure);
    return status == FLY_OK ? FLY_OK : error->status;
}

static enum fly_status from_code(struct removal *r, int code, struct fly_error *error)
{
    r->code = code;
    return code == EXIT_DONE ? FLY_OK : fly_error_set(error, FLY_ABORTED, "a step has failed");
}

/* Calls one node. The token goes only to an address that is as safe as the edge's (choices.h). */
static enum fly_status call_node(struct removal *r, const Fly__V1__Member *member,
                                 const struct rpc_method *method, const ProtobufCMessage *request,
                                 int64_t time_ms, struct rpc_reply *reply, struct fly_error *error)
{
    const struct command *command = r->command;
    struct choices choices = {.count = 0};
    struct failure failure = {0};
    struct session session;
    char what[NODE_NAME_TEXT_SIZE + 16];

    (void)snprintf(what, sizeof what, "cannot call %s", member->name);
    (void)choices_add(&choices, choices_url(&command->session.choices));
    choices_tell(&choices, &member->rpc, member->self ? 0 : 1);
    if (!member->self && choices.count == 1 && strcmp(choices.items[0].url, member->rpc) != 0) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "%s: this connection cannot use its address %s", what, member->rpc);
    }
    session_init(&session, choices.items[choices.count - 1].url, command->settings.token);
    session.ca_pem = command->session.ca_pem;
    const enum fly_status status =
        session_call(&session, method, request, time_ms, reply, &failure);
    session_fini(&session);
    return from_failure(status, &failure, what, error);
}

/* The rest of the command, and later commands, need an edge that stays. */
static enum fly_status change_edge(struct removal *r, struct fly_error *error)
{
    struct command *command = r->command;
    const Fly__V1__MembersReply *all = r->survey.cluster.members;
    const char *ca_pem = command->session.ca_pem;
    struct choices choices = {.count = 0};
    struct failure failure = {0};
    char *urls[CHOICES_MAX];
    size_t count = 0;

    for (size_t i = 0; i < all->n_members && count < CHOICES_MAX; i++) {
        const Fly__V1__Member *member = all->members[i];
        if (member_lives(member) && member_has_role(member, "edge") && !member->self) {
            urls[count++] = member->rpc;
        }
    }
    (void)choices_add(&choices, choices_url(&command->session.choices));
    choices_tell(&choices, urls, count);
    choices_told(&choices, r->edges);
    if (r->edges[0] == '\0') {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "this command talks to %s itself: give another edge with --addr",
                             r->node.name);
    }
    session_fini(&command->session);
    session_init(&command->session, r->edges, command->settings.token);
    command->session.ca_pem = ca_pem;
    const enum fly_status status = session_connect(&command->session, CALL_MS, &failure);
    return from_failure(status, &failure, "this computer reaches no other edge", error);
}

/* A removal waits for a quorum, but a plan only reports the present state. */
static bool must_answer_now(const struct removal *r)
{
    return r->only_plans && r->survey.cluster.store != NULL &&
           removal_lacks_quorum(&r->survey.cluster);
}

/* Repeats `check` for as long as it says UNAVAILABLE. */
struct patience {
    struct removal *removal;
    enum fly_status (*check)(struct removal *r, struct fly_error *error);
    enum fly_status status;
};

static enum fly_status try_once(void *user, struct fly_error *error)
{
    struct patience *p = user;

    p->status = p->check(p->removal, error);
    return p->status == FLY_UNAVAILABLE && !must_answer_now(p->removal) ? FLY_UNAVAILABLE : FLY_OK;
}

static enum fly_status await(struct removal *r, int64_t time_ms,
                             enum fly_status (*check)(struct removal *, struct fly_error *),
                             struct fly_error *error)
{
    struct patience p = {.removal = r, .check = check};

    (void)roster_wait(r->command, time_ms, try_once, &p, error);
    return p.status;
}

/* --- checks --- */

static enum fly_status find_node(struct removal *r, struct fly_error *error)
{
    return survey_cluster(&r->survey, r->command, error) != FLY_OK
               ? error->status
               : removal_find(&r->survey.cluster, r->word, &r->node, error);
}

static bool runs(const struct removal *r)
{
    return r->node.state == REMOVAL_LIVE || r->node.state == REMOVAL_DRAINED;
}

/* Surveys the cluster, and notices that the node has died. UNAVAILABLE: it is a suspect. */
static enum fly_status follow_node(struct removal *r, struct fly_error *error)
{
    struct removal_node now = {.state = REMOVAL_LIVE};

    if (survey_cluster(&r->survey, r->command, error) != FLY_OK ||
        (runs(r) && removal_find(&r->survey.cluster, r->node.id, &now, error) != FLY_OK)) {
        return error->status;
    }
    if (now.state != REMOVAL_LIVE) {
        r->node.state = now.state;
        r->node.has_drained = false;
    }
    return FLY_OK;
}

static enum fly_status check_gone(struct removal *r, struct fly_error *error)
{
    if (follow_node(r, error) != FLY_OK) {
        return error->status;
    }
    return runs(r) ? fly_error_set(error, FLY_UNAVAILABLE, "%s does not answer", r->node.name)
                   : FLY_OK;
}

static bool is_silence(enum fly_status status)
{
    return status == FLY_UNAVAILABLE || status == FLY_DEADLINE_EXCEEDED;
}

/* Gossip still calls a node alive for some seconds after its power was cut. If it goes on doing so,
 * only this computer may fail to reach the node. */
static void await_verdict(struct removal *r)
{
    const Fly__V1__Member *member = removal_member(&r->survey.cluster, &r->node);
    const Fly__V1__MembersRequest request = FLY__V1__MEMBERS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct fly_error ignored;

    if (runs(r) && member != NULL && !member->self &&
        is_silence(
            call_node(r, member, &rpc_admin_members, &request.base, PROBE_MS, &reply, &ignored))) {
        (void)await(r, VERDICT_MS, check_gone, &ignored);
    }
    rpc_reply_fini(&reply);
}

/* An edge needs a moment to learn that a node runs programs. */
static enum fly_status survey_with_host(struct removal *r, struct fly_error *error)
{
    const int64_t until_ms = fly_clock_boot_ms() + HOST_MS;

    do {
        if (follow_node(r, error) != FLY_OK) {
            return error->status;
        }
    } while (runs(r) && r->node.slice[0] != '\0' && !must_answer_now(r) &&
             !removal_runs_programs(&r->survey.cluster, &r->node) &&
             !removal_never_hosted(&r->survey.cluster, &r->node) &&
             fly_clock_boot_ms() < until_ms && session_pause(PAUSE_MS));
    return FLY_OK;
}

static enum fly_status check_stand_in(struct removal *r, struct fly_error *error)
{
    const struct removal_cluster *cluster = &r->survey.cluster;

    if (survey_cluster(&r->survey, r->command, error) != FLY_OK) {
        return error->status;
    }
    return removal_expects_stand_in(cluster, &r->node) &&
                   (!removal_has_stand_in(cluster, &r->node) ||
                    strcmp(removal_slice(cluster, r->node.slice)->state, "serving") != 0)
               ? fly_error_set(error, FLY_UNAVAILABLE, "no node has taken over the slice %s",
                               r->node.slice)
               : FLY_OK;
}

/* A takeover that is under way must not cost the slice. If none comes, the losses say so. */
static void await_stand_in(struct removal *r)
{
    struct fly_error ignored;

    if (!runs(r) && !r->lacks_stand_in) {
        r->lacks_stand_in = await(r, STAND_IN_MS, check_stand_in, &ignored) != FLY_OK;
    }
}

static enum fly_status find_losses(struct removal *r, struct fly_error *error)
{
    struct survey *survey = &r->survey;

    if (survey_with_host(r, error) != FLY_OK ||
        removal_check(&survey->cluster, &r->node, error) != FLY_OK) {
        return error->status;
    }
    await_stand_in(r);
    if (follow_node(r, error) != FLY_OK ||
        survey_data(survey, r->command, &r->node, error) != FLY_OK) {
        return error->status;
    }
    return removal_losses(&survey->cluster, &survey->data, &r->node, &r->losses, error);
}

static bool may_keep_machines_file(const struct removal *r)
{
    const Fly__V1__Member *member = removal_member(&r->survey.cluster, &r->node);

    return r->node.state != REMOVAL_STOPPED && r->node.state != REMOVAL_REVOKED &&
           !r->node.is_slice && (member == NULL || member_has_role(member, "peer"));
}

/* Without a known file, the doubt is only a warning, because most such clusters have none. */
static void check_machines_file(struct removal *r)
{
    const struct file_doubt doubt = file_doubt_find(r->command, CALL_MS);

    if (doubt.exists && doubt.version != 0) {
        losses_add(&r->losses, "machines-file", NULL, NULL,
                   "any version of the machines file after %llu, which too few peers answer to "
                   "rule out: start the peers that are down, or apply your latest file afterwards",
                   (unsigned long long)doubt.version);
    } else if (doubt.exists && !r->has_warned_of_file) {
        r->has_warned_of_file = true;
        file_doubt_warn(r->command, doubt, r->node.name);
    }
}

static enum fly_status check_losses(struct removal *r, struct fly_error *error)
{
    size_t count = 0;

    r->has_unaccepted = false;
    if (await(r, SETTLE_MS, find_losses, error) != FLY_OK) {
        return error->status;
    }
    if (may_keep_machines_file(r)) {
        check_machines_file(r);
    }
    if (r->node.state == REMOVAL_REVOKED && r->installed == UNINSTALL_FOUND) {
        losses_add(&r->losses, "unchecked", NULL, NULL,
                   "whatever the disk of %s has: the node is revoked, so it cannot list its data",
                   r->node.name);
    }
    for (size_t i = 0; i < r->uncopied.count; i++) {
        losses_add(&r->losses, r->uncopied.items[i].name, NULL, NULL, "%s",
                   r->uncopied.items[i].text);
    }
    for (size_t i = 0; i < r->losses.count; i++) {
        count += removal_accepts(r, &r->losses.items[i]) ? 0 : 1;
    }
    r->has_unaccepted = count > 0;
    return count == 0 ? FLY_OK
                      : fly_error_set(error, FLY_FAILED_PRECONDITION,
                                      "%s was not removed, because of %zu loss%s that you have not "
                                      "accepted",
                                      r->node.name, count, count == 1 ? "" : "es");
}

static void warn_of_last_key_holder(const struct removal *r)
{
    const char *holder = removal_last_key_holder(&r->survey.cluster, &r->node);

    if (holder != NULL && r->node.state != REMOVAL_REVOKED && !r->node.is_slice) {
        command_say(
            r->command,
            "without %s, only %s holds the cluster's keys, and its loss would end joins, "
            "removals and new tokens: run 'flyrpc cluster keys share NODE' for another peer",
            r->node.name, holder);
    }
}

enum fly_status removal_prepare(struct removal *r, struct fly_error *error)
{
    if (survey_cluster(&r->survey, r->command, error) != FLY_OK ||
        roster_check_admin(r->command, "removing a machine", error) != FLY_OK ||
        await(r, SETTLE_MS, find_node, error) != FLY_OK) {
        return error->status;
    }
    if (!r->node.is_slice && strcmp(r->word, r->node.name) != 0 &&
        strcmp(r->word, r->node.id) != 0) {
        command_say(r->command, "%s is the machine of the peer %s: this removes that peer", r->word,
                    r->node.name);
    }
    warn_of_last_key_holder(r);
    const Fly__V1__Member *member = removal_member(&r->survey.cluster, &r->node);
    if (member != NULL && member->self &&
        (await(r, SETTLE_MS, find_losses, error) != FLY_OK || change_edge(r, error) != FLY_OK)) {
        return error->status;
    }
    await_verdict(r);
    r->command->session.patient = true;
    if (r->target.ssh.destination[0] != '\0' &&
        uninstall_open(&r->target, &r->node, &r->installed, error) != FLY_OK) {
        return error->status;
    }
    return check_losses(r, error);
}

/* --- the drain, and a live node --- */

static enum fly_status drain(struct removal *r, struct fly_error *error)
{
    if (from_code(r, removal_drain(r), error) != FLY_OK) {
        return error->status;
    }
    r->node.has_drained = true;
    if (r->node.state != REMOVAL_LIVE || r->node.slice[0] == '\0') {
        return FLY_OK;
    }
    r->node.state = REMOVAL_DRAINED;
    const int64_t until_ms = fly_clock_boot_ms() + LINGER_MS;
    while (check_losses(r, error) != FLY_OK) {
        if (!r->has_unaccepted || fly_clock_boot_ms() >= until_ms || !session_pause(PAUSE_MS)) {
            return error->status;
        }
    }
    return FLY_OK;
}

static enum fly_status copy_releases(struct removal *r, struct fly_error *error)
{
    if (runs(r) &&
        removal_releases_copy(r->command, &r->survey, &r->node, &r->uncopied, error) != FLY_OK) {
        return error->status;
    }
    return r->uncopied.count > 0 ? check_losses(r, error) : FLY_OK;
}

static enum fly_status check_stopped(struct removal *r, struct fly_error *error)
{
    struct removal_node now;

    if (survey_cluster(&r->survey, r->command, error) != FLY_OK ||
        removal_find(&r->survey.cluster, r->node.id, &now, error) != FLY_OK) {
        return error->status;
    }
    return now.state == REMOVAL_LIVE
               ? fly_error_set(error, FLY_UNAVAILABLE, "%s has not stopped", r->node.name)
               : FLY_OK;
}

/* The caller frees the array, which borrows the names. */
static void list_lost_waiters(const struct removal *r, Fly__V1__LeaveRequest *request)
{
    static const char kind[] = "waiter:";

    request->lost_waiters = (char **)calloc(json_object_size(r->accepted) + 1, sizeof(char *));
    FLY_CHECK(request->lost_waiters != NULL);
    for (void *at = json_object_iter(r->accepted); at != NULL;
         at = json_object_iter_next(r->accepted, at)) {
        const char *name = json_object_iter_key(at);
        if (strncmp(name, kind, strlen(kind)) == 0) {
            request->lost_waiters[request->n_lost_waiters++] =
                (char *)(uintptr_t)name + strlen(kind);
        }
    }
}

/* A node that has died meanwhile needs no stop. */
static enum fly_status stop(struct removal *r, struct fly_error *error)
{
    const Fly__V1__Member *member = removal_member(&r->survey.cluster, &r->node);
    Fly__V1__LeaveRequest request = FLY__V1__LEAVE_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct fly_error ignored;

    if (member == NULL) {
        return fly_error_set(error, FLY_ABORTED, "%s has left the cluster", r->node.name);
    }
    command_step(r->command, "stop_node", r->node.name, "stopping %s", r->node.name);
    context_edges_learn(&r->command->settings, &r->command->session);
    request.node = r->node.id;
    list_lost_waiters(r, &request);
    const enum fly_status status =
        call_node(r, member, &rpc_admin_leave, &request.base, CALL_MS, &reply, error);
    /* The node may close the connection before its reply has left. */
    const bool may_stop = status == FLY_OK || (status == FLY_UNAVAILABLE && reply.sent);
    r->survey.has_refused_waiters = status == FLY_FAILED_PRECONDITION && reply.sent;
    rpc_reply_fini(&reply);
    free((void *)request.lost_waiters);
    if (r->survey.has_refused_waiters) {
        const struct fly_error refusal = *error;
        return check_losses(r, error) != FLY_OK ? error->status : (*error = refusal).status;
    }
    if (!may_stop) {
        return is_silence(status) && await(r, VERDICT_MS, check_gone, &ignored) == FLY_OK ? FLY_OK
                                                                                          : status;
    }
    r->has_changed = true;
    r->is_cordoned = false;
    r->node.state = REMOVAL_STOPPED;
    return await(r, SETTLE_MS, check_stopped, error);
}

/* --- the slice --- */

static enum fly_status forget_slice(struct removal *r, struct fly_error *error)
{
    Fly__V1__ForgetSliceRequest request = FLY__V1__FORGET_SLICE_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    request.slice = r->ending;
    r->command->session.limits = (struct session_limits){.time_ms = 0};
    const enum fly_status status = command_call_admitting(r->command, &rpc_admin_forget_slice,
                                                          &request.base, &reply, &failure);
    rpc_reply_fini(&reply);
    return from_failure(status, &failure, "cannot forget the node's slice", error);
}

/* NULL: no live node leads the slice. */
static const Fly__V1__Member *find_leader(const struct removal *r)
{
    const Fly__V1__SliceInfo *slice = removal_slice(&r->survey.cluster, r->ending);
    const Fly__V1__Member *leader =
        slice != NULL ? roster_find(r->survey.cluster.members, slice->owner) : NULL;

    return leader != NULL && member_lives(leader) ? leader : NULL;
}

static enum fly_status require_leader(const struct removal *r, struct fly_error *error)
{
    return find_leader(r) != NULL ? FLY_OK
                                  : fly_error_set(error, FLY_UNAVAILABLE,
                                                  "no node has taken over the slice %s", r->ending);
}

static enum fly_status check_led(struct removal *r, struct fly_error *error)
{
    return survey_cluster(&r->survey, r->command, error) != FLY_OK ? error->status
                                                                   : require_leader(r, error);
}

/* Leadership may move between the survey and the call, so any refusal is tried again. */
static enum fly_status clear_slice(struct removal *r, struct fly_error *error)
{
    Fly__V1__ClearSliceRequest request = FLY__V1__CLEAR_SLICE_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.slice = r->ending;
    request.retire = r->retires;
    request.even_if_retired = r->clears_retired;
    if (survey_cluster(&r->survey, r->command, error) != FLY_OK) {
        return error->status;
    }
    const Fly__V1__SliceInfo *slice = removal_slice(&r->survey.cluster, r->ending);
    if (slice != NULL && strcmp(slice->state, "forgotten") == 0) {
        return FLY_OK; /* it has retired with nothing left */
    }
    enum fly_status status = require_leader(r, error);
    if (status == FLY_OK) {
        status = call_node(r, find_leader(r), &rpc_admin_clear_slice, &request.base, CALL_MS,
                           &reply, error);
    }
    if (status == FLY_OK && slice != NULL &&
        (((const Fly__V1__ClearSliceReply *)reply.message)->machines > 0 ||
         (r->retires ? !slice->retired || slice->left_behind : slice->machines > 0))) {
        status = fly_error_set(error, FLY_UNAVAILABLE,
                               "the cluster still lists the VMs of the slice %s", r->ending);
    }
    rpc_reply_fini(&reply);
    if (status == FLY_FAILED_PRECONDITION) {
        status = error->status = FLY_UNAVAILABLE;
    }
    return status;
}

/* The home of text keys comes last, because clearing it renews the survey. */
static enum fly_status end_retired_slices(struct removal *r, struct fly_error *error)
{
    const Fly__V1__SlicesReply *all = r->survey.cluster.slices;
    char home_of_keys[REMOVAL_SLICE_SIZE] = "";

    for (size_t i = 0; i < all->n_slices; i++) {
        if (!removal_ends_slice(&r->survey.cluster, &r->node, all->slices[i])) {
            continue;
        }
        (void)fly_copy_string(r->ending, sizeof r->ending, all->slices[i]->slice);
        if (all->slices[i]->records_keys) {
            memcpy(home_of_keys, r->ending, sizeof home_of_keys);
        } else if (await(r, SETTLE_MS, forget_slice, error) != FLY_OK) {
            return error->status;
        }
    }
    memcpy(r->ending, home_of_keys, sizeof r->ending);
    r->clears_retired = true;
    return r->ending[0] != '\0' ? await(r, CLEAR_MS, clear_slice, error) : FLY_OK;
}

/* --- the keys --- */

static enum fly_status change_keys(struct removal *r, Fly__V1__KeyChange what, const char *node,
                                   key_change_step *step, struct fly_error *error)
{
    struct key_change change = {.what = what, .node = node, .step = step};

    r->command->session.limits = (struct session_limits){.time_ms = 0};
    const int code = key_change_run(r->command, &change);
    key_change_fini(&change);
    return from_code(r, code, error);
}

/* A repeated revocation changes nothing, and waits for the rotation of the gossip key. */
static enum fly_status revoke_node(struct removal *r, struct fly_error *error)
{
    if (r->node.state != REMOVAL_REVOKED) {
        command_step(r->command, "revoke_node", r->node.name, "revoking %s", r->node.name);
    }
    return change_keys(r, FLY__V1__KEY_CHANGE__KEY_CHANGE_REVOKE,
                       r->node.id[0] != '\0' ? r->node.id : r->node.name, key_revoke_step, error);
}

/* The previous key stays accepted, so nobody is signed out. */
static enum fly_status rotate_token_key(struct removal *r, bool *rotated, struct fly_error *error)
{
    if (survey_cluster(&r->survey, r->command, error) != FLY_OK) {
        return error->status;
    }
    const Fly__V1__ListKeysReply *keys = r->survey.cluster.keys;
    const Fly__V1__ClusterKey *active = key_active(keys->token_keys, keys->n_token_keys);
    if (active == NULL || !active->exposed) {
        return FLY_OK;
    }
    if (change_keys(r, FLY__V1__KEY_CHANGE__KEY_CHANGE_ROTATE_TOKEN, NULL, key_rotate_token_step,
                    error) != FLY_OK) {
        return error->status;
    }
    key_warn_of_webhooks(r->command);
    *rotated = true;
    return FLY_OK;
}

/* A slice is forgotten before the revocation, after which gossip no longer says whose it is. It is
 * cleared or retired afterwards, when its node cannot take it back. */
static enum fly_status dismiss(struct removal *r, struct fly_error *error)
{
    const enum slice_fate fate = removal_slice_fate(&r->survey.cluster, &r->node);
    const bool stays = fate == SLICE_CLEARED || fate == SLICE_RETIRED;
    const bool was_retired = stays && removal_slice(&r->survey.cluster, r->node.slice)->retired;

    r->has_changed = true;
    if (end_retired_slices(r, error) != FLY_OK) {
        return error->status;
    }
    memcpy(r->ending, r->node.slice, sizeof r->ending);
    r->retires = fate == SLICE_RETIRED;
    r->clears_retired = was_retired;
    if (stays && await(r, SETTLE_MS, check_led, error) != FLY_OK) {
        return error->status;
    }
    r->is_cordoned = false;
    if ((r->installed == UNINSTALL_FOUND && uninstall_mark(&r->target, error) != FLY_OK) ||
        (fate == SLICE_FORGOTTEN && await(r, SETTLE_MS, forget_slice, error) != FLY_OK) ||
        (!r->node.is_slice && revoke_node(r, error) != FLY_OK)) {
        return error->status;
    }
    if (fate == SLICE_FORGOTTEN) {
        successor_await(r->command);
    }
    if (r->retires) {
        command_step(r->command, "retire_slice", r->ending, "retiring the slice %s", r->ending);
    }
    return stays ? await(r, CLEAR_MS, clear_slice, error) : FLY_OK;
}

static bool will_retire(const struct removal *r)
{
    return removal_slice_fate(&r->survey.cluster, &r->node) == SLICE_RETIRED;
}

/* Another removal or a failure may have taken the room for the slice since the drain, which has
 * left the file's machines open. They would take launches until the slice is forgotten. */
static enum fly_status drain_if_fate_changed(struct removal *r, bool was_to_retire,
                                             struct fly_error *error)
{
    if (!was_to_retire || will_retire(r)) {
        return FLY_OK;
    }
    r->node.has_drained = false;
    return drain(r, error) != FLY_OK ? error->status : check_losses(r, error);
}

enum fly_status removal_run(struct removal *r, struct fly_error *error)
{
    enum fly_status status = FLY_OK;
    bool rotated = false;
    const bool was_to_retire = will_retire(r);

    if (drain(r, error) != FLY_OK ||
        (runs(r) && (removal_await_holders(r, error) != FLY_OK ||
                     copy_releases(r, error) != FLY_OK || stop(r, error) != FLY_OK))) {
        return error->status;
    }
    /* A queue may have arrived, and a person may have taken long to confirm. */
    if (check_losses(r, error) != FLY_OK ||
        drain_if_fate_changed(r, was_to_retire, error) != FLY_OK ||
        removal_await_holders(r, error) != FLY_OK || dismiss(r, error) != FLY_OK ||
        rotate_token_key(r, &rotated, error) != FLY_OK) {
        return error->status;
    }
    if (r->installed != UNINSTALL_NOTHING) {
        status = uninstall_run(&r->target, error);
        r->has_uninstalled = status == FLY_OK;
    }
    if (rotated && !r->has_uninstalled) {
        command_say(r->command,
                    "%s has the previous token key, which stays valid: if someone else may have "
                    "its disk, run 'flyrpc cluster keys retire', which signs other users out",
                    r->node.name);
    }
    return status;
}

void removal_fini(struct removal *r)
{
    if (r->target.ssh.destination[0] != '\0') {
        target_close(&r->target, false);
    }
    survey_fini(&r->survey);
    free(r->losses.items);
    free(r->uncopied.items);
    json_decref(r->accepted);
}

#include "client/command/auth/key_change.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/admitting.h"
#include "client/cli/print.h"
#include "client/lib/output/shape.h"
#include "fly/v1/keys.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { POLL_MS = 200, WAIT_MS = 120000, NAMES_SIZE = 200, LINE_SIZE = 400 };

const Fly__V1__ClusterKey *key_active(Fly__V1__ClusterKey *const *keys, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(keys[i]->state, "active") == 0) {
            return keys[i];
        }
    }
    return NULL;
}

static const char *gossip_step(const Fly__V1__ListKeysReply *list)
{
    if (list->n_gossip_keys <= 1) {
        return NULL;
    }
    return strcmp(list->gossip_keys[0]->state, "staged") == 0 ? "distributing the new gossip key"
                                                              : "switching to the new gossip key";
}

static const Fly__V1__RevokedNode *find_revoked(const Fly__V1__ListKeysReply *list, const char *id)
{
    for (size_t i = 0; i < list->n_revoked; i++) {
        if (strcmp(list->revoked[i]->id, id) == 0) {
            return list->revoked[i];
        }
    }
    return NULL;
}

const char *key_revoke_step(const Fly__V1__ListKeysReply *list,
                            const Fly__V1__ChangeKeysReply *change)
{
    for (size_t i = 0; i < change->n_nodes; i++) {
        if (find_revoked(list, change->nodes[i]) == NULL) {
            return "distributing the revocation";
        }
    }
    return gossip_step(list);
}

/* The edge that lists may not have heard of the change yet. */
static bool has_arrived(Fly__V1__ClusterKey *const *keys, size_t count, const char *id)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(keys[i]->id, id) == 0) {
            return true;
        }
    }
    return false;
}

const char *key_rotate_gossip_step(const Fly__V1__ListKeysReply *list,
                                   const Fly__V1__ChangeKeysReply *change)
{
    return has_arrived(list->gossip_keys, list->n_gossip_keys, change->key)
               ? gossip_step(list)
               : "distributing the new gossip key";
}

const char *key_rotate_token_step(const Fly__V1__ListKeysReply *list,
                                  const Fly__V1__ChangeKeysReply *change)
{
    if (!has_arrived(list->token_keys, list->n_token_keys, change->key) ||
        strcmp(list->token_keys[0]->state, "staged") == 0) {
        return "distributing the new token key";
    }
    for (size_t i = 0; i < list->n_nodes; i++) {
        if (list->nodes[i]->alive && list->nodes[i]->admits && !list->nodes[i]->has_token_key) {
            return "switching to the new token key";
        }
    }
    return NULL;
}

void key_warn_of_webhooks(const struct command *command)
{
    command_say(command, "any followed branch now has a new webhook secret, which `flyrpc follow "
                         "webhook APP` shows");
}

/* True: the change is complete on all live nodes. Otherwise `line` says what is missing. */
static bool describe(const struct key_change *change, char line[static LINE_SIZE])
{
    const Fly__V1__ListKeysReply *list = (const void *)change->list.message;
    const char *step = change->step(list, (const void *)change->changed.message);
    char behind[NAMES_SIZE] = "";
    size_t live = 0;
    size_t current = 0;

    for (size_t i = 0; i < list->n_nodes; i++) {
        const Fly__V1__KeyNode *node = list->nodes[i];
        const size_t used = strlen(behind);
        live += node->alive ? 1 : 0;
        current += node->alive && node->current;
        if (node->alive && !node->current) {
            (void)snprintf(behind + used, sizeof behind - used, "%s%s",
                           used > 0 ? ", " : "; waiting for ", node->name);
        }
    }
    (void)snprintf(line, LINE_SIZE, "%s: %zu of %zu nodes%s",
                   step != NULL ? step : "confirming the change", current, live, behind);
    return step == NULL && current == live;
}

static int give_up(const struct command *command, const char *line)
{
    struct failure failure = {.status = FLY_DEADLINE_EXCEEDED, .connected = true};

    (void)snprintf(failure.message, sizeof failure.message, "the change is not complete: %s", line);
    (void)snprintf(failure.hint, sizeof failure.hint,
                   "the cluster continues by itself; `flyrpc cluster keys` shows its state");
    return command_fail_as(command, &failure, EXIT_TRY_AGAIN);
}

/* The edge may restart or be revoked meanwhile, so only a refused token ends the wait early. */
static int watch(struct command *command, struct key_change *change)
{
    const Fly__V1__ListKeysRequest request = FLY__V1__LIST_KEYS_REQUEST__INIT;
    const int64_t until_ms = fly_clock_boot_ms() +
                             (command->timeout_given_ms != 0 ? command->timeout_given_ms : WAIT_MS);
    char shown[LINE_SIZE] = "";
    char line[LINE_SIZE] = "";

    command->session.limits = (struct session_limits){.time_ms = 0};
    do {
        struct failure failure = {0};
        rpc_reply_fini(&change->list);
        const enum fly_status status =
            session_call_again(&command->session, &rpc_keys_list, &request.base,
                               command->timeout_ms, &change->list, &failure);
        if (status == FLY_UNAUTHENTICATED || status == FLY_PERMISSION_DENIED) {
            command_say(command, "the change was made, but its progress cannot be shown");
            const int code = command_fail(command, &failure);
            failure_fini(&failure);
            return code;
        }
        (void)snprintf(line, sizeof line, "%.300s", failure.message);
        failure_fini(&failure);
        if (status == FLY_OK && describe(change, line)) {
            return EXIT_DONE;
        }
        if (strcmp(line, shown) != 0) {
            command_say(command, "%s", line);
            memcpy(shown, line, sizeof shown);
        }
    } while (fly_clock_boot_ms() < until_ms && session_pause(POLL_MS));
    return give_up(command, line);
}

int key_change_run(struct command *command, struct key_change *change)
{
    Fly__V1__ChangeKeysRequest request = FLY__V1__CHANGE_KEYS_REQUEST__INIT;
    struct failure failure = {0};
    int code = EXIT_DONE;

    request.change = change->what;
    request.node = (char *)(uintptr_t)(change->node != NULL ? change->node : "");
    request.force = change->force;
    if (command_call_admitting(command, &rpc_keys_change, &request.base, &change->changed,
                               &failure) == FLY_OK) {
        code = watch(command, change);
    } else {
        command_explain_old(command, &failure);
        code = command_fail(command, &failure);
    }
    failure_fini(&failure);
    return code;
}

void key_change_report(const struct command *command, const struct key_change *change,
                       json_t *result, const char *line)
{
    const Fly__V1__ListKeysReply *list = (const void *)change->list.message;
    json_t *down = json_array();

    for (size_t i = 0; i < list->n_nodes; i++) {
        if (!list->nodes[i]->alive) {
            command_say(command, "%s is down, and will fetch the change when it starts",
                        list->nodes[i]->name);
            FLY_CHECK(json_array_append_new(down, shape_text(list->nodes[i]->name)) == 0);
        }
    }
    FLY_CHECK(json_object_set_new(result, "down", down) == 0);
    if (command->json) {
        command_put_json(result);
    } else {
        json_decref(result);
        (void)puts(line);
    }
}

void key_change_fini(struct key_change *change)
{
    rpc_reply_fini(&change->changed);
    rpc_reply_fini(&change->list);
}

/* flyrpc store (also: replicas) - the etcd members, and which nodes may fail. */
#include <stdio.h>

#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/store/rescue.h"
#include "client/command/volume/suspension.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_reply.h"
#include "client/lib/output/text.h"
#include "fly/v1/council.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/store_health.h"

enum { LOCAL_MS = 60000, LOCAL_POLL_MS = 250, LOCAL_QUIET_POLLS = 12 };

static void put_table(const Fly__V1__ReplicasReply *reply)
{
    static const struct table_column columns[] = {{"NODE", false}, {"SLICES", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    char line[RPC_TEXT_SIZE];

    for (size_t i = 0; i < reply->n_replicas; i++) {
        const Fly__V1__Replica *r = reply->replicas[i];
        FLY_CHECK(table_add(table, (const char *const[]){r->node, r->up ? "all" : "silent"}));
    }
    if (reply->n_replicas > 0) {
        table_print(table, stdout);
    }
    table_destroy(table);
    for (size_t i = 0; i < reply->n_slices && reply->n_replicas > 0; i++) {
        const Fly__V1__SharedSlice *s = reply->slices[i];
        if (!s->together) {
            (void)snprintf(line, sizeof line, "slice %s is stored only on %s", s->slice, s->node);
            text_clean(line, line, sizeof line);
            (void)puts(line);
        }
    }
    (void)puts(reply->summary);
    if (reply->obstacle[0] != '\0') {
        (void)snprintf(line, sizeof line, "Warning: %s.\nTo fix: %s", reply->obstacle,
                       reply->obstacle_hint);
        (void)puts(line);
    }
    if (reply->n_suspended_apps > 0) {
        suspension_names(reply->suspended_apps, reply->n_suspended_apps, line);
        (void)printf("The failover of %s is suspended until %s.\n", line,
                     reply->store != NULL && reply->store->state == STORE_STATE(UNAVAILABLE)
                         ? "etcd has a quorum again"
                         : "three nodes replicate their slices");
    }
}

static int list(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc cluster store list",
        .doc = "Shows which nodes run an etcd member, and which nodes may fail.\v"
               "Needs a token with scope read.",
    };
    Fly__V1__ReplicasRequest request = FLY__V1__REPLICAS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (command_call(&command, &rpc_council_replicas, &request.base, false, &reply, &code) ==
        FLY_OK) {
        const Fly__V1__ReplicasReply *message = (const Fly__V1__ReplicasReply *)reply.message;
        if (command.json) {
            command_put_json(shape_store(reply.message));
        } else {
            put_table(message);
        }
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

static void warn_of_choice(const struct command *command, const Fly__V1__SettleReply *reply,
                           bool home)
{
    char names[SUSPENSION_NAMES_SIZE];

    suspension_names(reply->failover_apps, reply->n_failover_apps, names);
    if (reply->n_failover_apps > 0) {
        command_say(
            command,
            home ? "the failover of %s is suspended first, until `flyrpc cluster store together`"
                 : "the failover of %s resumes once the slices are replicated",
            names);
    }
    if (reply->warning[0] != '\0') {
        command_say(command, "%s", reply->warning);
    }
}

/* A running node whose slice is in etcd; NULL: there is none. */
static const char *find_mover(const Fly__V1__ReplicasReply *store)
{
    for (size_t i = 0; i < store->n_slices; i++) {
        if (store->slices[i]->together && store->slices[i]->node_runs) {
            return store->slices[i]->node;
        }
    }
    return NULL;
}

/* A node that stops does not finish the move, so a shutdown must not follow the command too soon.
 * A token without the scope read cannot follow the move. */
static int await_local(struct command *command)
{
    const Fly__V1__ReplicasRequest request = FLY__V1__REPLICAS_REQUEST__INIT;
    const int64_t until_ms = fly_clock_boot_ms() + LOCAL_MS;
    struct failure failure = {0};
    enum fly_status status = FLY_OK;
    char late[RPC_TEXT_SIZE];

    for (unsigned polls = 1; status == FLY_OK; polls++) {
        struct rpc_reply reply = {0};
        status = command_try(command, &rpc_council_replicas, &request.base, &reply, &failure);
        const char *mover =
            status == FLY_OK ? find_mover((const Fly__V1__ReplicasReply *)reply.message) : NULL;
        if (mover != NULL && fly_clock_boot_ms() >= until_ms) {
            (void)snprintf(late, sizeof late,
                           "the slice of %.63s is still in etcd; `flyrpc doctor` shows why", mover);
            status = failure_set(&failure, FLY_UNAVAILABLE, late);
        } else if (mover != NULL && polls == LOCAL_QUIET_POLLS) {
            command_say(command, "waiting for the slice of %.63s to move", mover);
        }
        rpc_reply_fini(&reply);
        if (mover == NULL) {
            break;
        }
        (void)session_pause(LOCAL_POLL_MS);
    }
    const int code = status == FLY_OK || status == FLY_PERMISSION_DENIED
                         ? EXIT_DONE
                         : command_fail_as(command, &failure, EXIT_TRY_AGAIN);
    failure_fini(&failure);
    return code;
}

static void put_settled(const struct command *command, bool home)
{
    if (command->json) {
        command_put_json(json_pack("{s:b}", "together", !home));
    } else {
        (void)puts(home ? "each slice moves back to its own node"
                        : "slices are replicated when there are three or more nodes");
    }
}

static int settle(int argc, char **argv, bool home)
{
    const struct command_spec spec = {
        .name = home ? "flyrpc cluster store local" : "flyrpc cluster store together",
        .doc = home ? "Moves each slice back to its own node, regardless of cluster size.\v"
                      "Waits for the move, during which launches continue, and names the slices "
                      "that stay in etcd. The failover of apps is suspended until "
                      "`flyrpc cluster store together`. Needs a token with scope admin."
                    : "Replicates slices in etcd again when the cluster has three or more nodes.\v"
                      "Needs a token with scope admin.",
    };
    Fly__V1__SettleRequest request = FLY__V1__SETTLE_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    request.home = home;
    if (command_call(&command, &rpc_council_settle, &request.base, true, &reply, &code) == FLY_OK) {
        command_did(&command, home ? "replication was turned off" : "replication was turned on");
        warn_of_choice(&command, (const Fly__V1__SettleReply *)reply.message, home);
        code = home ? await_local(&command) : EXIT_DONE;
        if (code == EXIT_DONE) {
            put_settled(&command, home);
        }
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

static int local(int argc, char **argv)
{
    return settle(argc, argv, true);
}

static int together(int argc, char **argv)
{
    return settle(argc, argv, false);
}

COMMAND_MAIN(command_replicas)
{
    static const struct command_entry commands[] = {
        {"list", list, "Show the etcd members, and which nodes may fail", NULL},
        {"local", local, "Move each slice back to its own node", NULL},
        {"together", together, "Replicate the slices in etcd again", NULL},
        {"rescue", store_rescue, "Continue from one member when the quorum is lost", NULL},
    };

    return command_dispatch("flyrpc cluster store",
                            "Manages etcd, which replicates the cluster's state.", commands,
                            FLY_ARRAY_COUNT(commands), argc, argv);
}

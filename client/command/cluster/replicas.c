/* flyrpc store (also: replicas) - the etcd members, and which nodes may fail. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/volume/suspension.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_reply.h"
#include "client/lib/output/text.h"
#include "fly/v1/council.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"
#include "proto/model/store_health.h"

enum { LOCAL_MS = 60000, LOCAL_POLL_MS = 250, LOCAL_QUIET_POLLS = 12 };
enum { KEY_YES = 1, RESCUE_MS = 60000 };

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
        (void)usleep(LOCAL_POLL_MS * 1000);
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

static void put_rescued(const struct command *command, const Fly__V1__RescueReply *reply,
                        const char *lost)
{
    char time[FLY_TIME_TEXT_SIZE];

    if (command->json) {
        command_put_json(json_pack("{s:o,s:o,s:o}", "lost", shape_text(reply->lost), "node",
                                   reply->node[0] != '\0' ? shape_text(reply->node) : json_null(),
                                   "copy_time", shape_time_or_null(reply->written_at_ms)));
    } else {
        (void)printf("one etcd member remains; the members on %s were permanently removed\n", lost);
    }
    if (reply->written_at_ms != 0) {
        fly_time_format(reply->written_at_ms, time);
        command_say(command,
                    "the store continues from the copy on %s, which last changed at %s; any later "
                    "launch, destroy or other change is lost",
                    reply->node, time);
    } else if (reply->node[0] != '\0') {
        command_say(command, "all slices are on their own nodes, so nothing of them is lost");
    }
    if (reply->lost[0] != '\0') {
        command_say(command, "if a node is permanently lost: flyrpc machines remove NAME");
    }
}

/* A person types the word. */
static bool confirmed(struct command *command)
{
    char line[64] = "";

    command_say(command, "this permanently removes the etcd members that are unreachable now");
    (void)fputs("Changes that only those members have are lost: their last writes, or all\n"
                "since the remaining peers stopped, if those stopped first. Apps with failover\n"
                "then continue from the copies on the remaining hosts, which may be as old.\n"
                "If one of those members may come back, wait for it instead. If it is only cut\n"
                "off, both sides may give out the same machines and run the same apps. When they\n"
                "meet, each slice keeps the changes of one side, and the others are set aside.\n"
                "Type rescue to continue: ",
                stderr);
    if (fgets(line, sizeof line, stdin) == NULL) {
        (void)fputc('\n', stderr);
        return false;
    }
    line[strcspn(line, "\r\n")] = '\0';
    command->session.limits = (struct session_limits){0}; /* a person's time is not the calls' */
    return strcmp(line, "rescue") == 0;
}

static int rescue(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"yes", KEY_YES, NULL, 0, "Do not ask for confirmation", 0},
        {0},
    };
    bool yes = false;
    const struct command_spec spec = {
        .name = "flyrpc cluster store rescue",
        .doc = "Restarts the store from one etcd member when the quorum is permanently lost.\v"
               "Start all peers that are left, and select any of them with --addr. The store "
               "continues from their newest copy, and later changes are lost. If the other peers "
               "are only cut off, there may be two stores until they meet; each slice then keeps "
               "the changes of one side. Needs a token with scope admin.",
        .options = options,
        .take = command_take_flag,
        .user = &yes,
    };
    Fly__V1__RescueRequest request = FLY__V1__RESCUE_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (!yes && isatty(STDIN_FILENO) == 0) {
        command_usage("cannot ask for confirmation: if the other etcd members are permanently "
                      "lost, use --yes");
    }
    if (!yes && !confirmed(&command)) {
        command_say(&command, "nothing was changed");
        return command_end(&command, session_interrupted() ? EXIT_INTERRUPTED : EXIT_ERROR);
    }
    if (command.timeout_given_ms == 0) { /* the node first asks the store and every peer */
        command.timeout_ms = RESCUE_MS;
    }
    if (command_call(&command, &rpc_council_rescue, &request.base, true, &reply, &code) == FLY_OK) {
        const Fly__V1__RescueReply *message = (const Fly__V1__RescueReply *)reply.message;
        const char *lost = message->lost[0] != '\0' ? message->lost : "other nodes";
        command_did(&command, "one etcd member remains; the members on %s were removed", lost);
        put_rescued(&command, message, lost);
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
        {"rescue", rescue, "Continue from one member when the quorum is lost", NULL},
    };

    return command_dispatch("flyrpc cluster store",
                            "Manages etcd, which replicates the cluster's state.", commands,
                            FLY_ARRAY_COUNT(commands), argc, argv);
}

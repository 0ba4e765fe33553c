#include "client/command/store/rescue.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/command.h"
#include "client/cli/print.h"
#include "client/command/store/survey.h"
#include "client/lib/output/shape.h"
#include "fly/v1/council.rpc.h"
#include "proto/base/append.h"
#include "proto/base/time.h"

/* The node limits each of its steps, and a session gives a call half of its time. */
enum { KEY_YES = 1, RESCUE_MS = 300000, NAMES_SHOWN = 12 };

static void say_closed(const struct command *command, const Fly__V1__RescueReply *reply)
{
    char names[RPC_TEXT_SIZE] = "";
    size_t size = 0;
    size_t shown = 0;

    while (shown < reply->n_closed && shown < NAMES_SHOWN && size < sizeof names / 3 &&
           fly_text_append(names, sizeof names, &size, "%s%s", shown > 0 ? ", " : "",
                           reply->closed[shown])) {
        shown++;
    }
    if (shown < reply->closed_count) {
        (void)fly_text_append(names, sizeof names, &size, " and %zu more",
                              reply->closed_count - shown);
    }
    if (reply->closed_count > 0) {
        command_say(command,
                    "these machines take no launch until their peers return or are removed: %s",
                    names);
    }
    if (reply->unserved[0] != '\0') {
        command_say(command, "the store lacks these slices of absent peers: %s", reply->unserved);
    }
}

static void put_rescued(const struct command *command, const Fly__V1__RescueReply *reply,
                        const char *lost, bool ends_dispute)
{
    char time[FLY_TIME_TEXT_SIZE];

    if (command->json) {
        json_t *closed = json_array();
        for (size_t i = 0; i < reply->n_closed; i++) {
            (void)json_array_append_new(closed, shape_text(reply->closed[i]));
        }
        command_put_json(json_pack("{s:o,s:o,s:o,s:o,s:I}", "lost", shape_text(reply->lost), "node",
                                   reply->node[0] != '\0' ? shape_text(reply->node) : json_null(),
                                   "copy_time", shape_time_or_null(reply->written_at_ms),
                                   "closed_machines", closed, "closed_count",
                                   (json_int_t)reply->closed_count));
    } else if (ends_dispute) {
        (void)printf("one store remains; %s set the other one aside\n", lost);
    } else {
        (void)printf("one etcd member remains; the members on %s were permanently removed\n", lost);
    }
    if (reply->written_at_ms != 0) {
        fly_time_format(reply->written_at_ms, time);
        command_say(command,
                    "the store continues from the copy on %s, which last changed at %s; any later "
                    "launch, destroy or other change is lost",
                    reply->node, time);
    } else if (reply->time_unknown) {
        command_say(command,
                    "the store continues from the copy on %s, whose last change has no known time; "
                    "any later "
                    "launch, destroy or other change is lost",
                    reply->node);
    } else {
        command_say(command, "all slices are on their own nodes, so nothing of them is lost");
    }
    say_closed(command, reply);
    if (reply->lost[0] != '\0' && (!ends_dispute || reply->closed_count > 0)) {
        command_say(command, "if a node is permanently lost: flyrpc machines remove NAME");
    }
}

/* A person types the word. `dispute` is NULL unless two stores have met. */
static bool confirmed(struct command *command, const Fly__V1__StoreHealth *dispute)
{
    char line[64] = "";

    if (dispute != NULL) {
        command_say(command, "this keeps the store on %s, and gives up the one on %s",
                    dispute->own_side, dispute->other_side);
        (void)fputs("The VMs that only the other store has are gone, and its other changes are\n"
                    "undone. Its peers set that data aside.\n",
                    stderr);
    } else {
        command_say(command, "this permanently removes the etcd members that are unreachable now");
        (void)fputs(
            "Changes that only those members have are lost: their last writes, or all\n"
            "since the remaining peers stopped, if those stopped first. Apps with failover\n"
            "then continue from the copies on the remaining hosts, which may be as old.\n"
            "If one of those members may come back, wait for it instead. If it is only cut\n"
            "off, both sides may give out the same machines and run the same apps. When they\n"
            "meet, each slice keeps the changes of one side, and the others are set aside.\n",
            stderr);
    }
    (void)fputs("Type rescue to continue: ", stderr);
    if (fgets(line, sizeof line, stdin) == NULL) {
        (void)fputc('\n', stderr);
        return false;
    }
    line[strcspn(line, "\r\n")] = '\0';
    command->session.limits = (struct session_limits){0}; /* a person's time is not the calls' */
    return strcmp(line, "rescue") == 0;
}

/* The call is not repeated at another node, which might begin a second store. */
static int call_rescue(struct command *command, uint32_t keep)
{
    Fly__V1__RescueRequest request = FLY__V1__RESCUE_REQUEST__INIT;
    const int64_t timeout_ms = command->timeout_given_ms != 0 ? command->timeout_ms : RESCUE_MS;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    request.keep = keep;
    command->session.limits = (struct session_limits){0};
    if (isatty(STDERR_FILENO) != 0) {
        command_say(command, "restoring the newest copy, and waiting for the slices");
    }
    if (session_call(&command->session, &rpc_council_rescue, &request.base, timeout_ms, &reply,
                     &failure) == FLY_OK) {
        const Fly__V1__RescueReply *message = (const Fly__V1__RescueReply *)reply.message;
        const char *lost = message->lost[0] != '\0' ? message->lost : "other nodes";
        command_did(command, "one etcd member remains; the members on %s were removed", lost);
        put_rescued(command, message, lost, keep != 0);
    } else {
        code = command_fail(command, &failure);
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    return code;
}

static int rescue(struct command *command, const Fly__V1__ReplicasReply *view, bool yes)
{
    const bool is_disputed = view->store != NULL && view->store->other_side[0] != '\0';
    const char *given = command->flags.addr;
    struct failure failure = {0};

    if (is_disputed && (given[0] == '\0' || strchr(given, ',') != NULL)) {
        command_usage("two stores have met: pass one peer of the side to keep with --addr; "
                      "`flyrpc doctor` names both sides");
    }
    if (!yes && !confirmed(command, is_disputed ? view->store : NULL)) {
        command_say(command, "nothing was changed");
        return session_interrupted() ? EXIT_INTERRUPTED : EXIT_ERROR;
    }
    if (!is_disputed && !survey_finds_no_quorum(command, view, &failure)) {
        return command_fail(command, &failure);
    }
    return call_rescue(command, is_disputed ? view->store_id : 0);
}

int store_rescue(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"yes", KEY_YES, NULL, 0, "Do not ask for confirmation", 0},
        {0},
    };
    bool yes = false;
    const struct command_spec spec = {
        .name = "flyrpc cluster store rescue",
        .doc = "Restarts the store from one etcd member when the quorum is permanently lost.\v"
               "Start all peers that are left, and select any of them with --addr. The command "
               "refuses if it reaches any node whose store has a quorum. The store continues from "
               "the newest copy, and later changes are lost. If two stores have met, the one of "
               "the selected peer remains. Needs a token with scope admin.",
        .options = options,
        .take = command_take_flag,
        .user = &yes,
    };
    Fly__V1__ReplicasRequest request = FLY__V1__REPLICAS_REQUEST__INIT;
    struct rpc_reply view = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (!yes && isatty(STDIN_FILENO) == 0) {
        command_usage("cannot ask for confirmation: if the other etcd members are permanently "
                      "lost, use --yes");
    }
    if (command_call(&command, &rpc_council_replicas, &request.base, false, &view, &code) ==
        FLY_OK) {
        code = rescue(&command, (const Fly__V1__ReplicasReply *)view.message, yes);
    }
    rpc_reply_fini(&view);
    return command_end(&command, code);
}

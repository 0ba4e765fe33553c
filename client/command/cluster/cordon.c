/* flyrpc cordon, uncordon - machines that get no new VM, and those that do again. */
#include <stdio.h>
#include <string.h>

#include "client/cli/booking_list.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/cluster/cordon.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/append.h"
#include "proto/model/cordon_note.h"

enum { KEY_REASON = 1, KEY_RESTORED, KEPT_SHOWN_MAX = 10 };

const char *cordon_take_reason(const char *value)
{
    if (!cordon_reason_ok(value)) {
        command_usage("--reason: " CORDON_REASON_RULE);
    }
    return value;
}

int cordon_ask(struct command *command, struct cordon *cordon)
{
    const Fly__V1__CordonRequest request = cordon_begin(cordon);
    int code = EXIT_DONE;

    for (bool more = true; more;) {
        struct rpc_reply reply = {0};
        more =
            command_call(command, &rpc_edge_cordon, &request.base, true, &reply, &code) == FLY_OK &&
            cordon_take_reply(cordon, (const Fly__V1__CordonReply *)reply.message);
        rpc_reply_fini(&reply);
    }
    return code;
}

static void tell_kept(const struct command *command, const struct cordon *cordon)
{
    char names[KEPT_SHOWN_MAX * (FLY_NAME_SIZE + 2) + 32] = "";
    size_t used = 0;
    size_t shown = 0;

    for (; shown < json_array_size(cordon->kept) && shown < KEPT_SHOWN_MAX; shown++) {
        fly_text_append(names, sizeof names, &used, "%s%.63s", shown > 0 ? ", " : "",
                        json_string_value(json_array_get(cordon->kept, shown)));
    }
    if (cordon->kept_count > shown) {
        fly_text_append(names, sizeof names, &used, " and %zu more", cordon->kept_count - shown);
    }
    command_say(command,
                "still cordoned: %s. 'flyrpc machines uncordon MACHINE' opens one, or says why it "
                "cannot",
                names);
}

static void put_result(const struct command *command, const struct cordon *cordon)
{
    const char *state = cordon->opens ? "open" : "cordoned";

    if (command->json) {
        command_put_json(shape_cordon(cordon));
        return;
    }
    for (size_t i = 0; i < json_array_size(cordon->changed); i++) {
        command_put_line(state, json_string_value(json_array_get(cordon->changed, i)));
    }
    if (cordon->kept_count > 0) {
        tell_kept(command, cordon);
    } else if (json_array_size(cordon->changed) == 0) {
        (void)printf(
            "%s was already %s%s\n", cordon->name, state,
            cordon->reason != NULL && cordon->reason[0] != '\0' ? ", and now has this reason" : "");
    }
}

static int open_restored(struct command *command)
{
    json_t *opened = json_array();
    struct failure failure = {0};
    const enum fly_status status =
        cordon_open_restored(&command->session, command->timeout_ms, opened, &failure);
    int code = EXIT_DONE;

    for (size_t i = 0; !command->json && i < json_array_size(opened); i++) {
        command_put_line("opened", json_string_value(json_array_get(opened, i)));
    }
    if (status != FLY_OK) {
        code = command_fail_doubtful(command, &failure);
    } else if (command->json) {
        command_put_json(shape_restored_opened(opened));
    } else {
        command_say(command, "%s",
                    json_array_size(opened) == 0
                        ? "no machine awaits this after a restore"
                        : "a machine with `clean` is cleaned first, and an admin's cordon stays");
    }
    failure_fini(&failure);
    json_decref(opened);
    return code;
}

/* `restored` may be NULL. */
static int run(int argc, char **argv, const struct command_spec *spec, struct cordon *cordon,
               const bool *restored)
{
    struct command command;

    command_begin(&command, spec, argc, argv);
    if (restored != NULL && *restored == (command.word_count == 1)) {
        command_usage("give either NAME or --restored");
    }
    if (restored != NULL && *restored) {
        return command_end(&command, open_restored(&command));
    }
    cordon->name = command.words[0];
    const int code = cordon_ask(&command, cordon);
    if (code == EXIT_DONE) {
        command_did(&command, "%zu machines were %scordoned", json_array_size(cordon->changed),
                    cordon->opens ? "un" : "");
        put_result(&command, cordon);
    }
    if (code == EXIT_DONE && !cordon->opens) {
        (void)fflush(stdout);
        booking_warn_of_cordon(
            &command, cordon->machine[0] != '\0' ? cordon->machine : cordon->name, cordon->slice);
    }
    cordon_fini(cordon);
    return command_end(&command, code);
}

static void take(int key, const char *value, void *user)
{
    (void)key;
    ((struct cordon *)user)->reason = cordon_take_reason(value);
}

COMMAND_MAIN(command_cordon)
{
    static const struct argp_option options[] = {
        {"reason", KEY_REASON, "TEXT", 0, CORDON_REASON_HELP, 0},
        {0},
    };
    struct cordon cordon = {.opens = false};
    const struct command_spec spec = {
        .name = "flyrpc machines cordon",
        .args_doc = "NAME",
        .doc = "Stops placing new VMs on a node's machines, or on one machine.\v"
               "Existing VMs keep running, and bookings still start. Use 'flyrpc machines "
               "uncordon' to undo. Needs a token "
               "with scope admin.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = take,
        .user = &cordon,
    };

    return run(argc, argv, &spec, &cordon, NULL);
}

COMMAND_MAIN(command_uncordon)
{
    static const struct argp_option options[] = {
        {"restored", KEY_RESTORED, NULL, 0, "Open all machines that a restore has closed", 0},
        {0},
    };
    struct cordon cordon = {.opens = true};
    bool restored = false;
    const struct command_spec spec = {
        .name = "flyrpc machines uncordon",
        .args_doc = "[NAME]",
        .doc = "Allows new VMs again on a node's machines, or on one machine.\v"
               "A machine that was cordoned by its own name stays cordoned when its node opens. "
               "Needs a token with scope admin.",
        .words_max = 1,
        .options = options,
        .take = command_take_flag,
        .user = &restored,
    };

    return run(argc, argv, &spec, &cordon, &restored);
}

/* flyrpc cordon, uncordon - machines that get no new VM, and those that do again. */
#include <stdio.h>
#include <string.h>

#include "client/cli/booking_list.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/cluster/cordon.h"
#include "client/lib/holdings.h"
#include "client/lib/output/shape_line.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/machines_file.rpc.h"
#include "proto/base/append.h"
#include "proto/model/cordon_note.h"

enum { KEY_REASON = 1, KEY_RESTORED, KEPT_SHOWN_MAX = 10, LOOK_MS = 200, LOOKS_MAX = 25 };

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

/* The leaders log the change a moment after the ledger has it. Until then, a list shows a cordon
 * without an author. */
static void await_opening(struct command *command, const json_t *opened)
{
    const struct holdings_query query = {HOLDINGS_OF(HOLDING_CORDON),
                                         .timeout_ms = command->timeout_ms};
    struct holdings found = {.count = 0};
    json_t *names = json_object();
    bool waits = json_array_size(opened) > 0;

    for (size_t i = 0; i < json_array_size(opened); i++) {
        (void)json_object_set_new(names, json_string_value(json_array_get(opened, i)), json_true());
    }
    for (int looks = 0; waits && looks < LOOKS_MAX && session_pause(LOOK_MS); looks++) {
        waits = false;
        (void)holdings_fetch(&found, &command->session, &query);
        for (size_t i = 0; i < found.count; i++) {
            const Fly__V1__Machine *m = found.items[i].closed;
            waits |= json_object_get(names, m->name) != NULL && !m->own_cordon &&
                     (m->closed_by_restore || m->cordoned_by[0] == '\0');
        }
    }
    holdings_fini(&found);
    json_decref(names);
}

static int open_restored(struct command *command)
{
    const Fly__V1__OpenRestoredRequest request = FLY__V1__OPEN_RESTORED_REQUEST__INIT;
    json_t *opened = json_array();
    uint32_t waiting = 0;
    int code = EXIT_DONE;

    /* A peer needs a moment to add a restored machine, and to mark it for its cleaning. */
    for (int looks = 0; code == EXIT_DONE && looks < LOOKS_MAX; looks++) {
        struct rpc_reply reply = {0};
        if (command_call(command, &rpc_machines_file_open_restored, &request.base, true, &reply,
                         &code) == FLY_OK) {
            const Fly__V1__OpenRestoredReply *page = (const void *)reply.message;
            json_t *names = shape_machine_names(page->machines, page->n_machines);
            (void)json_array_extend(opened, names);
            json_decref(names);
            waiting = page->waiting;
            looks = page->n_machines > 0 ? 0 : looks;
            looks = page->more || (waiting > 0 && session_pause(LOOK_MS)) ? looks : LOOKS_MAX;
        }
        rpc_reply_fini(&reply);
    }
    if (code == EXIT_DONE) {
        await_opening(command, opened);
    }
    for (size_t i = 0; !command->json && i < json_array_size(opened); i++) {
        command_put_line("opened", json_string_value(json_array_get(opened, i)));
    }
    if (code == EXIT_DONE && waiting > 0) {
        struct failure failure = {.status = FLY_UNAVAILABLE,
                                  .connected = true,
                                  .retryable = true,
                                  .hint = "see `flyrpc doctor`, and repeat the command"};
        (void)snprintf(failure.message, sizeof failure.message,
                       "no peer has added %u of the restored machines yet, so those stay closed",
                       waiting);
        code = command_fail(command, &failure);
    } else if (code == EXIT_DONE && command->json) {
        command_put_json(json_pack("{sb,sO}", "cordoned", false, "machines", opened));
    } else if (code == EXIT_DONE) {
        command_say(command, "%s",
                    json_array_size(opened) == 0
                        ? "no machine awaits this after a restore"
                        : "a machine with `clean` is cleaned first, and an admin's cordon stays");
    }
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

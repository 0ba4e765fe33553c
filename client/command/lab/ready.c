/* flyrpc machines ready - an admin declares a machine clean and working. */
#include <stdio.h>
#include <string.h>

#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/lab/ready_down.h"
#include "client/lib/output/shape_care.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/tending.rpc.h"

enum { KEY_ALL_DOWN = 0x200 };
enum { LOOK_MS = 200 };

/* The edge may not have heard of the declaration yet, and then shows the cleaning as running. */
static bool still_runs(const Fly__V1__ListMachinesReply *page,
                       const Fly__V1__DeclareReadyReply *declared)
{
    for (size_t i = 0; i < page->n_machines; i++) {
        const Fly__V1__MachineCare *care = page->machines[i]->care;
        if (strcmp(page->machines[i]->name, declared->machine) == 0 && care != NULL &&
            care->since_ms == declared->care->since_ms) {
            return true;
        }
    }
    return false;
}

static int await_stop(struct command *command, const Fly__V1__DeclareReadyReply *declared)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    int code = EXIT_DONE;

    request.name_prefix = declared->machine;
    request.limit = 4000;
    command_say(command, "waiting for the cleaning of %s to stop; the machine then opens by itself",
                declared->machine);
    for (bool runs = true; runs;) {
        struct rpc_reply reply = {0};
        (void)session_pause(LOOK_MS); /* after a signal, the call reports it */
        runs = command_call(command, &rpc_edge_machines, &request.base, false, &reply, &code) ==
                   FLY_OK &&
               still_runs((const Fly__V1__ListMachinesReply *)reply.message, declared);
        rpc_reply_fini(&reply);
    }
    return code;
}

static int conclude(struct command *command, const Fly__V1__DeclareReadyReply *declared)
{
    const int code = declared->care != NULL ? await_stop(command, declared) : EXIT_DONE;
    Fly__V1__DeclareReadyReply result = *declared;

    result.care = NULL;
    if (code == EXIT_DONE && command->json) {
        command_put_json(shape_machine_ready(&result.base));
    } else if (code == EXIT_DONE && result.changed) {
        command_put_line("ready", result.machine);
    } else if (code == EXIT_DONE) {
        (void)printf("%s was neither cleaning nor down\n", result.machine);
    }
    return code;
}

static void take(int key, const char *value, void *user)
{
    (void)key;
    (void)value;
    *(bool *)user = true;
}

COMMAND_MAIN(command_machines_ready)
{
    static const struct argp_option options[] = {
        {"all-down", KEY_ALL_DOWN, NULL, 0,
         "Open every machine that is down, and skip no cleaning (instead of NAME)", 0},
        {0}};
    bool all_down = false;
    const struct command_spec spec = {
        .name = "flyrpc machines ready",
        .args_doc = "[NAME]",
        .doc = "Declares a machine clean and working, so that it takes reservations again.\v"
               "A running cleaning is stopped and awaited first. A cordon stays, and the next "
               "failed check closes the machine again. Needs a token with scope admin.",
        .words_max = 1,
        .options = options,
        .take = take,
        .user = &all_down,
    };
    Fly__V1__DeclareReadyRequest request = FLY__V1__DECLARE_READY_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (all_down == (command.word_count == 1)) {
        command_usage("give either a machine's name or --all-down");
    }
    if (all_down) {
        return command_end(&command, ready_down_run(&command));
    }
    request.machine = (char *)command.words[0];
    if (command_call(&command, &rpc_tending_declare_ready, &request.base, true, &reply, &code) ==
        FLY_OK) {
        command_did(&command, "the machine was declared clean and working");
        code = conclude(&command, (const Fly__V1__DeclareReadyReply *)reply.message);
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

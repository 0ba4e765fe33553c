/* flyrpc cordon, uncordon - machines that get no new VM, and those that do again. */
#include <stdio.h>
#include <string.h>

#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/cluster/cordon.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"

int cordon_ask(struct command *command, const char *name, bool cordon, json_t *machines,
               uint32_t *slice)
{
    Fly__V1__CordonRequest request = FLY__V1__CORDON_REQUEST__INIT;
    int code = EXIT_DONE;
    bool more = true;

    request.name = (char *)(uintptr_t)name;
    request.cordon = cordon;
    request.finds_absent_peer = true;
    while (more) {
        struct rpc_reply reply = {0};
        more = false;
        if (command_call(command, &rpc_edge_cordon, &request.base, true, &reply, &code) == FLY_OK) {
            const Fly__V1__CordonReply *m = (const Fly__V1__CordonReply *)reply.message;
            if (slice != NULL) {
                *slice = m->slice;
            }
            for (size_t i = 0; i < m->n_machines; i++) {
                FLY_CHECK(json_array_append_new(machines, json_string(m->machines[i])) == 0);
            }
            more = m->more && m->n_machines > 0;
        }
        rpc_reply_fini(&reply);
    }
    return code;
}

static int run(int argc, char **argv, const struct command_spec *spec, bool cordon)
{
    json_t *machines = json_array();
    struct command command;

    FLY_CHECK(machines != NULL);
    command_begin(&command, spec, argc, argv);
    int code = cordon_ask(&command, command.words[0], cordon, machines, NULL);
    if (code == EXIT_DONE) {
        size_t count = json_array_size(machines);
        command_did(&command, "%zu machines were %scordoned", count, cordon ? "" : "un");
        if (command.json) {
            command_put_json(json_pack("{ss,sb,sO}", "name", command.words[0], "cordoned", cordon,
                                       "machines", machines));
        } else if (count == 0) {
            (void)printf("%s was already %s\n", command.words[0], cordon ? "cordoned" : "open");
        } else {
            for (size_t i = 0; i < count; i++) {
                command_put_line(cordon ? "cordoned" : "open",
                                 json_string_value(json_array_get(machines, i)));
            }
        }
    }
    json_decref(machines);
    return command_end(&command, code);
}

COMMAND_MAIN(command_cordon)
{
    const struct command_spec spec = {
        .name = "flyrpc machines cordon",
        .args_doc = "NAME",
        .doc = "Stops placing new VMs on a node's machines, or on one machine.\v"
               "Existing VMs keep running. Use 'flyrpc machines uncordon' to undo. Needs a token "
               "with scope admin.",
        .words_min = 1,
        .words_max = 1,
    };

    return run(argc, argv, &spec, true);
}

COMMAND_MAIN(command_uncordon)
{
    const struct command_spec spec = {
        .name = "flyrpc machines uncordon",
        .args_doc = "NAME",
        .doc = "Allows new VMs again on a node's machines, or on one machine.\v"
               "Needs a token with scope admin.",
        .words_min = 1,
        .words_max = 1,
    };

    return run(argc, argv, &spec, false);
}

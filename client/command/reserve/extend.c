/* flyrpc extend - gives an allocation a new end. */
#include <stdio.h>

#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/cli/vm_word.h"
#include "client/command/reserve/reserved_text.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/time.h"
#include "proto/model/workload.h"

static uint32_t read_time_s(const char *word)
{
    int64_t ms = 0;

    if (!fly_duration_parse(command_plain(word), &ms) || ms < 1000 ||
        ms / 1000 > WORKLOAD_TTL_MAX_S) {
        command_usage("invalid duration '%.40s': must be 1s to %dd, such as 10m or 2h", word,
                      WORKLOAD_TTL_MAX_S / 86400);
    }
    return (uint32_t)(ms / 1000);
}

COMMAND_MAIN(command_extend)
{
    const struct command_spec spec = {
        .name = "flyrpc extend",
        .args_doc = "VM TIME",
        .doc = "Sets the end of a reservation to this time from now, such as 30m or 4h.\v"
               "The new end may be earlier than the old one. For a reservation that a command "
               "holds, this changes the limit of the total time. Only the owner or an admin may "
               "extend a VM, and a VM that has ended stays ended. Exit code 75 means that the "
               "response was lost: run the command again.",
        .words_min = 2,
        .words_max = 2,
    };
    Fly__V1__ExtendRequest request = FLY__V1__EXTEND_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    struct command command;
    char id[VMID_TEXT_SIZE];
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    request.ttl_s = read_time_s(command.words[1]);
    request.vm = (char *)(uintptr_t)command_vm_word_strict(&command, 0, id);
    if (command_try(&command, &rpc_edge_extend, &request.base, &reply, &failure) != FLY_OK) {
        code = command_fail_vm(&command, &failure, true);
    } else {
        const Fly__V1__Vm *vm = ((const Fly__V1__ExtendReply *)reply.message)->vm;
        command_did(&command, "VM %s has a new end", request.vm);
        if (command.json || vm == NULL) {
            code = command_show_vm(&command, vm);
        } else {
            reserved_put(stdout, &command, vm);
        }
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return command_end(&command, code);
}

/* flyrpc destroy - a VM's end; doing it twice is no error. */
#include <stdio.h>

#include "client/apps/app_lifecycle.h"
#include "client/cli/command.h"
#include "client/cli/confirm.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/cli/vm_word.h"
#include "client/lib/output/shape.h"
#include "fly/v1/edge.rpc.h"

COMMAND_MAIN(command_destroy)
{
    static const struct argp_option options[] = {CONFIRM_OPTION(0x200), {0}};
    bool yes = false;
    const struct command_spec spec = {
        .name = "flyrpc destroy",
        .args_doc = "VM",
        .doc = "Permanently destroys a VM, given its name, id or id prefix.\v"
               "The cluster replaces a destroyed replica of an app: use 'flyrpc apps destroy' to "
               "remove the app. "
               "Destroying a VM twice is not an error. Exit code 75 means that the response was "
               "lost: run the command again.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = command_take_flag,
        .user = &yes,
    };
    Fly__V1__DestroyRequest request = FLY__V1__DESTROY_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    struct command command;
    char vm[16];
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    request.vm = (char *)(uintptr_t)command_vm_word_strict(&command, 0, vm);
    if (!yes &&
        !command_confirm(&command, "Destroy VM %s with its disk permanently?", request.vm)) {
        code = EXIT_ERROR;
    } else if (command_try(&command, &rpc_edge_destroy, &request.base, &reply, &failure) !=
               FLY_OK) {
        code = command_fail_vm(&command, &failure, true);
    } else {
        const Fly__V1__DestroyReply *message = (const Fly__V1__DestroyReply *)reply.message;
        command_did(&command, "VM %s is destroyed", message->vm != NULL ? message->vm->id : vm);
        code = command_show_vm(&command, message->vm);
        if (message->already) {
            command_say(&command, "the VM was already destroyed");
        } else if (message->vm != NULL) {
            app_say_replaced(&command, message->vm);
        }
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return command_end(&command, code);
}

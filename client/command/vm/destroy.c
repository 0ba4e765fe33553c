/* flyrpc destroy - a VM's end; doing it twice is no error. */
#include <stdio.h>

#include "client/apps/app_lifecycle.h"
#include "client/apps/app_word.h"
#include "client/cli/command.h"
#include "client/cli/confirm.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/cli/vm_word.h"
#include "client/lib/output/shape.h"
#include "fly/v1/edge.rpc.h"

/* The cluster would replace a replica, and a whole app is too much to destroy by accident. */
static int refuse_app(struct command *command)
{
    struct failure failure = {.status = FLY_FAILED_PRECONDITION, .connected = true};
    struct app_view view = {0};
    const char *service = NULL;
    int code = app_word_existing(command, &view, &service);

    if (view.app != NULL && service != NULL) {
        command_usage("%.63s/%.63s is not a VM: stop it with 'flyrpc stop' or 'flyrpc scale', or "
                      "remove it from the app's files and deploy",
                      view.app->name, service);
    }
    if (view.app != NULL && view.got->may_change) {
        const char *name = view.app->name;
        (void)snprintf(failure.message, sizeof failure.message,
                       "%.63s is an app, so nothing was destroyed: use 'flyrpc apps destroy %.63s'",
                       name, name);
        (void)snprintf(failure.hint, sizeof failure.hint,
                       "to replace one replica, give its id from 'flyrpc ps %.63s'; vm/%.63s means "
                       "a VM of the same name",
                       name, name);
        code = command_fail_as(command, &failure, EXIT_ERROR);
    }
    app_view_fini(&view);
    return code;
}

COMMAND_MAIN(command_destroy)
{
    static const struct argp_option options[] = {CONFIRM_OPTION(0x200), {0}};
    bool yes = false;
    const struct command_spec spec = {
        .name = "flyrpc destroy",
        .args_doc = "VM",
        .doc = "Permanently destroys a VM, given its name, id or id prefix.\v"
               "The name of an app is refused: use 'flyrpc apps destroy'. The cluster replaces a "
               "replica that you destroy by its id. "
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

    command_begin(&command, &spec, argc, argv);
    int code = refuse_app(&command);
    if (code != EXIT_DONE) {
        return command_end(&command, code);
    }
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

/* flyrpc cluster destroy-policy - shows or sets who may destroy an allocation. */
#include "proto/model/destroy_policy.h"
#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "fly/v1/edge.rpc.h"

static void put(const struct command *command, const char *policy)
{
    if (command->json) {
        command_put_json(json_pack("{s:s}", "destroy_policy", policy));
    } else {
        command_put_line("policy", policy);
    }
}

static int set(struct command *command, const char *policy)
{
    Fly__V1__SetRequest request = FLY__V1__SET_REQUEST__INIT;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    request.destroy_policy = (char *)(uintptr_t)policy;
    if (command_call(command, &rpc_edge_set, &request.base, true, &reply, &code) == FLY_OK) {
        command_did(command, "the policy was set");
        put(command, policy);
    }
    rpc_reply_fini(&reply);
    return code;
}

static int show(struct command *command)
{
    const Fly__V1__QuotasRequest request = FLY__V1__QUOTAS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    if (command_call(command, &rpc_edge_quotas, &request.base, false, &reply, &code) == FLY_OK) {
        put(command, ((const Fly__V1__QuotasReply *)reply.message)->destroy_policy);
    }
    rpc_reply_fini(&reply);
    return code;
}

COMMAND_MAIN(command_destroy_policy)
{
    const struct command_spec spec = {
        .name = "flyrpc cluster destroy-policy",
        .args_doc = "[owner|everyone]",
        .doc = "Shows or sets who may destroy an allocation, which is a VM without a program.\v"
               "With owner, the default, only the user who launched the VM and admins may. With "
               "everyone, any user with the scope destroy may. Setting it needs a token with scope "
               "admin.",
        .words_max = 1,
    };
    struct command command;

    command_begin(&command, &spec, argc, argv);
    const char *word = command.word_count > 0 ? command.words[0] : NULL;
    if (word != NULL && !destroy_policy_valid(word)) {
        command_usage("'%.40s' is not one of owner, everyone", word);
    }
    return command_end(&command, word != NULL ? set(&command, word) : show(&command));
}

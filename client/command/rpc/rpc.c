/* flyrpc rpc - any method of any server: a table of its own, over reflection. */
#include "client/command/rpc/rpc.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/lib/output/text.h"
#include "fly/v1/reflection.rpc.h"
#include "proto/base/check.h"

COMMAND_MAIN(command_rpc)
{
    static const struct command_entry commands[] = {
        {"list", command_rpc_list, "List services, or the methods of a service", NULL},
        {"describe", command_rpc_describe, "Describe a service, method, message or enum",
         "fly.v1.Edge/Launch"},
        {"call", command_rpc_call, "Call a method with JSON", "fly.v1.Edge/Regions"},
        {"metrics", command_rpc_metrics, "Show the server's metrics", NULL},
        {"health", command_rpc_health, "Check the health of the server or a service", NULL},
    };

    return command_dispatch("flyrpc rpc", "Inspects and calls any server that supports reflection.",
                            commands, FLY_ARRAY_COUNT(commands), argc, argv);
}

static void put_names(struct command *command, const char *const *names, size_t count)
{
    json_t *array = command->json ? json_array() : NULL;
    char clean[SCHEMA_NAME_MAX + 1];

    for (size_t i = 0; i < count; i++) {
        text_clean(names[i], clean, sizeof clean);
        if (command->json) {
            FLY_CHECK(json_array_append_new(array, json_string(clean)) == 0);
        } else {
            (void)puts(clean);
        }
    }
    if (command->json) {
        command_put_json_lines(array);
    }
}

static int list_services(struct command *command)
{
    Fly__V1__ListServicesRequest request = FLY__V1__LIST_SERVICES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    if (command_try(command, &rpc_reflection_list, &request.base, &reply, &failure) != FLY_OK) {
        code = rpc_fail_reflection(command, &failure);
    } else {
        const Fly__V1__ListServicesReply *said = (const Fly__V1__ListServicesReply *)reply.message;
        put_names(command, (const char *const *)said->services, said->n_services);
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return code;
}

static int list_methods(struct command *command, const char *name)
{
    struct schema *schema = NULL;
    int code = EXIT_DONE;

    if (!rpc_ask(command, name, &schema, &code)) {
        return code;
    }
    const struct schema_service *service = schema_service(schema, name);
    if (service == NULL) {
        command_say(command, "%s is not a service", name);
        code = EXIT_ERROR;
    } else {
        const char **names = calloc(service->method_count + 1, sizeof *names);
        FLY_CHECK(names != NULL);
        for (size_t i = 0; i < service->method_count; i++) {
            names[i] = service->methods[i].name;
        }
        put_names(command, names, service->method_count);
        free(names);
    }
    schema_destroy(schema);
    return code;
}

int command_rpc_list(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc rpc list",
        .args_doc = "[SERVICE]",
        .doc = "Lists the services of a server, or the methods of one service.",
        .words_max = 1,
    };
    struct command command;

    command_begin(&command, &spec, argc, argv);
    int code = command.word_count == 0 ? list_services(&command)
                                       : list_methods(&command, command.words[0]);
    return command_end(&command, code);
}

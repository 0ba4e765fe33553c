/* flyrpc rpc health - whether a server, or one service of it, serves; once, or at each change. */
#include <stdio.h>

#include "client/cli/print.h"
#include "client/command/rpc/rpc.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "fly/v1/health.rpc.h"
#include "proto/base/program.h"

enum { KEY_WATCH = 1, SLICE_OF_TIME_MS = 200 };

typedef Fly__V1__HealthCheckResponse__ServingStatus Status;

static const struct argp_option options[] = {
    {"follow", KEY_WATCH, NULL, 0, "Keep running and print each change", 0},
    {"watch", KEY_WATCH, NULL, OPTION_ALIAS, NULL, 0},
    {0},
};

static void put_status(const struct command *command, const char *service, Status status)
{
    const ProtobufCEnumValue *value = protobuf_c_enum_descriptor_get_value(
        &fly__v1__health_check_response__serving_status__descriptor, (int)status);
    const char *name = value != NULL ? value->name : "UNKNOWN";

    if (!command->json) {
        (void)puts(name);
        return;
    }
    command_put_json(json_pack("{s:o,s:s}", "service", shape_text(service), "status", name));
}

static int check(struct command *command, const Fly__V1__HealthCheckRequest *request)
{
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    if (command_try(command, &rpc_health_check, &request->base, &reply, &failure) != FLY_OK) {
        code = rpc_fail(command, &failure);
    } else {
        const Fly__V1__HealthCheckResponse *said =
            (const Fly__V1__HealthCheckResponse *)reply.message;
        put_status(command, request->service, said->status);
        code = said->status == FLY__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVING ? EXIT_DONE
                                                                                       : EXIT_ERROR;
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return code;
}

/* Until it ends, which is a failure, or somebody interrupts. */
static int follow(struct command *command, const char *service, struct rpc_stream *stream)
{
    for (;;) {
        struct rpc_reply reply;
        enum rpc_next next = rpc_stream_next(stream, SLICE_OF_TIME_MS, &reply);
        struct failure failure = {0};
        if (next == RPC_NEXT_MESSAGE) {
            put_status(command, service,
                       ((const Fly__V1__HealthCheckResponse *)reply.message)->status);
        } else if (next == RPC_NEXT_END) {
            failure_from_reply(&failure, &reply);
        }
        rpc_reply_fini(&reply);
        if (session_interrupted()) {
            failure_fini(&failure);
            return EXIT_INTERRUPTED;
        }
        if (!fly_program_flush() || fly_program_unread()) {
            failure_fini(&failure);
            return EXIT_DONE; /* command_end says otherwise */
        }
        if (next == RPC_NEXT_END) {
            if (failure.status == FLY_OK) {
                failure.status = FLY_UNAVAILABLE;
                (void)fly_copy_string(failure.message, sizeof failure.message,
                                      "the server ended the stream");
            }
            int code = rpc_fail(command, &failure);
            failure_fini(&failure);
            return code;
        }
    }
}

static int watch(struct command *command, const Fly__V1__HealthCheckRequest *request)
{
    struct rpc_stream *stream = NULL;
    int code = EXIT_DONE;

    if (rpc_open(command, &rpc_health_watch, &request->base, &stream, &code)) {
        code = follow(command, request->service, stream);
        rpc_stream_close(stream);
    }
    return code;
}

int command_rpc_health(int argc, char **argv)
{
    bool watching = false;
    const struct command_spec spec = {
        .name = "flyrpc rpc health",
        .args_doc = "[SERVICE]",
        .doc = "Checks the health of a server or one of its services. Exits 0 if healthy.\v"
               "Needs no token. With --follow, runs until interrupted (exit code 130) or until the "
               "server disconnects.",
        .words_max = 1,
        .options = options,
        .take = command_take_flag,
        .user = &watching,
    };
    Fly__V1__HealthCheckRequest request = FLY__V1__HEALTH_CHECK_REQUEST__INIT;
    struct command command;

    command_begin(&command, &spec, argc, argv);
    request.service = (char *)(uintptr_t)(command.word_count > 0 ? command.words[0] : "");
    int code = watching ? watch(&command, &request) : check(&command, &request);
    return command_end(&command, code);
}

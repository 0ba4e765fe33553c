/* rpc_ask - what the subcommands of `flyrpc rpc` share: to ask a server, to print, to fail. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/command/rpc/dynamic.h"
#include "client/command/rpc/rpc.h"
#include "client/command/rpc/transcode.h"
#include "client/lib/output/text.h"
#include "fly/v1/reflection.rpc.h"
#include "proto/wire/metadata.h"

enum { METADATA_TEXT_MAX = 4096 };

int rpc_fail(struct command *command, struct failure *failure)
{
    char text[sizeof failure->message];
    const char *name = fly_status_name(failure->status);
    const char *reason = failure->reason != 0 ? reason_name(failure->reason) : "";

    if (command->json) { /* there the name has its place */
        return command_fail(command, failure);
    }
    /* where there is no connection, that has words of its own */
    if (failure->connected || failure->status != FLY_UNAVAILABLE) {
        (void)snprintf(text, sizeof text, "%s%s%s%s%s%.900s", name, reason[0] != '\0' ? " (" : "",
                       reason, reason[0] != '\0' ? ")" : "",
                       failure->message[0] != '\0' ? ": " : "", failure->message);
        (void)fly_copy_string(failure->message, sizeof failure->message, text);
    }
    return command_fail(command, failure);
}

int rpc_fail_reflection(struct command *command, struct failure *failure)
{
    if (failure->hint[0] == '\0' && failure->status == FLY_UNIMPLEMENTED) {
        (void)fly_copy_string(failure->hint, sizeof failure->hint,
                              "this server has no fly.v1.Reflection");
    }
    if (failure->hint[0] == '\0' && failure->status == FLY_UNAUTHENTICATED) {
        (void)fly_copy_string(failure->hint, sizeof failure->hint,
                              "authenticate with FLYRPC_TOKEN or --token-file");
    }
    return rpc_fail(command, failure);
}

bool rpc_open(struct command *command, const struct rpc_method *method,
              const ProtobufCMessage *request, struct rpc_stream **out, int *code)
{
    const struct rpc_call_options options =
        session_options(&command->session, command->timeout_given_ms);
    struct fly_error error = {0};
    struct failure failure = {0};
    enum fly_status status = session_connect(&command->session, command->timeout_ms, &failure);

    if (status == FLY_OK) {
        status = rpc_stream_open(out, command->session.channel, method, request, &options, &error);
        if (status != FLY_OK) {
            (void)failure_set(&failure, status, error.text);
        }
    }
    if (status != FLY_OK) {
        *code = rpc_fail(command, &failure);
    }
    failure_fini(&failure);
    return status == FLY_OK;
}

bool rpc_ask(struct command *command, const char *symbol, struct schema **out, int *code)
{
    Fly__V1__DescribeRequest request = FLY__V1__DESCRIBE_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    struct fly_error error;

    *out = NULL;
    *code = EXIT_DONE;
    request.symbol = (char *)(uintptr_t)symbol;
    if (command_try(command, &rpc_reflection_describe, &request.base, &reply, &failure) != FLY_OK) {
        *code = rpc_fail_reflection(command, &failure);
    } else {
        const Fly__V1__DescribeReply *said = (const Fly__V1__DescribeReply *)reply.message;
        struct fly_bytes set = {said->file_descriptor_set.data, said->file_descriptor_set.len};
        if (schema_create(out, set, &error) != FLY_OK) {
            command_say(command, "%s", error.text);
            *code = EXIT_ERROR;
        }
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return *out != NULL;
}

void rpc_put_metadata(const char *what, struct fly_bytes entries)
{
    struct metadata_entry entry;

    while (metadata_next(&entries, &entry)) {
        char key[METADATA_KEY_MAX + 1];
        char value[METADATA_TEXT_MAX];
        char clean[METADATA_TEXT_MAX];
        (void)snprintf(key, sizeof key, "%.*s", (int)entry.key.size, (const char *)entry.key.data);
        size_t size = strlen(key);
        if (size > 4 && strcmp(key + size - 4, "-bin") == 0) {
            char *text = transcode_base64_encode(entry.value.data, entry.value.size);
            (void)snprintf(value, sizeof value, "%s", text != NULL ? text : "");
            free(text);
        } else {
            (void)snprintf(value, sizeof value, "%.*s", (int)entry.value.size,
                           (const char *)entry.value.data);
        }
        text_clean(value, clean, sizeof clean);
        (void)fprintf(stderr, "%s  %s: %s\n", what, key, clean);
    }
}

bool rpc_put_message(struct command *command, const struct schema_method *method,
                     const ProtobufCMessage *message)
{
    struct fly_error error;
    json_t *json = NULL;
    size_t size = 0;
    uint8_t *bytes = dynamic_bytes(message, &size);
    enum fly_status status =
        transcode_decode(method->output, (struct fly_bytes){bytes, size}, &json, &error);

    free(bytes);
    if (status != FLY_OK) {
        command_say(command, "the response does not match the server's schema: %s", error.text);
        return false;
    }
    transcode_print(json, command->json, stdout);
    (void)putchar('\n');
    json_decref(json);
    return true;
}

void rpc_did(struct command *command, const struct schema_method *method)
{
    if (method->rule == NULL || !method->rule->read_only) {
        command_did(command, "%s was called and returned OK", method->name);
    }
}

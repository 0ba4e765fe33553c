/*
 * release APP - prints an app's newest release as JSON, as its hosts store it: each process with
 * its digest, its whole workload and its variables. That is the release of a rollout in progress,
 * or else the live one. For deploy/recorded.sh and deploy/settings.sh.
 */
#include <string.h>

#include "client/cli/print.h"
#include "client/deploy/deploy_target.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/program.h"

const char *argp_program_version = "release";

/* The messages of a workload that are not converted yet, each with its empty object. */
static struct pending {
    const ProtobufCMessage *message;
    json_t *object;
} pending[4096];
static size_t pending_count;

static json_t *convert_later(const ProtobufCMessage *message)
{
    FLY_CHECK(pending_count < FLY_ARRAY_COUNT(pending));
    pending[pending_count] = (struct pending){message, json_object()};
    return pending[pending_count++].object;
}

static json_t *hex(const ProtobufCBinaryData *bytes)
{
    char *text = deploy_allocate(2 * bytes->len + 1);

    fly_hex_encode(bytes->data, bytes->len, text);
    return json_string(text);
}

/* The element with this index of an array of the type. NULL: a message is absent. */
static json_t *element(ProtobufCType type, const void *array, size_t index)
{
    if (type == PROTOBUF_C_TYPE_MESSAGE) {
        const ProtobufCMessage *message = ((const ProtobufCMessage *const *)array)[index];
        return message != NULL ? convert_later(message) : NULL;
    }
    if (type == PROTOBUF_C_TYPE_STRING) {
        return json_string(((const char *const *)array)[index]);
    }
    if (type == PROTOBUF_C_TYPE_BYTES) {
        return hex((const ProtobufCBinaryData *)array + index);
    }
    const bool is_wide = type == PROTOBUF_C_TYPE_UINT64 || type == PROTOBUF_C_TYPE_INT64 ||
                         type == PROTOBUF_C_TYPE_SINT64 || type == PROTOBUF_C_TYPE_FIXED64;
    return json_integer(is_wide ? ((const int64_t *)array)[index]
                                : ((const uint32_t *)array)[index]);
}

static bool is_default(const json_t *value)
{
    return (json_is_string(value) && json_string_length(value) == 0) ||
           (json_is_integer(value) && json_integer_value(value) == 0) ||
           (json_is_array(value) && json_array_size(value) == 0);
}

static void convert(const ProtobufCMessage *message, json_t *object)
{
    const char *base = (const char *)message;

    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        const void *member = base + field->offset;
        json_t *value = NULL;
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            const size_t count = *(const size_t *)(const void *)(base + field->quantifier_offset);
            value = json_array();
            for (size_t k = 0; k < count; k++) {
                (void)json_array_append_new(value, element(field->type, *(void *const *)member, k));
            }
        } else {
            value = element(field->type, member, 0);
        }
        if (is_default(value)) {
            json_decref(value);
        } else {
            (void)json_object_set_new(object, field->name, value);
        }
    }
}

static json_t *describe(const ProtobufCMessage *message)
{
    pending_count = 0;
    json_t *object = convert_later(message);
    for (size_t i = 0; i < pending_count; i++) {
        convert(pending[i].message, pending[i].object);
    }
    return object;
}

static int add_process(struct deploy_target *t, uint32_t number, const Fly__V1__AppProcess *entry,
                       json_t *processes)
{
    struct deploy_process process = {.count = 0};
    const int code = deploy_target_load_process(t, &process, number, entry->digest);
    json_t *variables = json_object();

    for (size_t i = 0; i < process.program->variables.count; i++) {
        const Fly__V1__Variable *variable = process.program->variables.list[i];
        (void)json_object_set_new(
            variables, variable->name,
            json_sprintf("%s%s", variable->secret ? "secret " : "", variable->value));
    }
    (void)json_array_append_new(
        processes, json_pack("{s:o,s:o,s:o}", "record", describe(&entry->base), "workload",
                             describe(&process.program->workload.base), "variables", variables));
    return code;
}

static int put_release(struct deploy_target *t)
{
    const Fly__V1__App *app = t->view.app;
    const Fly__V1__AppRelease *release =
        app->rollout != NULL ? app->rollout->release : app->current;
    int code = EXIT_DONE;

    if (release == NULL) {
        return command_fail_text(t->command, "the app has no release");
    }
    json_t *result = describe(&release->base);
    json_t *processes = json_array();
    for (size_t i = 0; i < release->n_processes && code == EXIT_DONE; i++) {
        code = add_process(t, release->number, release->processes[i], processes);
    }
    (void)json_object_set_new(result, "processes", processes);
    command_put_json(result);
    return code;
}

int main(int argc, char **argv)
{
    static struct command command;
    static struct deploy_target target;
    const struct command_spec spec = {.name = "fly_release",
                                      .args_doc = "APP",
                                      .doc = "Prints a stored release.",
                                      .example = "shop",
                                      .words_min = 1,
                                      .words_max = 1};

    fly_program_begin("fly_release");
    command_begin(&command, &spec, argc, argv);
    deploy_target_init(&target, &command, command.words[0]);
    const int code = deploy_target_read(&target, DEPLOY_TO_READ);
    return command_end(&command, code == EXIT_DONE ? put_release(&target) : code);
}

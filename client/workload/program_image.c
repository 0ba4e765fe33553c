/*
 * program_image - the program of an image: what its maker says, with what its user says over it, as
 * `docker run` has it.
 */
#include <stdlib.h>
#include <string.h>

#include "client/lib/advice.h"
#include "client/source/image/edge_fetch.h"
#include "client/workload/host_arch.h"
#include "client/workload/image_merge.h"
#include "client/workload/program.h"
#include "proto/base/check.h"

/* protobuf-c's structs know no const; packing only reads. */
static char *text(const char *from)
{
    return (char *)(uintptr_t)from;
}

static void take_command(struct program *program, const struct command *command)
{
    char *const given[] = {text(program->entrypoint)};
    const struct merge_words entrypoint = {given, 1};

    image_merge_command(&program->workload, program->image.config,
                        program->entrypoint != NULL ? &entrypoint : NULL,
                        (struct merge_words){command->program, command->program_count});
    if (program->workload.n_command == 0) {
        command_usage("--image: %.80s has no default command: give %s", program->image_from,
                      ADVISE_SETTING("command", NULL));
    }
}

static void say_ignored(void *command, const char *name, const char *fault)
{
    if (fault == NULL) {
        command_say(command, "ignored the image's variable %s: the prefix FLY_ is reserved", name);
    } else {
        command_say(command, "ignored a variable of the image: %s", fault);
    }
}

/* The value of the image's variable PORT; NULL: it has none. */
static const char *find_port_variable(const struct image *image)
{
    const char *value = NULL;

    for (size_t i = 0; i < image->variables.count; i++) {
        value = strncmp(image->variables.list[i], "PORT=", 5) == 0 ? image->variables.list[i] + 5
                                                                   : value;
    }
    return value;
}

/* Whether the image's PORT is a better choice than the lowest port that it exposes. */
static bool prefers_variable(const struct program *program, unsigned long port)
{
    enum { SSH_PORT = 22 };
    const struct image *image = &program->image;
    const json_t *exposed =
        json_object_get(json_object_get(image->config, "config"), "ExposedPorts");
    char name[32];

    if (image->port == 0) {
        return program->port_else != 0;
    }
    (void)snprintf(name, sizeof name, "%lu/tcp", port);
    return image->port == SSH_PORT || json_object_get(exposed, name) != NULL;
}

static void take_port(struct program *program, const struct command *command)
{
    const struct image *image = &program->image;
    const char *variable = find_port_variable(image);
    char *end = NULL;
    const unsigned long own = variable != NULL ? strtoul(variable, &end, 10) : 0;

    if (program->workload.port == 0 && own > 0 && own <= UINT16_MAX && *end == '\0' &&
        prefers_variable(program, own)) {
        program->workload.port = (uint32_t)own;
    } else if (program->workload.port == 0 && image->port == 0) {
        program->workload.port = program->port_else;
    } else if (program->workload.port == 0) {
        program->workload.port = image->port;
        if (image->others > 0) {
            command_say(command,
                        "the image exposes %u ports, and the VM publishes port %u: use %s to "
                        "choose another",
                        image->others + 1, image->port, ADVISE_SETTING("port", NULL));
        }
    }
    if (variable != NULL && own != program->workload.port) {
        command_say(
            command,
            "ignored the image's variable PORT=%.16s: PORT is the VM's port, which --port sets",
            variable);
    }
}

/* Docker would keep these by itself. */
static void tell_volumes(const struct program *program, const struct command *command)
{
    json_t *wanted = json_object_get(json_object_get(program->image.config, "config"), "Volumes");
    const char *path = NULL;
    json_t *nothing = NULL;

    json_object_foreach(wanted, path, nothing)
    {
        bool kept = false;
        for (size_t i = 0; i < program->volumes.count; i++) {
            const size_t size = strlen(program->volumes.paths[i]);
            kept = kept || (strncmp(path, program->volumes.paths[i], size) == 0 &&
                            (path[size] == '\0' || path[size] == '/'));
        }
        if (!kept) {
            command_say(
                command,
                "data in %.80s is deleted with the VM: use --volume NAME:%.80s to keep the data",
                path, path);
        }
    }
}

Fly__V1__Image *program_describe_image(struct program *program)
{
    const struct image *image = &program->image;
    Fly__V1__Image *message = &program->image_message;

    fly__v1__image__init(message);
    message->name = text(image->name);
    message->user = text(image->user);
    message->folder = text(image->folder);
    message->n_layers = image->layer_count;
    message->layers = program->layer_list;
    for (size_t i = 0; i < image->layer_count; i++) {
        Fly__V1__Layer *layer = &program->layers[i];
        fly__v1__layer__init(layer);
        layer->digest =
            (ProtobufCBinaryData){IMAGE_DIGEST_SIZE, (uint8_t *)(uintptr_t)image->layers[i].digest};
        layer->size = image->layers[i].size;
        program->layer_list[i] = layer;
    }
    return message;
}

/* What does not work now is no fault of the command line. */
static _Noreturn void refuse(struct program *program, struct command *command,
                             const struct fly_error *error)
{
    struct failure failure = {.status = error->status, .connected = true};

    if (error->status == FLY_INVALID_ARGUMENT) {
        command_usage("--image: %.80s %s", program->image_from, error->text);
    }
    (void)snprintf(failure.message, sizeof failure.message, "%.200s %s", program->image_from,
                   error->text);
    if (program->image.can_stay) {
        (void)snprintf(failure.hint, sizeof failure.hint, "%.200s keeps the running image",
                       ADVISE_SETTING("pull", "missing"));
    }
    exit(command_end(
        command,
        command_fail_as(command, &failure, session_interrupted() ? EXIT_INTERRUPTED : EXIT_ERROR)));
}

void program_take_image(struct program *program, struct command *command)
{
    struct image *image = &program->image;
    struct fly_error error = {0};

    if (program->workload.useless) {
        command_usage("--useless cannot be combined with --image");
    }
    host_arch_guide_images(command);
    edge_fetch_allow(&command->session);
    const char *from = program->image_from;
    const enum fly_status status =
        from[0] == '\0' || image_is_file(from)
            ? image_read(image, from, program->arch, &error)
            : image_read_registry(image, from, program->arch, program->live, &error);
    if (status != FLY_OK) {
        refuse(program, command, &error);
    }
    take_command(program, command);
    const struct image_merge merge = {.config = image->config,
                                      .workload = &program->workload,
                                      .variables = &program->variables,
                                      .ignore = say_ignored,
                                      .user = command};
    image_merge_variables(&merge);
    take_port(program, command);
    const char *unknown = image_merge_stop_signal(&merge);
    if (unknown != NULL) {
        command_say(command, "the image's stop signal %.32s is not supported: using SIGTERM",
                    unknown);
    }
    if (!program->is_app) {
        tell_volumes(program, command);
    }
    program->arch = image->arch;
    program->workload.image = program_describe_image(program);
}

#include "client/workload/program.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/arguments.h"
#include "client/lib/output/text.h"
#include "client/workload/vm_sleep.h"
#include "client/workload/vm_stop.h"
#include "proto/base/check.h"
#include "proto/base/shell_word.h"
#include "proto/base/time.h"
#include "proto/model/app/app_volumes.h"
#include "proto/model/env.h"
#include "proto/model/workload.h"

enum { SITE_PORT = 8080 };

static const struct {
    const char *name;
    Fly__V1__Restart value;
} restarts[] = {
    {"on-failure", FLY__V1__RESTART__RESTART_ON_FAILURE},
    {"always", FLY__V1__RESTART__RESTART_ALWAYS},
    {"no", FLY__V1__RESTART__RESTART_NO},
};

void program_init(struct program *program)
{
    *program = (struct program){.given = false};
    fly__v1__workload__init(&program->workload);
}

static void take_restart(struct program *program, const char *value)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(restarts); i++) {
        if (strcmp(restarts[i].name, value) == 0) {
            program->workload.restart = restarts[i].value;
            program->restart = value;
            return;
        }
    }
    command_usage("--restart: '%.40s' is not one of on-failure, always, no", value);
}

static void take_ttl(struct program *program, const char *value)
{
    int64_t ttl_ms = 0;

    if (!fly_duration_parse(value, &ttl_ms) || ttl_ms < 1000 ||
        ttl_ms / 1000 > WORKLOAD_TTL_MAX_S) {
        command_usage("--ttl: invalid duration '%.40s': must be 1s to %dd, such as 10m or 2h",
                      value, WORKLOAD_TTL_MAX_S / 86400);
    }
    program->workload.ttl_s = (uint32_t)(ttl_ms / 1000);
    program->ttl = value;
}

void program_take(struct program *program, int key, const char *value)
{
    program->given = program->given || key != PROGRAM_TTL; /* an allocation may have that too */
    switch (key) {
    case PROGRAM_RESTART:
        take_restart(program, value);
        break;
    case PROGRAM_TTL:
        take_ttl(program, value);
        break;
    case PROGRAM_USELESS:
        workload_make_useless(&program->workload);
        break;
    case PROGRAM_DIR:
        program->dir.path = value;
        break;
    case PROGRAM_IMAGE:
        program->image_from = value;
        break;
    case PROGRAM_ENV_FILE:
        variables_take_file(&program->variables, value);
        break;
    default:
        program->workload.remove = true;
    }
}

/* Without a command it is a web site, whose first page somebody will ask for. */
static void pack_dir(struct program *program, size_t words)
{
    struct dir *dir = &program->dir;
    struct fly_error error = {0};
    char first[4096];

    (void)snprintf(first, sizeof first, "%s/index.html", dir->path);
    if (words == 0 && access(dir->path, F_OK) == 0 && access(first, R_OK) != 0) {
        command_usage("--dir: %.200s has no index.html to serve as a static site: add the file, or "
                      "give a program after --",
                      dir->path);
    }
    if (dir_pack(dir, &error) != FLY_OK) {
        command_usage("--dir: %s", error.text);
    }
    program->workload.folder = (ProtobufCBinaryData){sizeof dir->digest, dir->digest};
    if (words == 0 && program->workload.port == 0) {
        program->workload.port = SITE_PORT;
    }
}

/* As an edge will judge it. */
static enum fly_status check(struct fly_bytes packed, struct fly_error *error)
{
    static uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    static uint8_t env_memory[ENV_ARENA_SIZE] __attribute__((aligned(16)));
    static const uint8_t any_key[ENV_KEY_SIZE];
    const struct env_launch launch = {.cluster_key = any_key, .subject = ""};
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    struct fly_arena env_arena = fly_arena_over(env_memory, sizeof env_memory);
    const Fly__V1__Workload *checked = NULL;
    struct fly_bytes workload;
    struct fly_bytes env;
    enum fly_status status = env_take_out(packed, &launch, &env_arena, &workload, &env, error);

    return status == FLY_OK ? workload_check(workload, &arena, &checked, NULL, error) : status;
}

struct fly_bytes program_bytes(struct program *program)
{
    static uint8_t packed[ENV_LAUNCH_MAX];
    static uint8_t no_commitment[ENV_KEY_SIZE];
    Fly__V1__Workload *workload = &program->workload;
    struct fly_error error = {0};

    workload->env = program->variables.list;
    workload->n_env = program->variables.count;
    workload->env_commitment =
        (ProtobufCBinaryData){workload->n_env > 0 ? sizeof no_commitment : 0, no_commitment};
    size_t size = fly__v1__workload__get_packed_size(workload);
    if (size > sizeof packed) {
        command_usage("the command and environment variables total %zu bytes; the limit is %zu: "
                      "move some values into files",
                      size, sizeof packed);
    }
    struct fly_bytes bytes = {packed, fly__v1__workload__pack(workload, packed)};
    if (check(bytes, &error) != FLY_OK || app_volumes_check(workload, &error) != FLY_OK) {
        command_usage("%s", error.text);
    }
    return bytes;
}

struct fly_bytes program_pack(struct program *program, struct command *command)
{
    Fly__V1__Workload *workload = &program->workload;

    program->given = program->given || command->program != NULL;
    if (!program->given) {
        return (struct fly_bytes){0};
    }
    if (program->image_from != NULL) {
        program_take_image(program, command);
    } else if (program->entrypoint != NULL) {
        command_usage("--entrypoint requires an image");
    } else {
        workload->command = command->program;
        workload->n_command = command->program_count;
    }
    if (program->dir.path != NULL && !program->workload.useless) {
        pack_dir(program, workload->n_command);
    } else if (program->dir.path != NULL) {
        command_usage("--useless cannot be combined with --dir");
    }
    if (workload->n_command == 0 && program->dir.path == NULL && !program->workload.useless) {
        command_usage("missing program: give it after --, as in -- python3 -m http.server 8080");
    }
    workload->links = program->links.list;
    workload->n_links = program->links.count;
    workload->volumes = program->volumes.list;
    workload->n_volumes = program->volumes.count;
    /* another command without a port is a job or a worker, not the image's server */
    program->health.ignore_image =
        program->health.ignore_image ||
        (workload->port == 0 && (command->program_count > 0 || program->entrypoint != NULL));
    vm_health_finish(&program->health, workload, program->image.config);
    return program_bytes(program);
}

static void put_option(const char *name, const char *value)
{
    if (value != NULL && value[0] != '\0') {
        (void)fprintf(stderr, " %s ", name);
        text_put_shell_word(stderr, value);
    }
}

void program_put_options(const struct program *program)
{
    const Fly__V1__Workload *workload = &program->workload;

    if (workload->useless) {
        (void)fputs(" --useless", stderr);
    } else if (workload->port != 0) {
        (void)fprintf(stderr, " --port %u", workload->port);
    }
    put_option("--image", program->image_from);
    if (program->entrypoint != NULL) { /* an empty one means none */
        (void)fputs(" --entrypoint ", stderr);
        text_put_shell_word(stderr, program->entrypoint);
    }
    put_option("--dir", program->dir.path);
    variables_put_options(&program->variables);
    put_option("--health", workload->health);
    vm_health_put_options(&program->health);
    put_option("--restart", program->restart);
    put_option("--ttl", program->ttl);
    put_option("--disk", program->disk);
    vm_stop_put_options(workload);
    vm_sleep_put_option(workload);
    vm_volumes_put_options(&program->volumes);
    vm_links_put_options(&program->links);
    (void)fputs(workload->container != NULL ? " --pid1" : "", stderr);
    (void)fputs(workload->open ? " --open" : "", stderr);
    (void)fputs(workload->unpublished ? " --private" : "", stderr);
    (void)fputs(workload->remove && !workload->useless ? " --rm" : "", stderr);
}

void program_put_command(const struct program *program)
{
    (void)fputs(program->workload.useless          ? "a useless machine"
                : program->workload.n_command == 0 ? "a static site"
                                                   : "",
                stdout);
    for (size_t i = 0; i < program->workload.n_command; i++) {
        (void)fputs(i == 0 ? "" : " ", stdout);
        text_put_shell_word(stdout, program->workload.command[i]);
    }
}

/* flyrpc scale - how many copies an app has, and how large they are. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/deploy/deploy_rollout.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

static const char *const taken[] = {"memory", "cores", "region"};

COMMAND_MAIN(command_scale)
{
    static struct deploy_rollout r;
    static struct launch_input input;
    static struct launch_input wanted;
    static struct argp_option options[FLY_ARRAY_COUNT(taken) + 1];
    const struct command_spec spec = {
        .name = "flyrpc scale",
        .args_doc = "APP [REPLICAS]",
        .doc = "Changes the replica count, size or region of an app.\v"
               "Settings that you omit are unchanged. Later deploys keep the size.",
        .words_min = 1,
        .words_max = 2,
        .options = options,
        .take = launch_take,
        .user = &wanted,
    };
    struct command command;
    unsigned long count = 0;
    bool worker = false;

    launch_options_take(taken, FLY_ARRAY_COUNT(taken), options);
    program_init(&input.program);
    program_init(&wanted.program);
    command_begin(&command, &spec, argc, argv);
    if (command.word_count > 1) {
        const char *word = command.words[1];
        worker = strncmp(word, "worker=", 7) == 0;
        word += worker ? 7 : strncmp(word, "web=", 4) == 0 ? 4 : 0;
        count = strspn(word, "0123456789") == strlen(word) ? strtoul(word, NULL, 10) : 0;
        if (count == 0 || count > DEPLOY_COPIES_MAX / 4) {
            command_usage("invalid replica count '%.40s': must be 1 to %d; to remove all replicas, "
                          "use `flyrpc apps destroy`",
                          command.words[1], DEPLOY_COPIES_MAX / 4);
        }
    }
    r = (struct deploy_rollout){
        .command = &command, .input = &input, .since_ms = fly_clock_boot_ms()};
    input.name = command_plain(command.words[0]);
    int code = deploy_rollout_latest(&r);
    if (code == EXIT_DONE && worker && input.program.workload.port != 0) {
        command_usage("%s serves requests, and an app has only one process type: run 'flyrpc "
                      "deploy --name %s-worker' for the worker, and scale that app",
                      input.name, input.name);
    }
    input.count = count != 0 ? (uint32_t)count : input.count;
    input.cores = wanted.cores != 0 ? wanted.cores : input.cores;
    input.memory_bytes = wanted.memory != NULL ? wanted.memory_bytes : input.memory_bytes;
    if (wanted.region[0] != '\0') {
        memcpy(input.region, wanted.region, sizeof input.region);
    }
    code = code == EXIT_DONE ? deploy_rollout_run(&r) : code;
    if (code == EXIT_NO_PLACEMENT && wanted.memory != NULL && launch_like_mb(&wanted)) {
        command_say(&command, "hint: --memory %s means GB; did you mean %sMB?", wanted.memory,
                    wanted.memory);
    }
    return command_end(&command, code);
}

/* flyrpc run - one more program with the files, packages and variables of an app. */
#include <stdio.h>

#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/deploy/deploy_rollout.h"
#include "client/deploy/deploy_side.h"
#include "client/deploy/manage/run_job.h"
#include "proto/base/clock.h"

static int run_as_job(struct command *command, const struct launch_input *input)
{
    static struct run_job job;
    char machine[FLY_NAME_SIZE];
    char words[2 * FLY_NAME_SIZE] = "the temporary replica did not start";
    int ended = 0;

    run_job_begin(&job, command, input->name, command->program[0]);
    const int code =
        deploy_side_run(command, input, command->program, command->program_count, &ended, machine);
    if (code == EXIT_DONE) {
        (void)snprintf(words, sizeof words, "exit code %d, on %s", ended, machine);
    }
    run_job_end(&job, code == EXIT_DONE && ended == 0, words);
    return code == EXIT_DONE ? ended : code;
}

COMMAND_MAIN(command_run)
{
    static struct deploy_rollout r;
    static struct launch_input input;
    const struct command_spec spec = {
        .name = "flyrpc run",
        .args_doc = "APP -- PROGRAM [ARGUMENT...]",
        .doc = "Runs a one-off program, such as a migration or a console, in a temporary replica "
               "of an app.\v"
               "Input, output, terminal and exit code are passed through. The replica shares the "
               "app's volumes and is destroyed afterwards. To run a program in a serving replica, "
               "use 'flyrpc exec'. Needs a token with scope exec.",
        .words_min = 1,
        .words_max = 1,
        .program = true,
    };
    struct command command;

    program_init(&input.program);
    command_begin(&command, &spec, argc, argv);
    if (command.program_count == 0) {
        command_usage("missing program: give it after --, as in flyrpc run shop -- python3 "
                      "manage.py migrate");
    }
    r = (struct deploy_rollout){
        .command = &command, .input = &input, .since_ms = fly_clock_boot_ms()};
    input.name = command_plain(command.words[0]);
    const int code = deploy_rollout_latest(&r);
    return command_end(&command, code == EXIT_DONE ? run_as_job(&command, &input) : code);
}

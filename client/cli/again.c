#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/cli/again.h"
#include "client/cli/command.h"
#include "proto/base/check.h"
#include "proto/base/process.h"

const char *again_program(void)
{
    static const char link[] = "/proc/self/exe";

    return access(link, F_OK) == 0 ? link : program_invocation_name;
}

pid_t command_again(const struct command *command, const char *const *argv, int output)
{
    return command_again_with(command, argv, -1, output);
}

pid_t command_again_with(const struct command *command, const char *const *argv, int input,
                         int output)
{
    return command_again_redirected(command, argv, input, output, -1);
}

pid_t command_again_redirected(const struct command *command, const char *const *argv, int input,
                               int output, int errors)
{
    const struct settings *settings = &command->settings;
    struct fly_process again = {.argv = argv, .program = again_program()};
    int empty[2] = {-1, -1}; /* instead of /dev/null, which may be missing too */
    pid_t child = -1;

    FLY_CHECK(unsetenv("FLYRPC_EDGE") == 0 && setenv("FLYRPC_ADDR", settings->addr, 1) == 0 &&
              setenv("FLYRPC_TOKEN", settings->token, 1) == 0 &&
              setenv(SETTINGS_PASSED_VARIABLE, "1", 1) == 0 &&
              (settings->ca[0] == '\0' || setenv("FLYRPC_CA", settings->ca, 1) == 0));
    if (output >= 0) {
        FLY_CHECK(pipe2(empty, O_CLOEXEC) == 0);
        (void)close(empty[1]);
        again.files[STDIN_FILENO] = FLY_FILE_COPY(empty[0]);
        again.files[STDOUT_FILENO] = FLY_FILE_COPY(output);
    }
    if (input >= 0) {
        again.files[STDIN_FILENO] = FLY_FILE_COPY(input);
    }
    if (errors >= 0) {
        again.files[STDERR_FILENO] = FLY_FILE_COPY(errors);
    }
    const int error = fly_process_start(&again, &child);
    if (output >= 0) {
        (void)close(empty[0]);
    }
    return error == 0 ? child : -1;
}

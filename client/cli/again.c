#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/cli/again.h"
#include "client/cli/command.h"
#include "proto/base/check.h"
#include "proto/base/process.h"

pid_t command_again(const struct command *command, const char *const *argv, int output)
{
    const struct settings *settings = &command->settings;
    struct fly_process again = {.argv = argv, .program = "/proc/self/exe"};
    pid_t child = -1;

    FLY_CHECK(unsetenv("FLYRPC_EDGE") == 0 && setenv("FLYRPC_ADDR", settings->addr, 1) == 0 &&
              setenv("FLYRPC_TOKEN", settings->token, 1) == 0 &&
              (settings->ca[0] == '\0' || setenv("FLYRPC_CA", settings->ca, 1) == 0));
    if (output >= 0) {
        again.files[STDIN_FILENO] = FLY_FILE_NULL(O_RDONLY);
        again.files[STDOUT_FILENO] = FLY_FILE_COPY(output);
    }
    return fly_process_start(&again, &child) == 0 ? child : -1;
}

#include <fcntl.h>
#include <spawn.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/cli/again.h"
#include "client/cli/command.h"
#include "proto/base/check.h"

pid_t command_again(const struct command *command, const char *const *argv, int output)
{
    const struct settings *settings = &command->settings;
    posix_spawn_file_actions_t files;
    pid_t child = -1;

    FLY_CHECK(unsetenv("FLYRPC_EDGE") == 0 && setenv("FLYRPC_ADDR", settings->addr, 1) == 0 &&
              setenv("FLYRPC_TOKEN", settings->token, 1) == 0 &&
              (settings->ca[0] == '\0' || setenv("FLYRPC_CA", settings->ca, 1) == 0));
    FLY_CHECK(posix_spawn_file_actions_init(&files) == 0);
    if (output >= 0) {
        FLY_CHECK(posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO) == 0);
        FLY_CHECK(
            posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0) == 0);
    }
    if (posix_spawn(&child, "/proc/self/exe", &files, NULL, (char *const *)(uintptr_t)argv,
                    environ) != 0) {
        child = -1;
    }
    (void)posix_spawn_file_actions_destroy(&files);
    return child;
}

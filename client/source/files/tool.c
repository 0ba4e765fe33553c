#include "client/source/files/tool.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/check.h"

/* Unless `out` is stderr, the program's own stderr is discarded. */
static int run(const char *const *argv, int out)
{
    posix_spawn_file_actions_t files;
    int status = 0;
    pid_t child = 0;

    FLY_CHECK(posix_spawn_file_actions_init(&files) == 0);
    FLY_CHECK(posix_spawn_file_actions_adddup2(&files, out, STDOUT_FILENO) == 0);
    if (out != STDERR_FILENO) {
        FLY_CHECK(
            posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0) == 0);
    }
    const int failed =
        posix_spawnp(&child, argv[0], &files, NULL, (char *const *)(uintptr_t)argv, environ);
    (void)posix_spawn_file_actions_destroy(&files);
    if (failed != 0) {
        return TOOL_MISSING;
    }
    while (waitpid(child, &status, 0) < 0 && errno == EINTR) {
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

int tool_run(const char *const *argv)
{
    return run(argv, STDERR_FILENO);
}

FILE *tool_ask(const char *const *argv)
{
    const int fd = memfd_create("output", MFD_CLOEXEC);
    FILE *output =
        fd >= 0 && run(argv, fd) == 0 && lseek(fd, 0, SEEK_SET) == 0 ? fdopen(fd, "r") : NULL;

    if (output == NULL && fd >= 0) {
        (void)close(fd);
    }
    return output;
}

void tool_ask_line(const char *const *argv, char *out, size_t max)
{
    FILE *output = tool_ask(argv);

    if (output == NULL || fgets(out, (int)max, output) == NULL) {
        out[0] = '\0';
    }
    out[strcspn(out, "\r\n")] = '\0';
    if (output != NULL) {
        (void)fclose(output);
    }
}

#include "client/deploy/deploy_follow.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "client/cli/again.h"
#include "client/deploy/deploy_source.h"

enum { EVERY_MS = 15000, HASH_SIZE = 65, SHORT_HASH = 8, ARGUMENTS_MAX = 600, BRANCH_SIZE = 300 };

/* The same command line, for this state of the branch. */
static int deploy_once(const struct command *command, int argc, char **argv)
{
    static const char follow[] = "--follow";
    const char *arguments[ARGUMENTS_MAX + 2] = {"flyrpc", "deploy"};
    char branch[BRANCH_SIZE];
    int status = 0;

    for (int i = 1; i < argc && i < ARGUMENTS_MAX; i++) {
        const size_t size = strcspn(argv[i], "=");
        char *text = argv[i];
        if (size > 3 && strncmp(follow, argv[i], size) == 0) {
            (void)snprintf(branch, sizeof branch, "--branch%s", argv[i] + size);
            text = branch;
        }
        arguments[i + 1] = text;
    }
    const pid_t child = command_again(command, arguments, -1);
    while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR) {
    }
    return child > 0 && WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_ERROR;
}

int deploy_follow(struct deploy *d, int argc, char **argv)
{
    struct command *command = &d->command;
    const char *branch = d->plan.branch;
    char seen[HASH_SIZE] = "";
    char now[HASH_SIZE];

    while (!session_interrupted()) {
        if (!deploy_source_head(command->words[0], branch, now, sizeof now)) {
            command_say(command, "cannot read branch %s: retrying", branch);
        } else if (strcmp(now, seen) != 0) {
            command_say(command, "%s is at %.*s", branch, SHORT_HASH, now);
            const int code = deploy_once(command, argc, argv);
            if (code != EXIT_TRY_AGAIN && code != EXIT_NO_EDGE) { /* else once more */
                (void)memcpy(seen, now, sizeof seen);
            }
        }
        (void)session_pause(EVERY_MS);
    }
    return EXIT_INTERRUPTED;
}

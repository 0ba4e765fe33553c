#include "client/deploy/follow/branch.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/again.h"
#include "client/cli/print.h"
#include "client/cli/source_failure.h"
#include "client/source/credentials/private_git.h"
#include "proto/base/check.h"
#include "proto/base/process.h"

enum { UNTRUSTED_MS = 20000, COMMIT_MIN = 40, LISTING_SIZE = 16 << 10 };

static int wait_for(pid_t child)
{
    int status = 0;

    while (waitpid(child, &status, 0) < 0 && errno == EINTR) {
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_TRY_AGAIN;
}

static pid_t spawn_ls_remote(const struct branch *branch, int output)
{
    char *ref = NULL;
    pid_t child = -1;

    /* other protocols may run a program that the URL names */
    FLY_CHECK(asprintf(&ref, "refs/heads/%s", branch->name) > 0 &&
              setenv("GIT_ALLOW_PROTOCOL", branch->untrusted ? "https" : "file:git:http:https:ssh",
                     1) == 0);
    const char *const argv[] = {"git", "ls-remote", "--", branch->url, ref, NULL};
    const struct fly_process git = {
        .argv = argv,
        .files = {
            [STDOUT_FILENO] = FLY_FILE_COPY(output), [STDERR_FILENO] = FLY_FILE_NULL(O_WRONLY)}};
    if (fly_process_start(&git, &child) != 0) {
        child = -1;
    }
    free(ref);
    return child;
}

static bool ask_server(const struct branch *branch, char commit[static BRANCH_COMMIT_SIZE])
{
    static char listing[LISTING_SIZE];
    const char *line = NULL;
    size_t size = 0;
    ssize_t got = -1;
    int ends[2];

    memset(commit, 0, BRANCH_COMMIT_SIZE);
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return false;
    }
    const pid_t child = spawn_ls_remote(branch, ends[1]);
    struct pollfd from = {.fd = ends[0], .events = POLLIN};
    (void)close(ends[1]);
    while (line == NULL && poll(&from, 1, branch->untrusted ? UNTRUSTED_MS : -1) > 0 &&
           (got = read(ends[0], listing + size, sizeof listing - 1 - size)) > 0) {
        size += (size_t)got;
        listing[size] = '\0';
        line = private_git_find_branch(listing, branch->name);
    }
    (void)snprintf(commit, BRANCH_COMMIT_SIZE, "%s", line != NULL ? line : "");
    (void)close(ends[0]);
    if (child > 0 && got != 0) { /* at the end of its output, git exits by itself */
        (void)kill(child, SIGTERM);
    }
    if (child > 0 && wait_for(child) == 0 && line == NULL) {
        private_git_note_no_branch();
    }
    if (child < 0) {
        private_git_note_missing();
    }
    return line != NULL;
}

bool branch_head(const struct branch *branch, char commit[static BRANCH_COMMIT_SIZE])
{
    commit[0] = '\0';
    const enum git_outcome outcome =
        branch->untrusted ? private_git_head(branch->url, branch->name, commit, BRANCH_COMMIT_SIZE)
                          : GIT_ANONYMOUS;
    const bool answered =
        outcome == GIT_ANONYMOUS ? ask_server(branch, commit) : outcome == GIT_DONE;

    commit[strspn(commit, "0123456789abcdef")] = '\0';
    return answered && strlen(commit) >= COMMIT_MIN;
}

/* Passes the JSON on. True: it describes a failure of the network or the cluster. */
static bool read_error(int fd, bool print, char error[static RPC_TEXT_SIZE])
{
    json_t *result = lseek(fd, 0, SEEK_SET) == 0 ? json_loadfd(fd, 0, NULL) : NULL;
    const json_t *details = json_object_get(result, "error");
    const char *message = json_string_value(json_object_get(details, "message"));
    const bool retryable = json_is_true(json_object_get(details, "retryable"));
    const bool source_failed = source_failure_take(result);

    (void)snprintf(error, RPC_TEXT_SIZE, "%s", message != NULL ? message : "");
    if (result != NULL && print) {
        command_put_json(result);
        (void)fflush(stdout);
    } else {
        json_decref(result);
    }
    return retryable || source_failed;
}

struct branch_outcome branch_deploy(const struct command *command, const struct branch *branch,
                                    const char *const *argv, bool json)
{
    FLY_CHECK(setenv(BRANCH_DEPLOY_VARIABLE, "1", 1) == 0);
    const int output = json ? memfd_create("result", MFD_CLOEXEC) : -1;
    source_failure_ask(output >= 0);
    const pid_t child = command_again(command, argv, output);
    source_failure_ask(false);
    struct branch_outcome outcome = {.exit_code = child > 0 ? wait_for(child) : EXIT_TRY_AGAIN};
    const int code = outcome.exit_code;
    char commit[BRANCH_COMMIT_SIZE];

    if (output >= 0) {
        outcome.temporary = read_error(output, command->json, outcome.error);
        (void)close(output);
    }
    outcome.temporary =
        code != EXIT_DONE &&
        (outcome.temporary || code == EXIT_NO_PLACEMENT || code == EXIT_NO_EDGE ||
         code == EXIT_TRY_AGAIN || code == EXIT_DEADLINE || code == EXIT_INTERRUPTED ||
         (code == EXIT_USAGE && !branch_head(branch, commit))); /* the clone failed */
    return outcome;
}

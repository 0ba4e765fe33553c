#include "client/deploy/source/clone.h"

#include <stdlib.h>

#include "client/cli/arguments.h"
#include "client/deploy/builder/side.h"
#include "client/source/credentials/private_git.h"
#include "client/source/detect/app.h"
#include "client/source/files/tool.h"
#include "proto/base/check.h"

enum { CLONE_MEMORY = 512000000 };

/* git has one exit code for all failures, so only its message shows the cause. */
enum {
    EXIT_CLONE_DENIED = 91,
    EXIT_CLONE_NO_REPOSITORY = 92,
    EXIT_CLONE_NO_COMMIT = 93,
    EXIT_CLONE_NO_BRANCH = 94,
};
#define EXIT_WITH_CAUSE                                                                            \
    "{ cat errors >&2; case $(cat errors) in "                                                     \
    "*'Remote branch '*' not found'*) exit 94 ;; "                                                 \
    "*'could not read Username'* | *'could not read Password'* | *'Authentication failed'* | "     \
    "*'returned error: 40'[13]* | *'Permission denied ('*) exit 91 ;; "                            \
    "*\"repository '\"*\"' not found\"*) exit 92 ;; esac; exit 1; }"

/* The arguments are the URL, the branch and the commit. An old server sends a commit only as part
 * of a branch's history. */
#define FETCH                                                                                      \
    "(export LC_ALL=C; rm -rf code; "                                                              \
    "if [ -z \"$3\" ]; then git clone --quiet --depth 1 ${2:+--branch=\"$2\"} -- \"$1\" code; "    \
    "else git init --quiet code && git -C code remote add -- origin \"$1\" && "                    \
    "{ git -C code fetch --quiet --depth 1 origin $3 2>/dev/null || "                              \
    "git -C code fetch --quiet --tags origin; }; fi) >errors 2>&1 || " EXIT_WITH_CAUSE "; "        \
    "cat errors >&2; if [ -n \"$3\" ]; then git -C code cat-file -e $3 || exit 93; "               \
    "git -C code checkout --quiet --detach $3 >&2; fi && "                                         \
    "(cd code && " GIT_HEAD_DESCRIBE ") >head && rm -rf code/.git"

/* After a refusal, git would tell the helpers to erase the user's own credential. */
#define DROP_HELPERS                                                                               \
    "git() { command git -c credential.helper= \"$@\"; }; "                                        \
    "export GIT_TERMINAL_PROMPT=0 GIT_ALLOW_PROTOCOL=git:http:https:ssh; "

/* The home directory has .netrc, and settings that can add a token to a request. Only the settings
 * that lead to the server are carried over. */
#define DROP_ACCESS                                                                                \
    "for key in http.proxy http.sslCAInfo http.sslVerify; do "                                     \
    "value=$(git config --get-urlmatch $key \"$1\") && git config --file .gitconfig $key "         \
    "\"$value\"; done; "                                                                           \
    "unset XDG_CONFIG_HOME GIT_CONFIG_GLOBAL GIT_CONFIG_COUNT GIT_CONFIG_PARAMETERS GIT_ASKPASS "  \
    "SSH_ASKPASS GIT_SSL_CERT NETRC; "                                                             \
    "export HOME=\"$PWD\" GIT_CONFIG_NOSYSTEM=1 GIT_TERMINAL_PROMPT=0 "                            \
    "GIT_ALLOW_PROTOCOL=git:http:https; "

/* A git hook that runs flyrpc sets variables that name the hook's own repository. */
#define ENTER "cd \"$4\" || exit; unset GIT_DIR GIT_WORK_TREE GIT_INDEX_FILE; "

static char *word(const char *text)
{
    return (char *)(uintptr_t)(text != NULL ? text : "");
}

static void read_head(const char *to, char head[static GIT_HEAD_SIZE])
{
    char *text = malloc(APP_FILE_MAX);
    struct fly_error ignored = {0};

    FLY_CHECK(text != NULL);
    (void)snprintf(head, GIT_HEAD_SIZE, "%.*s", GIT_HEAD_SIZE - 1,
                   app_read(to, "head", text, &ignored) == FLY_OK ? text : "");
    free(text);
}

static enum clone_outcome outcome_of(int exit_code)
{
    switch (exit_code) {
    case 0:
        return CLONE_DONE;
    case EXIT_CLONE_DENIED:
        return CLONE_DENIED;
    case EXIT_CLONE_NO_REPOSITORY:
        return CLONE_NO_REPOSITORY;
    case EXIT_CLONE_NO_COMMIT:
        return CLONE_NO_COMMIT;
    case EXIT_CLONE_NO_BRANCH: /* so that the advice is not about a credential */
        private_git_note_no_branch();
        return CLONE_NO_BRANCH;
    default:
        return CLONE_FAILED;
    }
}

enum clone_outcome clone_in_vm(struct command *command, const struct git_wanted *wanted,
                               const char *to, char head[static GIT_HEAD_SIZE])
{
    static const char script[] =
        "cd /data && export HOME=/data GIT_CONFIG_NOSYSTEM=1 GIT_TERMINAL_PROMPT=0 "
        "GIT_ALLOW_PROTOCOL=https && " FETCH " && tar -c -f - code head";
    static struct launch_input input;
    char *const words[] = {
        word("sh"),        word("-c"),           word(script),         word("sh"),
        word(wanted->url), word(wanted->branch), word(wanted->commit), NULL};
    char any[] = "any";
    int ended = 0;

    program_init(&input.program);
    input.program.given = true;
    command_region_list(any, input.region);
    input.memory = "";
    input.memory_bytes = CLONE_MEMORY;
    input.cores = 1;
    const int code = deploy_side_unpack(command, &input, words, to, &ended, NULL);
    if (code != EXIT_DONE || ended == EXIT_INTERRUPTED) {
        exit(command_end(command, code != EXIT_DONE ? code : ended));
    }
    read_head(to, head);
    return outcome_of(ended);
}

enum clone_outcome clone_here(const struct git_wanted *wanted, enum clone_access access,
                              const char *to, char head[static GIT_HEAD_SIZE])
{
    static const char *const scripts[] = {
        [CLONE_ANONYMOUSLY] = ENTER DROP_ACCESS FETCH,
        [CLONE_AS_USER] = ENTER "export GIT_ALLOW_PROTOCOL=git:http:https:ssh; " FETCH,
        [CLONE_WITH_LOGIN] = ENTER DROP_HELPERS FETCH,
    };
    const char *const argv[] = {
        "sh", "-c", scripts[access], "sh", wanted->url, word(wanted->branch), word(wanted->commit),
        to,   NULL};
    const int code = tool_run(argv);

    read_head(to, head);
    return outcome_of(code);
}

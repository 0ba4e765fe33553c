#include "client/cli/confirm.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "client/lib/output/text.h"
#include "proto/base/clock.h"
#include "proto/base/file.h"

enum { QUESTION_SIZE = 512, ANSWER_SIZE = 16, WORDS_SIZE = 512, PATIENCE_S = 15, LOOK_MS = 50 };

enum origin { ORIGIN_SCRIPT, ORIGIN_UNCLEAR, ORIGIN_PROMPT };

/* --- who started the command --- */

static const char *base_name(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash != NULL ? slash + 1 : path;
}

/* The parent's arguments, each with its NUL. Returns their size, or 0. */
static size_t read_parent(char words[static WORDS_SIZE])
{
    char path[32];

    (void)snprintf(path, sizeof path, "/proc/%d/cmdline", (int)getppid());
    const ssize_t size = fly_file_read_text(AT_FDCWD, path, FILE_FOLLOW, words, WORDS_SIZE);
    return size > 0 ? (size_t)size : 0;
}

/* Whether a shell with these arguments runs a file or the text of -c. */
static bool runs_script(const char *words, size_t size)
{
    for (const char *at = words + strlen(words) + 1; at < words + size; at += strlen(at) + 1) {
        if (at[0] != '-') {
            return true;
        }
        if (at[1] == '-' ? strstr(at, "file") != NULL : strpbrk(at, "is") != NULL) {
            return false; /* --rcfile, --init-file, -i or -s */
        }
    }
    return false;
}

static enum origin find_origin(void)
{
    char words[WORDS_SIZE];
    char name[WORDS_SIZE + 2];

    /* A shell gives a typed command a process group of its own, which a script's commands usually
     * share with the script. Reading the terminal would suspend a background job. */
    if (isatty(STDIN_FILENO) != 1 || isatty(STDERR_FILENO) != 1 ||
        tcgetpgrp(STDIN_FILENO) != getpid()) {
        return ORIGIN_SCRIPT;
    }
    const size_t size = read_parent(words);
    (void)snprintf(name, sizeof name, " %s ", base_name(words[0] == '-' ? words + 1 : words));
    if (getsid(0) == getpid() || strstr(" sh ash dash bash ksh zsh fish csh tcsh ", name) == NULL) {
        return ORIGIN_UNCLEAR;
    }
    if (runs_script(words, size)) {
        return ORIGIN_SCRIPT; /* with `set -m` */
    }
    /* These shells name the program that they start, which may be a script that ends with `exec`.
     */
    const char *started = getenv("_");
    const bool replaced_script =
        strstr(" bash zsh ", name) != NULL &&
        (started == NULL || strcmp(base_name(started), program_invocation_short_name) != 0);
    return replaced_script ? ORIGIN_UNCLEAR : ORIGIN_PROMPT;
}

bool command_is_typed(void)
{
    return find_origin() != ORIGIN_SCRIPT;
}

bool command_asks(const struct command *command)
{
    return !command->json && command_is_typed();
}

/* --- the question --- */

/* `all` NULL: the question does not offer that answer. */
static bool is_yes(const char *answer, bool *all)
{
    if (all != NULL && (strcasecmp(answer, "a\n") == 0 || strcasecmp(answer, "all\n") == 0)) {
        *all = true;
        return true;
    }
    return strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0;
}

static bool read_answer(bool *all)
{
    char answer[ANSWER_SIZE] = "";

    return fgets(answer, sizeof answer, stdin) != NULL && is_yes(answer, all);
}

/* The end of the input is no answer, because a script's terminal may have no input. */
static bool read_answer_or_continue(bool *all)
{
    const int64_t until_ms = fly_clock_boot_ms() + (int64_t)PATIENCE_S * 1000;
    char answer[ANSWER_SIZE] = "";

    while (fly_clock_boot_ms() < until_ms) {
        struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
        if (poll(&input, 1, 0) > 0 && read(STDIN_FILENO, answer, sizeof answer - 1) > 0) {
            return is_yes(answer, all);
        }
        if (!session_pause(LOOK_MS)) {
            return false;
        }
    }
    (void)fputc('\n', stderr);
    return true;
}

__attribute__((format(printf, 4, 0))) static bool
ask(struct command *command, bool continues, bool *all, const char *format, va_list arguments)
{
    const int64_t since_ms = fly_clock_boot_ms();
    char question[QUESTION_SIZE];
    char clean[QUESTION_SIZE];

    if (!command_asks(command)) {
        return true;
    }
    (void)vsnprintf(question, sizeof question, format, arguments);
    text_clean(question, clean, sizeof clean);
    const char *answers = all != NULL ? "[y/all/N]" : "[y/N]";
    if (continues) {
        (void)fprintf(stderr, "%s Without an answer, this continues in %d s. %s ", clean,
                      PATIENCE_S, answers);
    } else {
        (void)fprintf(stderr, "%s %s ", clean, answers);
    }
    const bool confirmed = continues ? read_answer_or_continue(all) : read_answer(all);
    command->session.limits.until_ms += fly_clock_boot_ms() - since_ms;
    if (!confirmed) {
        command_say(command, "nothing was changed");
    }
    return confirmed;
}

bool command_confirm(struct command *command, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    const bool confirmed = ask(command, false, NULL, format, arguments);
    va_end(arguments);
    return confirmed;
}

bool command_confirm_recoverable(struct command *command, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    const bool confirmed = ask(command, find_origin() == ORIGIN_UNCLEAR, NULL, format, arguments);
    va_end(arguments);
    return confirmed;
}

bool command_confirm_or_all(struct command *command, bool recoverable, bool *all,
                            const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    const bool confirmed =
        ask(command, recoverable && find_origin() == ORIGIN_UNCLEAR, all, format, arguments);
    va_end(arguments);
    return confirmed;
}

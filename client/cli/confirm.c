#include "client/cli/confirm.h"

#include <stdarg.h>
#include <strings.h>
#include <unistd.h>

#include "client/lib/output/text.h"
#include "proto/base/clock.h"

enum { QUESTION_SIZE = 512, ANSWER_SIZE = 16 };

bool command_asks(const struct command *command)
{
    /* A shell gives a typed command a process group of its own, which a script's commands share
     * with the script. Reading the terminal would suspend a background job. */
    return !command->json && isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1 &&
           tcgetpgrp(STDIN_FILENO) == getpid();
}

bool command_confirm(struct command *command, const char *format, ...)
{
    const int64_t since_ms = fly_clock_boot_ms();
    char question[QUESTION_SIZE];
    char clean[QUESTION_SIZE];
    char answer[ANSWER_SIZE] = "";
    va_list arguments;

    if (!command_asks(command)) {
        return true;
    }
    va_start(arguments, format);
    (void)vsnprintf(question, sizeof question, format, arguments);
    va_end(arguments);
    text_clean(question, clean, sizeof clean);
    (void)fprintf(stderr, "%s [y/N] ", clean);
    const bool confirmed = fgets(answer, sizeof answer, stdin) != NULL &&
                           (strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0);
    command->session.limits.until_ms += fly_clock_boot_ms() - since_ms;
    if (!confirmed) {
        command_say(command, "nothing was changed");
    }
    return confirmed;
}

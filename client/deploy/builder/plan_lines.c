#include "client/deploy/builder/plan_lines.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/print.h"

/* Prints the commands that a step announces with its shell function `run`. */
static void put_commands(const char *label, const char *step)
{
    char text[APP_TEXT_SIZE];

    for (const char *at = strstr(step, "run "); at != NULL; at = strstr(at, "run ")) {
        at += strlen("run ");
        const size_t size = strcspn(at, "&|;");
        (void)snprintf(text, sizeof text, "%.*s", (int)size - (size > 0 && at[size - 1] == ' '),
                       at);
        if (strstr(text, "--global") == NULL) {
            command_put_line(label, text);
        }
        at += size;
    }
}

void plan_lines_put_steps(const struct app *app)
{
    put_commands("installs", app->npm);
    if (strstr(app->pip, " install ") != NULL) {
        command_put_line("installs", "Python packages");
    }
    put_commands("builds", app->build_npm);
}

/* procfile - Heroku's list of processes: a line for each, NAME: COMMAND. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/app/app_parts.h"

static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";

/* `line` ends with a NUL, which takes the place of its line end. */
static enum fly_status read_line(const struct app_file *file, char *line, unsigned number,
                                 char chosen[static APP_WORD_SIZE])
{
    struct app *app = file->app;
    const bool starts = app->kind == APP_UNKNOWN; /* else another file has the start command */

    line += strspn(line, " \t");
    line[strcspn(line, "\r")] = '\0';
    const size_t size = strspn(line, letters);
    const char *command = line + size + strspn(line + size, " \t");
    if (line[0] == '#' || line[0] == '\0') {
        return FLY_OK;
    }
    if (size == 0 || size >= 64 || *command != ':') {
        return starts || strncasecmp(line, "release", 7) == 0
                   ? app_refuse(file, number, "expected NAME: COMMAND, such as web: node server.js")
                   : FLY_OK;
    }
    command += 1 + strspn(command + 1, " \t");
    line[size] = '\0';
    if (strcasecmp(line, "release") == 0) {
        return app_set_release(file, number, command);
    }
    const bool web = strcmp(line, "web") == 0;
    if (!web && app_has_command(app, command)) {
        (void)snprintf(app->process, sizeof app->process, "%.*s", (int)size, line);
    }
    if (!starts) {
        if (app->command == NULL) {
            app_note(file, number, "%s is not started: the command comes from %s", line, app->why);
        }
        return FLY_OK;
    }
    if (command[strspn(command, " \t\r")] == '\0' || strlen(command) >= sizeof app->start) {
        return app_refuse(file, number, "%.*s has no command, or the command exceeds %zu bytes",
                          (int)size, line, sizeof app->start - 1);
    }
    if (chosen[0] == '\0' || web) {
        if (chosen[0] != '\0' && app->command == NULL) {
            app_note(file, number, "only web is started; %s is ignored", chosen);
        }
        (void)snprintf(chosen, APP_WORD_SIZE, "%.*s", (int)size, line);
        (void)snprintf(app->start, sizeof app->start, "%.*s", (int)strcspn(command, "\r"), command);
        return FLY_OK;
    }
    if (app->command != NULL) {
        return FLY_OK;
    }
    app_note(file, number,
             "only %s is started: deploy %.*s as a separate app, with its command after --", chosen,
             (int)size, line);
    return FLY_OK;
}

enum fly_status procfile_read(struct app_file *file, char *text)
{
    char chosen[APP_WORD_SIZE] = "";
    enum fly_status status = FLY_OK;

    for (unsigned number = 1; status == FLY_OK && *text != '\0'; number++) {
        char *end = text + strcspn(text, "\n");
        char *next = end + (*end == '\n');
        *end = '\0';
        status = read_line(file, text, number, chosen);
        text = next;
    }
    if (status == FLY_OK && chosen[0] != '\0') {
        file->app->kind = APP_PROGRAM;
        file->app->worker = strcmp(chosen, "web") != 0;
        (void)snprintf(file->app->why, sizeof file->app->why, "%s: %s", file->name, chosen);
    }
    return status;
}

/* procfile - Heroku's list of processes: a line for each, NAME: COMMAND. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/source/detect/app_parts.h"

static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";

struct procfile {
    const struct app_file *file;
    bool starts;                /* else another file has the start command */
    char chosen[APP_WORD_SIZE]; /* the main process so far */
    unsigned chosen_line;
};

/* A command in flylight.toml takes precedence. */
static enum fly_status add_process(const struct app_file *file, unsigned number, const char *name,
                                   const char *command)
{
    json_t *process = NULL;

    if (file->app->command != NULL) {
        if (!app_has_command(file->app, command)) {
            app_note(file, number, "%s is ignored: only the command after -- is started", name);
        }
        return FLY_OK;
    }
    const enum fly_status status = app_add_process(file, number, name, &process);
    const char *earlier = json_string_value(json_object_get(process, "command"));
    if (status != FLY_OK || (earlier != NULL && strcmp(earlier, command) == 0)) {
        return status;
    }
    if (earlier != NULL) {
        app_note(file, number, "%s is ignored: the process already has the command '%.60s'", name,
                 earlier);
    } else if (json_object_set_new(process, "command", json_string(command)) != 0) {
        return app_file_refuse(file, number, "the command of %s is not UTF-8 text", name);
    }
    return FLY_OK;
}

static enum fly_status take_process(struct procfile *p, unsigned number, const char *name,
                                    const char *command)
{
    struct app *app = p->file->app;
    const bool web = strcmp(name, "web") == 0;
    enum fly_status status = FLY_OK;

    if (command[strspn(command, " \t")] == '\0' || strlen(command) >= sizeof app->start) {
        return app_file_refuse(p->file, number,
                               "%s has no command, or the command exceeds %zu bytes", name,
                               sizeof app->start - 1);
    }
    if (p->chosen[0] != '\0' && !web) {
        return add_process(p->file, number, name, command);
    }
    if (p->chosen[0] != '\0' && strcmp(p->chosen, "web") != 0) {
        status = add_process(p->file, p->chosen_line, p->chosen, app->start);
    } else if (p->chosen[0] != '\0') {
        app_note(p->file, p->chosen_line, "web is ignored: line %u overrides it", number);
    }
    (void)snprintf(p->chosen, sizeof p->chosen, "%s", name);
    (void)snprintf(app->start, sizeof app->start, "%s", command);
    p->chosen_line = number;
    return status;
}

/* `line` ends with a NUL, which takes the place of its line end. */
static enum fly_status read_line(struct procfile *p, char *line, unsigned number)
{
    const struct app_file *file = p->file;
    struct app *app = file->app;

    line += strspn(line, " \t");
    const size_t size = strspn(line, letters);
    const char *command = line + size + strspn(line + size, " \t");
    if (line[0] == '#' || line[0] == '\0') {
        return FLY_OK;
    }
    if (size == 0 || size >= 64 || *command != ':') {
        if (p->starts || strncasecmp(line, "release", 7) == 0) {
            return app_file_refuse(file, number,
                                   "expected NAME: COMMAND, such as web: node server.js");
        }
        app_note(file, number, "this line is ignored: expected NAME: COMMAND");
        return FLY_OK;
    }
    command += 1 + strspn(command + 1, " \t");
    line[size] = '\0';
    if (strcasecmp(line, "release") == 0) {
        return app_set_release(file, number, command);
    }
    if (strcmp(line, "web") != 0 && app_has_command(app, command)) {
        (void)snprintf(app->process, sizeof app->process, "%.*s", (int)size, line);
    }
    if (p->starts) {
        return take_process(p, number, line, command);
    }
    if (json_object_get(app->processes, line) != NULL && strlen(command) < sizeof app->start) {
        return add_process(file, number, line, command);
    }
    if (!app_has_command(app, command)) {
        app_note(file, number, "%s is not started: the command comes from %s", line,
                 app->command != NULL ? "the command line" : app->why);
    }
    return FLY_OK;
}

enum fly_status procfile_read(struct app_file *file, char *text)
{
    struct app *app = file->app;
    struct procfile p = {.file = file, .starts = app->kind == APP_UNKNOWN};
    enum fly_status status = FLY_OK;

    text += strncmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
    for (unsigned number = 1; status == FLY_OK && *text != '\0'; number++) {
        char *end = text + strcspn(text, "\r\n");
        char *next = end + (strncmp(end, "\r\n", 2) == 0 ? 2 : *end != '\0');
        *end = '\0';
        status = read_line(&p, text, number);
        text = next;
    }
    if (status == FLY_OK && p.chosen[0] != '\0') {
        app->kind = APP_PROGRAM;
        app_set_place_at(file, p.chosen_line, p.chosen, "command");
        app->worker = strcmp(p.chosen, "web") != 0;
        (void)app_process_name(p.chosen, app->main);
        app_set_basis(app, APP_BY_OTHER, "%s: %.64s", file->name, p.chosen);
    }
    return status;
}

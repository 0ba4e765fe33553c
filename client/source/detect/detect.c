#include "client/source/detect/detect.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/append.h"
#include "proto/base/check.h"

size_t detect_add_build(struct app *app, const char *commands)
{
    const size_t size = strlen(app->build_npm);
    const size_t room = sizeof app->build_npm - size;
    const int added = snprintf(app->build_npm + size, room, "%s%s%s%s", size > 0 ? " && " : "",
                               STEP_BEGIN, commands, STEP_END);

    FLY_CHECK(added > 0 && (size_t)added < room);
    return size + (size_t)added - strlen(STEP_END) - strlen(commands);
}

bool detect_quote(const char *text, char *out, size_t max)
{
    size_t size = 0;

    if (max < 3) {
        return false;
    }
    out[size++] = '\'';
    for (; *text != '\0' && size + 6 < max; text++) {
        fly_text_append(out, max, &size, *text == '\'' ? "'\\''" : "%c", *text);
    }
    fly_text_append(out, max, &size, "'");
    return *text == '\0';
}

bool detect_contains(const char *folder, const char *name, const char *text)
{
    char *contents = malloc(APP_FILE_MAX);
    struct fly_error ignored = {0};

    FLY_CHECK(contents != NULL);
    const bool found =
        app_read(folder, name, contents, &ignored) == FLY_OK && strstr(contents, text) != NULL;
    free(contents);
    return found;
}

bool detect_has_word(const char *command, const char *words)
{
    for (; *words != '\0'; words += strspn(words, " ")) {
        const size_t size = strcspn(words, " ");
        for (const char *at = command; *at != '\0'; at++) {
            if ((at == command || strchr(" \t\n\"';&|(/", at[-1]) != NULL) &&
                strncmp(at, words, size) == 0 && strchr(" \t\n\"';&|)", at[size]) != NULL) {
                return true;
            }
        }
        words += size;
    }
    return false;
}

bool app_runs(const struct app *app, const char *words)
{
    bool found = detect_has_word(app->start, words) || detect_has_word(app->release, words) ||
                 (app->command != NULL && detect_has_word(app->command, words));
    const char *name = NULL;
    const json_t *process = NULL;

    json_object_foreach(app->processes, name, process)
    {
        const char *command = json_string_value(json_object_get(process, "command"));
        found = found || (command != NULL && json_object_get(process, "image") == NULL &&
                          detect_has_word(command, words));
    }
    return found;
}

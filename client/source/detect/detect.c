#include "client/source/detect/detect.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"

void detect_add_build(struct app *app, const char *commands)
{
    const size_t size = strlen(app->build_npm);
    const size_t room = sizeof app->build_npm - size;
    const int added = snprintf(app->build_npm + size, room, "%s%s%s%s", size > 0 ? " && " : "",
                               STEP_BEGIN, commands, STEP_END);

    FLY_CHECK(added > 0 && (size_t)added < room);
}

bool detect_quote(const char *text, char *out, size_t max)
{
    size_t size = 0;

    if (max < 3) {
        return false;
    }
    out[size++] = '\'';
    for (; *text != '\0' && size + 6 < max; text++) {
        size += (size_t)snprintf(out + size, max - size, *text == '\'' ? "'\\''" : "%c", *text);
    }
    (void)snprintf(out + size, max - size, "'");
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

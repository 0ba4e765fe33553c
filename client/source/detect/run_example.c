#include "client/source/detect/run_example.h"

#include <fnmatch.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

enum { COMMAND_SIZE = 4096, NAME_MAX_SIZE = 64 };

#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"
#define SEPARATORS " \t\r\n\\\"'`"

/* Examples also put comments after the backslash that continues a line. */
static size_t command_size(const char *text)
{
    size_t size = 0;

    for (;;) {
        const size_t line_size = strcspn(text + size, "\n");
        const bool continues = memchr(text + size, '\\', line_size) != NULL;
        size += line_size;
        if (text[size] == '\0') {
            return size;
        }
        size++;
        if (!continues) {
            return size;
        }
    }
}

static void add_variable(json_t *variables, const char *word)
{
    const size_t size = strspn(word, NAME_CHARACTERS);

    if (size > 0 && size <= NAME_MAX_SIZE && size == strcspn(word, "=")) {
        (void)json_object_setn_new(variables, word, size, json_true());
    }
}

/* Returns whether the command runs the app, and not its database, say. */
static bool read_command(char *command, const char *app, json_t *variables)
{
    const char *previous = "";
    char *rest = NULL;
    bool runs_app = false;

    for (const char *word = strtok_r(command, SEPARATORS, &rest); word != NULL;
         word = strtok_r(NULL, SEPARATORS, &rest)) {
        const bool is_value = fnmatch("@(-*([dit])[ehlpuvw]|--!(*=*|detach|init|read-only|rm))",
                                      previous, FNM_EXTMATCH) == 0;
        if (strcmp(previous, "-e") == 0 || strcmp(previous, "--env") == 0) {
            add_variable(variables, word);
        } else if (strncmp(word, "--env=", strlen("--env=")) == 0) {
            add_variable(variables, word + strlen("--env="));
        } else if (!is_value && word[0] != '-') {
            runs_app |= strcasestr(word, app) != NULL;
        }
        previous = word;
    }
    return runs_app;
}

unsigned run_example_find(const char *text, const char *app, json_t *variables)
{
    char command[COMMAND_SIZE];
    unsigned line = 1;

    while (*text != '\0') {
        const char *end = text + command_size(text);
        (void)snprintf(command, sizeof command, "%.*s", (int)(end - text), text);
        char *start = strstr(command, "docker run");
        if (start != NULL && read_command(start + strlen("docker run"), app, variables)) {
            return line;
        }
        (void)json_object_clear(variables);
        for (; text < end; text++) {
            if (*text == '\n') {
                line++;
            }
        }
    }
    return 0;
}

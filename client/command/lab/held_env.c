#include "client/command/lab/held_env.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "client/command/reserve/hold_variables.h"
#include "proto/base/check.h"

void held_env_set(const char *name, const char *value)
{
    FLY_CHECK(setenv(name, value, 1) == 0);
}

/* Returns "" behind the last word. */
static const char *word_at(const char *words, size_t index)
{
    for (; index > 0 && words[0] != '\0'; index--) {
        words += strcspn(words, " ");
        words += words[0] == ' ';
    }
    return words;
}

static bool word_is(const char *words, size_t index, const char *name)
{
    const char *word = word_at(words, index);
    const size_t size = strcspn(word, " ");

    return size > 0 && size == strlen(name) && strncasecmp(word, name, size) == 0;
}

/* Replacing a variable's value leaves its place in the environment. */
static void keep_word(size_t index)
{
    for (size_t i = 0; environ[i] != NULL; i++) {
        const char *equals = strchr(environ[i], '=');
        if (equals == NULL || !hold_variables_include(environ[i])) {
            continue;
        }
        const char *word = word_at(equals + 1, index);
        char *name = strndup(environ[i], (size_t)(equals - environ[i]));
        char *value = strndup(word, word_is(word, 0, "-") ? 0 : strcspn(word, " "));
        FLY_CHECK(name != NULL && value != NULL);
        held_env_set(name, value);
        free(name);
        free(value);
    }
}

size_t held_env_choose(const char *name)
{
    const char *ids = getenv("FLY_VM");
    const char *machines = getenv("FLY_MACHINE");
    size_t count = 0;
    size_t chosen = 0;

    /* A program in a VM has FLY_MACHINE too, but no address. */
    if (ids == NULL || machines == NULL || getenv("FLY_MACHINE_ADDRESS") == NULL) {
        return 0;
    }
    for (size_t i = 0; word_at(machines, i)[0] != '\0'; i++) {
        if (name == NULL || word_is(machines, i, name) || word_is(ids, i, name)) {
            chosen = i;
            count++;
        }
    }
    if (count == 1 && word_at(machines, 1)[0] != '\0') {
        keep_word(chosen);
    }
    return count;
}

#include "node/platform/runtime/guest/env.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool replace_word(char **arguments, const char *name, const char *value)
{
    const size_t size = strlen(name);

    for (; *arguments != NULL; arguments++) {
        const char *word = *arguments;
        if (strncmp(word, "${", 2) == 0 && strncmp(word + 2, name, size) == 0 &&
            strcmp(word + 2 + size, "}") == 0 && (*arguments = strdup(value)) == NULL) {
            return false;
        }
    }
    return true;
}

/* The file is in memory. Process 1 writes it before any other process of the VM runs. */
static bool put_large(const char *name, const char *value)
{
    char *path = NULL;
    char *pointer = NULL;

    if (asprintf(&path, GUEST_LARGE_VALUES "%s", name) < 0) {
        return false;
    }
    bool ok = true;
    if (getpid() == 1) {
        (void)unlink(path);
        const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0444);
        ok = fd >= 0 && fchmod(fd, 0444) == 0 && dprintf(fd, "%s", value) == (int)strlen(value);
        ok = (fd < 0 || close(fd) == 0) && ok;
    }
    if (ok && asprintf(&pointer, "%s_FILE", name) >= 0) {
        ok = setenv(pointer, path, 0) == 0;
        free(pointer);
    } else {
        ok = false;
    }
    free(path);
    return ok;
}

static bool take(const char *name, const char *value, bool keep_term, char **arguments)
{
    if (strncmp(name, GUEST_SEALED_PREFIX, strlen(GUEST_SEALED_PREFIX)) == 0) {
        return replace_word(arguments, name, value);
    }
    if (strlen(name) + 1 + strlen(value) > GUEST_VARIABLE_BYTES_MAX) {
        return put_large(name, value);
    }
    return setenv(name, value, !keep_term || strcmp(name, "TERM") != 0) == 0;
}

bool env_take(const char *path, bool keep_term, char **arguments)
{
    FILE *file = fopen(path, "re");
    char *line = NULL;
    size_t size = 0;
    bool ok = true;

    if (file == NULL) {
        return errno == ENOENT;
    }
    while (ok && getdelim(&line, &size, '\0', file) > 0) {
        char *value = strchr(line, '=');
        if (value != NULL) {
            *value = '\0';
            ok = take(line, value + 1, keep_term, arguments);
        }
    }
    free(line);
    (void)fclose(file);
    return ok;
}

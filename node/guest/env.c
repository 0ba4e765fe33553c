#include "node/guest/env.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool env_take(const char *path, bool keep_term)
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
            ok = setenv(line, value + 1, !keep_term || strcmp(line, "TERM") != 0) == 0;
        }
    }
    free(line);
    (void)fclose(file);
    return ok;
}

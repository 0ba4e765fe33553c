#include "proto/base/sibling.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"

bool fly_find_sibling(const char *name, char out[static PATH_MAX])
{
    static const char *const places[] = {"", "../libexec/flylight/"};
    char self[PATH_MAX];
    char path[PATH_MAX + 64];
    ssize_t size = readlink("/proc/self/exe", self, sizeof self - 1);

    self[size > 0 ? size : 0] = '\0';
    const char *end = strrchr(self, '/');
    for (size_t i = 0; i < FLY_ARRAY_COUNT(places) && end != NULL; i++) {
        (void)snprintf(path, sizeof path, "%.*s/%s%s", (int)(end - self), self, places[i], name);
        if (access(path, X_OK) == 0 && fly_copy_string(out, PATH_MAX, path)) {
            return true;
        }
    }
    return false;
}

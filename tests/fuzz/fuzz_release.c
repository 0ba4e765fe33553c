/* Any SHA256SUMS is refused, or names only files inside the release's directory. */
#include <stdlib.h>
#include <string.h>

#include "client/machines/release.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct release release;
    struct fly_error error;
    char *text = strndup((const char *)data, size);

    FLY_CHECK(text != NULL);
    const bool valid = release_parse(text, &release, &error) == FLY_OK;
    for (size_t i = 0; valid && i < release.count; i++) {
        const char *name = release.files[i].name;
        FLY_CHECK(name[0] != '\0' && name[0] != '/' && strstr(name, "..") == NULL &&
                  strpbrk(name, " \n'\"$\\") == NULL && strlen(release.files[i].sha256) == 64);
    }
    FLY_CHECK(!valid || release.version[0] != '\0');
    free(text);
    return 0;
}

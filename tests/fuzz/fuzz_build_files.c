/* Bytes as an ignore file whose first line is a path, and as a Dockerfile. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/dockerfile/features.h"
#include "client/source/files/ignore.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup(size > 0 ? (const char *)data : "", size);
    struct dockerfile_feature feature;
    struct fly_error error = {0};
    struct ignore ignore = {0};

    FLY_CHECK(text != NULL);
    FLY_CHECK(!dockerfile_find_unsupported(text, 128, &feature) || feature.line >= 1);
    char *end = strchr(text, '\n');
    if (end != NULL && ignore_add(&ignore, end + 1, &error) == FLY_OK) {
        *end = '\0';
        const bool excluded = ignore_excludes(&ignore, text);
        char *slash = strrchr(text, '/');
        if (slash != NULL && !excluded && end - text < 1000) { /* a walk must reach the file */
            *slash = '\0';
            FLY_CHECK(!ignore_excludes(&ignore, text) || ignore_may_include(&ignore, text));
        }
    }
    ignore_fini(&ignore);
    free(text);
    return 0;
}

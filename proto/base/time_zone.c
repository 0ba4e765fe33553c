#include "proto/base/time_zone.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/file.h"

enum { FILE_MAX = 16384 };

bool time_zone_offsets(const char *name, int64_t wall_ms, struct zone_offsets *out)
{
    const char *directory = getenv("TZDIR");
    const int64_t from_s = wall_ms / 1000 - ZONE_CHANGE_KEPT_S;
    uint8_t file[FILE_MAX];
    char path[PATH_MAX];

    *out = (struct zone_offsets){0};
    if (strcmp(name, "UTC") == 0) {
        return true;
    }
    if (directory == NULL || directory[0] == '\0') {
        directory = "/usr/share/zoneinfo";
    }
    if (!zone_name_ok(name) ||
        snprintf(path, sizeof path, "%s/%s", directory, name) >= (int)sizeof path) {
        return false;
    }
    const ssize_t size =
        fly_file_read(AT_FDCWD, path, FILE_FOLLOW | FILE_NONBLOCK, file, sizeof file);
    return size > 0 &&
           zone_data_offsets((struct fly_bytes){file, (size_t)size}, from_s > 0 ? from_s : 0, out);
}

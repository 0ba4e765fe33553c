#include "node/slice/moved.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "node/statedir/folder.h"
#include "proto/base/check.h"

#define MOVED_FILE "moved"
#define UNDER_WAY "under way\n"

enum { TEXT_MAX = MOVED_SERVERS_SIZE + 128 };

enum fly_status moved_read(const char *dir, struct moved *out, struct fly_error *error)
{
    struct folder folder = folder_part(dir);
    char text[TEXT_MAX];
    ssize_t size = -1;
    enum fly_status status = folder_read(&folder, MOVED_FILE, text, sizeof text - 1, &size, error);

    folder_close(&folder);
    *out = (struct moved){.tag = 0};
    if (status != FLY_OK || size < 0) {
        return status;
    }
    text[size] = '\0';
    if (sscanf(text, "flylight-moved 1 slice %6" SCNx32 " etcd %2047[^\n]", &out->tag,
               out->servers) != 2 ||
        out->tag == 0) {
        return fly_error_set(error, FLY_DATA_LOSS, "%.200s/" MOVED_FILE ": invalid file format",
                             dir);
    }
    out->under_way = strstr(text, "\n" UNDER_WAY) != NULL;
    return FLY_OK;
}

enum fly_status moved_write(const char *dir, const struct moved *moved, struct fly_error *error)
{
    struct folder folder = folder_part(dir);
    char text[TEXT_MAX];
    int size = snprintf(text, sizeof text, "flylight-moved 1\nslice %06" PRIx32 "\netcd %s\n%s",
                        moved->tag, moved->servers, moved->under_way ? UNDER_WAY : "");

    FLY_CHECK(size > 0 && (size_t)size < sizeof text);
    enum fly_status status = folder_write(&folder, MOVED_FILE, text, (size_t)size, error);
    folder_close(&folder);
    return status;
}

enum fly_status moved_remove(const char *dir, struct fly_error *error)
{
    struct folder folder = folder_part(dir);
    enum fly_status status = folder_remove(&folder, MOVED_FILE, error);

    folder_close(&folder);
    return status;
}

#include "node/slice/history/past_file.h"

#include <stdlib.h>

#include "node/statedir/folder.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/events/past.h"

static const char name[] = "past";

void past_copy_take(struct past_copy *copy, const struct retain *r, uint32_t slice,
                    uint64_t incarnation)
{
    if (copy->max < past_size_max(r)) {
        past_copy_drop(copy);
        copy->max = past_size_max(r);
        copy->data = malloc(copy->max);
        FLY_CHECK(copy->data != NULL);
    }
    copy->size = past_encode(r, slice, incarnation, copy->data);
}

void past_copy_drop(struct past_copy *copy)
{
    free(copy->data);
    *copy = (struct past_copy){.data = NULL};
}

void past_copy_store(const struct past_copy *copy, const char *dir)
{
    struct folder folder = folder_part(dir);
    struct fly_error error = {.status = FLY_OK};

    if (copy->size > 0) {
        past_seal(copy->data, copy->size);
        (void)folder_write(&folder, name, (const char *)copy->data, copy->size, &error);
    }
    if (copy->size == 0 || error.status != FLY_OK) {
        (void)folder_remove(&folder, name, NULL);
    }
    if (error.status != FLY_OK) {
        fly_log_warn("past.not_stored", F_STR("error", error.text),
                     F_STR("effect", "older history will be missing after a restart"));
    }
    folder_close(&folder);
}

void past_file_load(const char *dir, uint32_t slice, uint64_t incarnation, uint64_t last,
                    struct retain *into)
{
    const size_t max = 2 * (size_t)into->bytes_max;
    struct folder folder = folder_part(dir);
    char *data = malloc(max);
    ssize_t size = 0;
    struct fly_error error;

    FLY_CHECK(data != NULL);
    if (folder_read(&folder, name, data, max, &size, &error) != FLY_OK) {
        fly_log_warn("past.not_read", F_STR("error", error.text));
    } else if (size >= 0 &&
               !past_decode((const uint8_t *)data, (size_t)size, slice, incarnation, last, into)) {
        fly_log_warn("past.not_read", F_STR("dir", dir),
                     F_STR("reason", "the file is damaged or does not match the snapshot"));
    }
    free(data);
    folder_close(&folder);
}

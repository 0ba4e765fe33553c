#include "node/statedir/sessions.h"

#include <sodium.h>

#include "proto/base/check.h"

static const char file_name[] = "signed-out";

static enum fly_status keep(void *user, struct fly_bytes ended, struct fly_error *error)
{
    const struct identity *identity = user;

    return folder_write(&identity->folder, file_name, (const char *)ended.data, ended.size, error);
}

enum fly_status sessions_load(const struct identity *identity,
                              uint8_t ended[static DASH_ENDED_SIZE_MAX + 1],
                              struct dash_sessions *out, struct fly_error *error)
{
    static const char use[] = "flylight dash sessions 1";
    ssize_t size = 0;

    *out = (struct dash_sessions){.keep = keep, .user = (void *)(uintptr_t)identity};
    FLY_CHECK(crypto_generichash(out->key, sizeof out->key, (const uint8_t *)use, sizeof use - 1,
                                 identity->node.bytes, sizeof identity->node.bytes) == 0);
    enum fly_status status = folder_read(&identity->folder, file_name, (char *)ended,
                                         DASH_ENDED_SIZE_MAX + 1, &size, error);
    out->ended = (struct fly_bytes){ended, size > 0 ? (size_t)size : 0};
    return status == FLY_DATA_LOSS ? FLY_OK : status; /* too long: the dash sees it and goes on */
}

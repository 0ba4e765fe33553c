/* feature - uploads, image layers and volumes. */
#include "node/platform/platform_base/handler.h"
#include "node/platform/storage/feature_state.h"
#include "node/platform/storage/volume_records.h"

extern const struct front_method build_cache_methods[], image_methods[], upload_methods[],
    volume_methods[];

static void create(struct front *f)
{
    fly_list_init(&storage_state(f)->file_fetches);
}

static void tick(struct front *f, struct owner_now now)
{
    if (f->config.platform->fetch != NULL) {
        fetch_tick(f->config.platform->fetch, now.boot_ms);
        volume_records_turn(f, now.boot_ms);
    }
}

static int64_t deadline(const struct front *f)
{
    return f->config.platform->fetch != NULL
               ? earlier_ms(fetch_deadline(f->config.platform->fetch), volume_records_deadline(f))
               : INT64_MAX;
}

const struct feature storage_feature = {
    .methods = FEATURE_METHODS(build_cache_methods, image_methods, upload_methods, volume_methods),
    .state_size = sizeof(struct storage_state),
    .create = create,
    .tick = tick,
    .deadline = deadline,
    .destroy = volume_records_close,
};

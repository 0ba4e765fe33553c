/*
 * app_source - read access to the app records, for modules that cannot include the front.
 *
 * The functions are those of node/platform/apps/records/apps.h. The loop's thread only.
 */
#ifndef FLY_NODE_APPS_CORE_APP_SOURCE_H
#define FLY_NODE_APPS_CORE_APP_SOURCE_H

#include <stdbool.h>

#include "fly/v1/apps.pb-c.h"

struct front;

struct app_source {
    struct front *const *front; /* set before the first tick */
    size_t (*count)(const struct front *f);
    const Fly__V1__App *(*at)(const struct front *f, size_t index);
    const Fly__V1__App *(*find)(const struct front *f, const char *owner, const char *name);
    uint64_t (*version)(const struct front *f);
    bool (*lan_only)(const struct front *f); /* front_lan_only */
    bool (*is_guarded)(const struct front *f,
                       const Fly__V1__App *app); /* app_guard_closes_address */
};

#endif

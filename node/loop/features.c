#include "node/loop/features.h"

#include <pthread.h>

#include "proto/base/check.h"

/* A feature's `create` may use the features above it. */
#define FEATURES(ROW)                                                                              \
    ROW(node_feature)                                                                              \
    ROW(parts_feature)                                                                             \
    ROW(fallback_feature)                                                                          \
    ROW(successor_feature)                                                                         \
    ROW(auth_feature)                                                                              \
    ROW(cluster_file_feature)                                                                      \
    ROW(ledger_feature)                                                                            \
    ROW(fencing_feature)                                                                           \
    ROW(retired_feature)                                                                           \
    ROW(admin_feature)                                                                             \
    ROW(vms_feature)                                                                               \
    ROW(placement_feature)                                                                         \
    ROW(line_feature)                                                                              \
    ROW(detached_feature)                                                                          \
    ROW(notices_feature)                                                                           \
    ROW(tending_feature)                                                                           \
    ROW(events_feature)                                                                            \
    ROW(monitoring_feature)

FEATURES(FEATURE_DECLARE)

enum { FEATURES_MAX = 64, SLOTS = 512 };

const struct feature *node_features[FEATURES_MAX] = {FEATURES(FEATURE_ADDRESS) NULL};

static struct platform_hooks hooks;
static const struct front_method *slots[SLOTS];

void node_add_platform(const struct platform_hooks *platform)
{
    size_t count = 0;

    hooks = *platform;
    while (node_features[count] != NULL) {
        count++;
    }
    for (const struct feature *const *each = hooks.features; each != NULL && *each != NULL;
         each++) {
        FLY_CHECK(count + 1 < FEATURES_MAX);
        node_features[count++] = *each;
    }
}

const struct platform_hooks *node_platform_hooks(void)
{
    return &hooks;
}

/* The slot that holds the method, or the free slot where it belongs. */
static size_t slot_of(const struct rpc_method *method)
{
    size_t at = method->hash % SLOTS;

    while (slots[at] != NULL && slots[at]->method != method) {
        at = (at + 1) % SLOTS;
    }
    return at;
}

static void build_index(void)
{
    size_t count = 0;

    for (const struct feature *const *each = node_features; *each != NULL; each++) {
        const struct front_method *const *table = (*each)->methods;
        for (; table != NULL && *table != NULL; table++) {
            for (const struct front_method *row = *table; row->method != NULL; row++) {
                const size_t at = slot_of(row->method);
                count++;
                FLY_CHECK(slots[at] == NULL && count < SLOTS);
                slots[at] = row;
            }
        }
    }
}

const struct front_method *node_find_method(const struct rpc_method *method)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, build_index);
    return slots[slot_of(method)];
}

/* store - chooses where and how buildah keeps the layers of a build. */
#ifndef FLY_CLIENT_SOURCE_DOCKERFILE_STORE_H
#define FLY_CLIENT_SOURCE_DOCKERFILE_STORE_H

#include <limits.h>
#include <stdbool.h>

#include "proto/base/status.h"

struct build_store {
    char root[PATH_MAX]; /* with `run_root`; "": the user's own store */
    char run_root[PATH_MAX];
    bool overlay; /* replaces buildah's default driver */
};

/* With a `name`, the store is that image's own, and has none of the user's images. */
enum fly_status build_store_choose(struct build_store *store, const char *name,
                                   struct fly_error *error);

#endif

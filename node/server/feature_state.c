/* feature_state - finds the state of a feature. */
#include "node/server/handler.h"
#include "proto/base/check.h"

void *feature_state(const struct front *f, const struct feature *feature)
{
    size_t i = 0;

    while (f->features[i] != feature) {
        FLY_CHECK(f->features[i] != NULL);
        i++;
    }
    return f->states[i];
}

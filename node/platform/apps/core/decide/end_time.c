#include "node/platform/apps/core/decide/end_time.h"

int64_t app_end_time_ms(const Fly__V1__App *app, int64_t wall_ms)
{
    int64_t end_ms = wall_ms > app->destroyed_ms ? wall_ms : app->destroyed_ms + 1;

    for (size_t i = 0; i < app->n_history; i++) {
        if (app->history[i]->time_ms > end_ms) {
            end_ms = app->history[i]->time_ms;
        }
    }
    return end_ms;
}

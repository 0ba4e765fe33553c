/* end_time - the time that separates a destroyed app from the next app with its name. Pure. */
#ifndef FLY_NODE_APPS_CORE_DECIDE_END_TIME_H
#define FLY_NODE_APPS_CORE_DECIDE_END_TIME_H

#include "node/platform/apps/core/record.h"

/* The next value of App.destroyed_ms. Hosts take the releases up to this time for those of the
 * destroyed app, so it also follows a release that was made while the clock was ahead. */
int64_t app_end_time_ms(const Fly__V1__App *app, int64_t wall_ms);

#endif

/* hooks - plugs the app platform's routes into the dashboard, as dash_config's `platform`. */
#ifndef FLY_DASH_PLATFORM_HOOKS_H
#define FLY_DASH_PLATFORM_HOOKS_H

#include "dash/api/platform_hooks.h"

extern const struct api_platform api_app_platform;

#endif

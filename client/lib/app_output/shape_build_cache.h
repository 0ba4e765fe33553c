/* shape_build_cache - build caches as JSON, for both `flyrpc --json` and the HTTP API. */
#ifndef FLY_CLIENT_SHAPE_BUILD_CACHE_H
#define FLY_CLIENT_SHAPE_BUILD_CACHE_H

#include "client/lib/output/shape_reply.h"

shape_reply shape_build_caches; /* BuildCachesReply */

#endif

#include "client/lib/app_output/shape_build_cache.h"

#include "client/lib/output/shape.h"
#include "client/lib/output/shape_reply.h"
#include "fly/v1/edge.pb-c.h"
#include "proto/base/time.h"

json_t *shape_build_caches(const ProtobufCMessage *message)
{
    const Fly__V1__BuildCachesReply *reply = (const Fly__V1__BuildCachesReply *)message;
    json_t *caches = json_array();
    json_t *unreachable = json_array();
    char used[FLY_TIME_TEXT_SIZE];

    for (size_t i = 0; i < reply->n_caches; i++) {
        const Fly__V1__BuildCache *cache = reply->caches[i];
        fly_time_format(cache->used_at_ms, used);
        (void)json_array_append_new(
            caches,
            json_pack("{s:o,s:o,s:o,s:I,s:s,s:b}", "user", shape_text(cache->subject), "machine",
                      shape_text(cache->machine), "region", shape_text(cache->region), "bytes",
                      (json_int_t)cache->bytes, "used_at", used, "busy", cache->busy));
    }
    for (size_t i = 0; i < reply->n_unreachable; i++) {
        (void)json_array_append_new(unreachable, shape_text(reply->unreachable[i]));
    }
    return json_pack("{s:o,s:o,s:o,s:I}", "caches", caches, "unreachable", unreachable, "absent",
                     shape_absent_peers(reply->absent, reply->n_absent), "freed_bytes",
                     (json_int_t)reply->freed_bytes);
}

#include "client/lib/output/shape_quota.h"

#include "client/lib/output/shape.h"

static json_t *limit(uint64_t max)
{
    return max != 0 ? json_integer((json_int_t)max) : json_null();
}

json_t *shape_quota(const Fly__V1__Quota *quota)
{
    const Fly__V1__Use *used = quota->used;
    const Fly__V1__Use *max = quota->max;

    return json_pack(
        "{so,so*,so,so*,so,so*,so,so}", "subject", shape_text(quota->subject), "vms",
        used != NULL ? json_integer((json_int_t)used->vms) : NULL, "vms_max", limit(max->vms),
        "cores", used != NULL ? json_integer((json_int_t)used->cores) : NULL, "cores_max",
        limit(max->cores), "memory_bytes",
        used != NULL ? json_integer((json_int_t)used->memory_bytes) : NULL, "memory_max_bytes",
        limit(max->memory_bytes), "ttl_max_s", limit(quota->max_ttl_s));
}

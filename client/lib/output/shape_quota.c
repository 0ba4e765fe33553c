#include "client/lib/output/shape_quota.h"

#include "client/lib/output/shape.h"
#include "proto/model/quota/quota.h"

static json_t *limit(uint64_t max)
{
    return max != 0 ? json_integer((json_int_t)max) : json_null();
}

static json_t *devices_of(const Fly__V1__Use *use)
{
    struct device_counts counts = {.kind_count = 0};
    json_t *object = json_object();
    struct fly_error error;

    (void)device_counts_read(&counts, use->devices, &error);
    for (uint32_t i = 0; i < counts.kind_count; i++) {
        (void)json_object_set_new(object, counts.kinds[i].name,
                                  json_integer(counts.kinds[i].count));
    }
    return object;
}

json_t *shape_quota(const Fly__V1__Quota *quota)
{
    const Fly__V1__Use *used = quota->used;
    const Fly__V1__Use *max = quota->max;

    return json_pack(
        "{so,so*,so,so*,so,so*,so,so,so*,so,sb,sb}", "subject",
        quota->is_default ? json_null() : shape_text(quota->subject), "vms",
        used != NULL ? json_integer((json_int_t)used->vms) : NULL, "vms_max", limit(max->vms),
        "cores", used != NULL ? json_integer((json_int_t)used->cores) : NULL, "cores_max",
        limit(max->cores), "memory_bytes",
        used != NULL ? json_integer((json_int_t)used->memory_bytes) : NULL, "memory_max_bytes",
        limit(max->memory_bytes), "ttl_max_s", limit(quota->max_ttl_s), "devices",
        used != NULL ? devices_of(used) : NULL, "devices_max", devices_of(max), "inherited",
        (int)quota->inherited, "unlimited", (int)quota->unlimited);
}

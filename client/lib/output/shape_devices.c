#include "client/lib/output/shape_devices.h"

#include "proto/model/devices.h"

static json_t *by_kind(const struct devices *devices, json_t *(*value)(const struct device_kind *))
{
    json_t *object = devices_given(devices) ? json_object() : NULL;

    for (size_t i = 0; i < FLY_DEVICE_KINDS_MAX && devices->kinds[i].count != 0; i++) {
        (void)json_object_set_new(object, devices->kinds[i].name, value(&devices->kinds[i]));
    }
    return object;
}

static json_t *count_of(const struct device_kind *kind)
{
    return json_integer(kind->count);
}

static json_t *share_of(const struct device_kind *kind)
{
    return json_pack("{s:i,s:i}", "total", (int)kind->count, "free",
                     __builtin_popcountll(kind->numbers));
}

static json_t *numbers_of(const struct device_kind *kind)
{
    json_t *array = json_array();

    for (uint64_t left = kind->numbers; left != 0; left &= left - 1) {
        (void)json_array_append_new(array, json_integer(__builtin_ctzll(left)));
    }
    return array;
}

json_t *shape_device_counts(const char *counts)
{
    struct devices devices;
    struct fly_error error;

    return counts != NULL && devices_parse_row(counts, &devices, &error) == FLY_OK
               ? by_kind(&devices, count_of)
               : NULL;
}

json_t *shape_device_lists(const char *counts)
{
    struct devices devices;

    return devices_parse_row(counts, &devices, NULL) == FLY_OK && devices_have_gaps(&devices)
               ? by_kind(&devices, numbers_of)
               : NULL;
}

json_t *shape_device_shares(const char *counts, const char *free)
{
    struct devices devices;

    return counts != NULL && free != NULL && devices_parse_machine(counts, free, &devices)
               ? by_kind(&devices, share_of)
               : NULL;
}

json_t *shape_device_numbers(const char *numbers)
{
    struct devices devices;

    return numbers != NULL && devices_parse_numbers(numbers, &devices)
               ? by_kind(&devices, numbers_of)
               : NULL;
}

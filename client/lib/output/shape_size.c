#include "client/lib/output/shape_size.h"

bool shape_reservation(json_t *object, struct reservation reservation)
{
    if (object == NULL || !reservation_is_partial(reservation)) {
        return object != NULL;
    }
    const uint64_t bytes =
        reservation.memory_bytes < INT64_MAX ? reservation.memory_bytes : INT64_MAX;

    return json_object_set_new(object, "reserved_millicores",
                               json_integer(reservation.millicores)) == 0 &&
           json_object_set_new(object, "reserved_memory_bytes", json_integer((json_int_t)bytes)) ==
               0;
}

struct reservation shape_reservation_of(const json_t *object)
{
    return (struct reservation){
        (uint32_t)json_integer_value(json_object_get(object, "reserved_millicores")),
        (uint64_t)json_integer_value(json_object_get(object, "reserved_memory_bytes"))};
}

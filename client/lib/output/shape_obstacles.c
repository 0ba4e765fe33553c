#include "client/lib/output/shape_obstacles.h"

#include "client/lib/output/shape.h"
#include "client/lib/output/shape_care.h"
#include "client/lib/output/shape_devices.h"
#include "proto/base/check.h"
#include "proto/model/word_list.h"

static json_t *shape_holder(const Fly__V1__Holder *h)
{
    return json_pack("{s:o,s:o,s:o,s:o,s:b,s:o*,s:o*}", "id", shape_text(h->vm), "name",
                     shape_text(h->name), "subject", shape_text(h->subject), "ends_at",
                     shape_time_or_null(h->ends_at_ms), "held", h->held, "devices",
                     shape_device_numbers(h->devices), "starts_at",
                     h->starts_at_ms != 0 ? shape_time_or_null(h->starts_at_ms) : NULL);
}

/* An edge that has judged nothing leaves the object as it is. */
static json_t *add_verdict(json_t *object, const Fly__V1__Obstacle *o)
{
    static const char *const no_times[] = {NULL,      "unknown",        "unsuited",
                                           "closed",  "endless_holder", "calendar_full",
                                           "too_far", "quota"};

    if (o->n_why_not == 0 && o->no_time == FLY__V1__NO_TIME__NO_TIME_NONE) {
        return object;
    }
    json_t *why_not = json_array();
    for (size_t i = 0; i < o->n_why_not; i++) {
        (void)json_array_append_new(why_not, shape_text(o->why_not[i]));
    }
    (void)json_object_update_new(
        object,
        json_pack("{s:o,s:I,s:o,s:o,s:o,s:o,s:s?}", "why_not", why_not, "clean_s",
                  (json_int_t)o->clean_s, "free_until", shape_time_or_null(o->free_until_ms),
                  "free_from", shape_time_or_null(o->free_from_ms), "free_from_until",
                  shape_time_or_null(o->free_from_until_ms), "bookable_until",
                  shape_time_or_null(o->bookable_until_ms), "no_time",
                  (size_t)o->no_time < FLY_ARRAY_COUNT(no_times) ? no_times[o->no_time]
                                                                 : "unknown"));
    return object;
}

static json_t *shape_obstacle(const Fly__V1__Obstacle *o)
{
    json_t *holders = json_array();
    json_t *bookings = o->n_bookings > 0 ? json_array() : NULL;

    for (size_t i = 0; i < o->n_holders; i++) {
        (void)json_array_append_new(holders, shape_holder(o->holders[i]));
    }
    for (size_t i = 0; i < o->n_bookings; i++) {
        (void)json_array_append_new(bookings, shape_holder(o->bookings[i]));
    }
    json_t *object =
        json_pack("{s:o,s:o,s:o,s:o,s:o,s:b,s:o*,s:o*}", "machine", shape_text(o->machine), "state",
                  shape_text_or_null(o->state), "cordoned_by", shape_text_or_null(o->cordoned_by),
                  "cordon_reason", shape_text_or_null(o->cordon_reason), "holders", holders,
                  "holders_incomplete", o->holders_incomplete, "care", shape_care(o->care),
                  "bookings", bookings);
    return add_verdict(object, o);
}

json_t *shape_obstacles(Fly__V1__Obstacle *const *obstacles, size_t count)
{
    json_t *array = json_array();

    for (size_t i = 0; i < count; i++) {
        (void)json_array_append_new(array, shape_obstacle(obstacles[i]));
    }
    return array;
}

void shape_add_obstacles(json_t *error, const Fly__V1__Refusal *refusal)
{
    if (refusal == NULL) {
        return;
    }
    if (refusal->n_obstacles > 0) {
        (void)json_object_set_new(error, "obstacles",
                                  shape_obstacles(refusal->obstacles, refusal->n_obstacles));
        (void)json_object_set_new(error, "obstacle_count", json_integer(refusal->obstacle_count));
    }
    if (refusal->bookable_count > 0) {
        (void)json_object_set_new(error, "bookable_count", json_integer(refusal->bookable_count));
    }
    if (refusal->bookable_from_ms != 0) {
        (void)json_object_set_new(error, "bookable_from",
                                  shape_time_or_null(refusal->bookable_from_ms));
        (void)json_object_set_new(error, "bookable_until",
                                  shape_time_or_null(refusal->bookable_until_ms));
    }
    (void)shape_add_unknown_keys(error, refusal->unknown_keys);
}

json_t *shape_add_unknown_keys(json_t *object, const char *keys)
{
    char key[WORD_LIST_WORD_SIZE];

    if (keys[0] != '\0') {
        json_t *array = json_array();
        for (const char *at = keys; word_list_next(&at, key);) {
            (void)json_array_append_new(array, shape_text(key));
        }
        (void)json_object_set_new(object, "unknown_keys", array);
    }
    return object;
}

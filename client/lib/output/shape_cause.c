#include "client/lib/output/shape_cause.h"

#include <string.h>

#include "proto/model/compat/sentences.h"

void shape_add_cause(json_t *error, Fly__V1__Cause cause)
{
    const ProtobufCEnumValue *value =
        protobuf_c_enum_descriptor_get_value(&fly__v1__cause__descriptor, (int)cause);

    if (value != NULL && cause > CAUSE(OTHER)) {
        (void)json_object_set_new(error, "cause", json_string(value->name + strlen("CAUSE_")));
    }
}

json_t *shape_add_rollback(json_t *object, const Fly__V1__AppEvent *event)
{
    const struct deployed_change change = compat_deployed_change(event);

    if (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_DEPLOYED &&
        change.purpose == APP_PURPOSE(ROLLBACK)) {
        const char *service = change.rollback_service[0] != '\0' ? change.rollback_service : NULL;
        (void)json_object_set_new(object, "rollback",
                                  json_pack("{s:I,s:s?}", "release",
                                            (json_int_t)change.rollback_release, "service",
                                            service));
    }
    return object;
}

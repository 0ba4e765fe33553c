#include "client/lib/output/shape_member_event.h"

#include "client/lib/output/shape.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

#define TYPE(name) FLY__V1__MEMBER_EVENT_TYPE__MEMBER_EVENT_##name

const char *shape_member_event_type(const Fly__V1__MemberEvent *event)
{
    static const char *const names[] = {
        [TYPE(NONE)] = "member_unknown",  [TYPE(PRESENT)] = "member_present",
        [TYPE(JOINED)] = "member_joined", [TYPE(SUSPECTED)] = "member_suspected",
        [TYPE(DIED)] = "member_died",     [TYPE(RETURNED)] = "member_returned",
        [TYPE(LEFT)] = "member_left",     [TYPE(REMOVED)] = "member_removed",
    };

    return names[(size_t)event->type < FLY_ARRAY_COUNT(names) ? event->type : TYPE(NONE)];
}

json_t *shape_member_event(const Fly__V1__MemberEvent *event)
{
    char time[FLY_TIME_TEXT_SIZE];
    json_t *roles = json_array();

    fly_time_format(event->time_ms, time);
    for (size_t i = 0; i < event->n_roles; i++) {
        FLY_CHECK(json_array_append_new(roles, shape_text(event->roles[i])) == 0);
    }
    return json_pack("{s:s,s:s,s:o,s:o,s:o,s:o,s:o}", "type", shape_member_event_type(event),
                     "time", time, "id", shape_text(event->id), "name", shape_text(event->name),
                     "state", shape_text(event->state), "roles", roles, "rpc",
                     shape_text(event->rpc));
}

json_t *shape_members_reset(const Fly__V1__WatchReply *message)
{
    return json_pack("{s:s,s:I}", "type", "members", "count", (json_int_t)message->n_members);
}

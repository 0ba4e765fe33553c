#include "proto/events/event_kind.h"

#include "fly/v1/common.pb-c.h"
#include "proto/events/event.h"

static const struct {
    char name[EVENT_KIND_NAME_SIZE];
    const char *words;
} kinds[] = {
#define ROW(kind, name, words) [kind] = {name, words},
    EVENT_KINDS(ROW)
#undef ROW
};

static enum event_kind of_changed_machine(const struct event_facts *e)
{
    switch (e->care_change) {
    case 0:
        return KIND_RECONFIGURED;
    case CARE_CHANGE_DUE:
        return KIND_CLEANING_DUE;
    case CARE_CHANGE_CLAIMED:
        return KIND_CLEANING;
    case CARE_CHANGE_FAILED:
        return KIND_CLEANING_FAILED;
    case CARE_CHANGE_CLEANED: /* a cleaning ends with a check */
        return e->care_state == CARE_DOWN   ? KIND_DOWN
               : e->care_state != CARE_NONE ? KIND_PARTLY_CLEANED
                                            : KIND_CLEANED;
    case CARE_CHANGE_DECLARED:
        return KIND_DECLARED_READY;
    case CARE_CHANGE_DOWN:
        return KIND_DOWN;
    case CARE_CHANGE_UP:
        return KIND_UP;
    default:
        return KIND_UNKNOWN;
    }
}

static enum event_kind of_program(const struct event_facts *e)
{
    switch (e->state) {
    case VM_CREATING:
        return KIND_STARTING;
    case VM_STARTED:
        return KIND_STARTED;
    case VM_STOPPING:
        return KIND_STOPPING;
    case VM_STOPPED:
        return KIND_STOPPED;
    case VM_FAILED:
        return KIND_FAILED;
    default:
        return KIND_UNKNOWN;
    }
}

static enum event_kind of_allocation(const struct event_facts *e)
{
    return e->revoked     ? KIND_REVOKED
           : e->has_lease ? KIND_RENEWED
           : e->idle      ? KIND_IDLE
           : e->shortened ? KIND_SHORTENED
                          : KIND_EXTENDED;
}

static enum event_kind of_access(const struct event_facts *e)
{
    switch (e->access_change) {
    case FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_ALLOWED:
        return KIND_GUEST_ALLOWED;
    case FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_DISALLOWED:
        return KIND_GUEST_REMOVED;
    case FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_OFFERED:
        return KIND_OFFERED;
    case FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_WITHDRAWN:
        return KIND_OFFER_WITHDRAWN;
    case FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_TAKEN:
        return KIND_TAKEN_OVER;
    default:
        return KIND_UNKNOWN;
    }
}

static enum event_kind of_end(const struct event_facts *e)
{
    const enum event_kind by_user = e->type == EVENT_VM_UNBOOKED ? KIND_CANCELLED : KIND_DESTROYED;

    switch (e->end_cause) {
    case END_EXPIRED:
        return KIND_EXPIRED;
    case END_LEASE_LOST:
        return KIND_LEASE_LOST;
    case END_MISSED:
        return KIND_MISSED;
    case FLY__V1__END_CAUSE__END_CAUSE_TAKEN:
        return KIND_HANDED_OVER;
    case FLY__V1__END_CAUSE__END_CAUSE_MOVED:
        return KIND_LEFT_TIME;
    case END_RELEASED:
        return e->reserved && e->type == EVENT_VM_DESTROYED ? KIND_RELEASED : by_user;
    default:
        return by_user;
    }
}

enum event_kind event_kind_from(const struct event_facts *e)
{
    switch (e->type) {
    case EVENT_MACHINE_ADDED:
        return KIND_ADDED;
    case EVENT_MACHINE_RESIZED:
        return KIND_RESIZED;
    case EVENT_MACHINE_REMOVED:
        return KIND_REMOVED;
    case EVENT_MACHINE_CORDONED:
        return KIND_CORDONED;
    case EVENT_MACHINE_UNCORDONED:
        return KIND_UNCORDONED;
    case EVENT_MACHINE_CHANGED:
        return of_changed_machine(e);
    case EVENT_VM_STARTED:
        return e->has_predecessor ? KIND_TAKEN_OVER
               : e->booked        ? KIND_BOOKING_BEGAN
               : e->reserved      ? KIND_RESERVED
                                  : KIND_LAUNCHED;
    case EVENT_VM_BOOKED:
        return e->has_predecessor ? KIND_MOVED
               : e->maintenance   ? KIND_MAINTENANCE_BOOKED
                                  : KIND_BOOKED;
    case FLY__V1__EVENT_TYPE__EVENT_VM_ACCESS:
        return of_access(e);
    case EVENT_VM_CHANGED:
        return e->has_program ? of_program(e) : of_allocation(e);
    case EVENT_VM_DESTROYED:
    case EVENT_VM_UNBOOKED:
        return of_end(e);
    default:
        return KIND_UNKNOWN;
    }
}

enum event_kind event_kind_of(const struct event *e)
{
    return event_kind_from(
        &(struct event_facts){.type = e->type,
                              .state = e->state,
                              .end_cause = e->end_cause,
                              .care_change = e->care_change,
                              .care_state = e->care.state,
                              .has_program = e->want != 0,
                              .reserved = e->tenure.reserved,
                              .booked = e->starts_s != 0,
                              .revoked = e->revoked,
                              .shortened = e->shortened,
                              .has_lease = e->lease_s != 0,
                              .idle = e->idle,
                              .access_change = e->access_change,
                              .has_predecessor = e->other_vm != 0 && e->end_cause == 0,
                              .maintenance = e->maintenance});
}

const char *event_kind_name(enum event_kind kind)
{
    return kinds[kind].name;
}

const char *event_kind_words(enum event_kind kind)
{
    return kinds[kind].words;
}

#include "client/lib/output/event_words.h"

#include <stdio.h>

#include "proto/base/check.h"

enum event_kind event_kind_of_message(const Fly__V1__Event *e)
{
    return event_kind_from(&(struct event_facts){
        .type = (uint32_t)e->type,
        .state = (uint32_t)e->state,
        .end_cause = (uint32_t)e->end_cause,
        .care_change = (uint32_t)e->care_change,
        .care_state = e->machine_care != NULL ? (uint32_t)e->machine_care->state : 0,
        .has_program = e->want != FLY__V1__VM_WANT__VM_WANT_NONE,
        .reserved = e->reserved,
        .booked = e->starts_at_ms != 0,
        .revoked = e->revoked,
        .shortened = e->shortened,
        .has_lease = e->lease_s != 0,
        .access_change = (uint32_t)e->access_change,
        .idle = e->idle,
        .maintenance = e->maintenance,
        .has_predecessor = e->predecessor[0] != '\0'});
}

const char *event_words(const Fly__V1__Event *event)
{
    return event_kind_words(event_kind_of_message(event));
}

const char *end_cause_name(Fly__V1__EndCause cause)
{
    static const char *const names[] = {
        [FLY__V1__END_CAUSE__END_CAUSE_UNKNOWN] = "",
        [FLY__V1__END_CAUSE__END_CAUSE_EXPIRED] = "expired",
        [FLY__V1__END_CAUSE__END_CAUSE_RELEASED] = "released",
        [FLY__V1__END_CAUSE__END_CAUSE_LEASE_LOST] = "lease_lost",
        [FLY__V1__END_CAUSE__END_CAUSE_DESTROYED] = "destroyed",
        [FLY__V1__END_CAUSE__END_CAUSE_MISSED] = "missed",
        [FLY__V1__END_CAUSE__END_CAUSE_TAKEN] = "taken",
        [FLY__V1__END_CAUSE__END_CAUSE_MOVED] = "moved",
    };

    return (size_t)cause < FLY_ARRAY_COUNT(names) ? names[cause] : "";
}

const char *end_words(const Fly__V1__Event *event, char out[static END_WORDS_SIZE])
{
    const char *cause = event->end_cause == FLY__V1__END_CAUSE__END_CAUSE_LEASE_LOST
                            ? "lease lost"
                            : end_cause_name(event->end_cause);
    const char *by = cause[0] != '\0' ? event->by : "";

    (void)snprintf(out, END_WORDS_SIZE, "%s%s%.63s", cause, by[0] != '\0' ? " by " : "", by);
    return out;
}

const char *access_change_name(Fly__V1__AccessChange change)
{
    static const char *const names[] = {"",        "allowed",   "disallowed",
                                        "offered", "withdrawn", "taken"};

    return (size_t)change < FLY_ARRAY_COUNT(names) ? names[change] : "";
}

const char *access_words(const Fly__V1__Event *event, char out[static END_WORDS_SIZE])
{
    const Fly__V1__AccessChange change = event->access_change;
    const char *link = change == FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_OFFERED     ? " to "
                       : change >= FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_WITHDRAWN ? " from "
                                                                                   : " ";

    out[0] = '\0';
    if (change != FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_NONE) {
        (void)snprintf(out, END_WORDS_SIZE, "%s%s%.63s", access_change_name(change), link,
                       event->access_user);
    } else if (event->predecessor[0] != '\0') {
        (void)snprintf(out, END_WORDS_SIZE, "moved from %.16s", event->predecessor);
    }
    return out;
}

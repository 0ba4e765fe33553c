/*
 * event_kind - what has happened in an event, and the words that every view has for it. Pure.
 *
 * A type covers several kinds: `machine_changed` is a new label as well as a failed check. The
 * names are part of the API. dash/web/src/lib/event-kinds.ts has the same words, as its test
 * checks.
 */
#ifndef FLY_PROTO_EVENTS_EVENT_KIND_H
#define FLY_PROTO_EVENTS_EVENT_KIND_H

#include <stdbool.h>
#include <stdint.h>

struct event;

/* The words follow the name of the machine or the VM. */
#define EVENT_KINDS(ROW)                                                                           \
    ROW(KIND_UNKNOWN, "unknown", "changed")                                                        \
    ROW(KIND_ADDED, "added", "was added")                                                          \
    ROW(KIND_RESIZED, "resized", "was resized")                                                    \
    ROW(KIND_RECONFIGURED, "reconfigured", "was reconfigured")                                     \
    ROW(KIND_REMOVED, "removed", "was removed")                                                    \
    ROW(KIND_CORDONED, "cordoned", "was cordoned")                                                 \
    ROW(KIND_UNCORDONED, "uncordoned", "was uncordoned")                                           \
    ROW(KIND_CLEANING_DUE, "cleaning_due", "began to wait for its cleaning")                       \
    ROW(KIND_CLEANING, "cleaning", "began its cleaning")                                           \
    ROW(KIND_CLEANING_FAILED, "cleaning_failed", "failed its cleaning")                            \
    ROW(KIND_PARTLY_CLEANED, "partly_cleaned", "was cleaned in part")                              \
    ROW(KIND_CLEANED, "cleaned", "was cleaned and became ready")                                   \
    ROW(KIND_DECLARED_READY, "declared_ready", "was declared ready")                               \
    ROW(KIND_DOWN, "down", "failed its check and went down")                                       \
    ROW(KIND_UP, "up", "passed its check and became ready")                                        \
    ROW(KIND_LAUNCHED, "launched", "was launched")                                                 \
    ROW(KIND_RESERVED, "reserved", "was reserved")                                                 \
    ROW(KIND_BOOKED, "booked", "was booked")                                                       \
    ROW(KIND_MAINTENANCE_BOOKED, "maintenance_booked", "was booked for a maintenance")             \
    ROW(KIND_MOVED, "moved", "was moved to another time")                                          \
    ROW(KIND_LEFT_TIME, "left_time", "gave up its former time")                                    \
    ROW(KIND_BOOKING_BEGAN, "booking_began", "began its booked time")                              \
    ROW(KIND_MISSED, "missed", "missed its booked time")                                           \
    ROW(KIND_CANCELLED, "cancelled", "was cancelled")                                              \
    ROW(KIND_EXTENDED, "extended", "was extended")                                                 \
    ROW(KIND_SHORTENED, "shortened", "was shortened")                                              \
    ROW(KIND_IDLE, "idle", "was shortened for being idle")                                         \
    ROW(KIND_RENEWED, "renewed", "got a longer lease")                                             \
    ROW(KIND_REVOKED, "revoked", "was revoked")                                                    \
    ROW(KIND_GUEST_ALLOWED, "guest_allowed", "got a guest")                                        \
    ROW(KIND_GUEST_REMOVED, "guest_removed", "lost a guest")                                       \
    ROW(KIND_OFFERED, "offered", "was offered to another user")                                    \
    ROW(KIND_OFFER_WITHDRAWN, "offer_withdrawn", "had its offer withdrawn")                        \
    ROW(KIND_HANDED_OVER, "handed_over", "was handed over")                                        \
    ROW(KIND_TAKEN_OVER, "taken_over", "was taken over")                                           \
    ROW(KIND_STARTING, "starting", "began to start")                                               \
    ROW(KIND_STARTED, "started", "started")                                                        \
    ROW(KIND_STOPPING, "stopping", "began to stop")                                                \
    ROW(KIND_STOPPED, "stopped", "stopped")                                                        \
    ROW(KIND_FAILED, "failed", "failed")                                                           \
    ROW(KIND_EXPIRED, "expired", "expired")                                                        \
    ROW(KIND_RELEASED, "released", "was released")                                                 \
    ROW(KIND_LEASE_LOST, "lease_lost", "lost its lease")                                           \
    ROW(KIND_DESTROYED, "destroyed", "was destroyed")

enum event_kind {
#define ROW(kind, name, words) kind,
    EVENT_KINDS(ROW)
#undef ROW
        EVENT_KIND_COUNT
};

enum { EVENT_KIND_NAME_SIZE = 20 }; /* with the NUL */

/* What decides the kind. An event has these in either of its forms. */
struct event_facts {
    uint32_t type;          /* enum event_type */
    uint32_t state;         /* enum vm_state */
    uint32_t end_cause;     /* enum end_cause */
    uint32_t care_change;   /* enum care_change */
    uint32_t care_state;    /* enum care_state, afterwards */
    uint32_t access_change; /* fly.v1.AccessChange */
    bool has_program;
    bool reserved;
    bool booked; /* also after its start */
    bool revoked;
    bool shortened;
    bool has_lease;
    bool idle;
    bool maintenance;
    bool has_predecessor;
};

/* KIND_UNKNOWN: a newer node has made the event. */
enum event_kind event_kind_from(const struct event_facts *facts);
enum event_kind event_kind_of(const struct event *event);
const char *event_kind_name(enum event_kind kind);
const char *event_kind_words(enum event_kind kind);

#endif

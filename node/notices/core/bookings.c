/* bookings - the notices about bookings that have not started. Other events go on to book.c. */
#include <stdlib.h>
#include <string.h>

#include "node/notices/core/parts.h"
#include "proto/base/check.h"
#include "proto/base/fnv.h"
#include "proto/model/booking.h"
#include "proto/model/vmid.h"

/* It stays until its reservation ends, so that a warning can be withdrawn after the start. */
struct watched_booking {
    struct watched_booking *next;
    struct noticed of;
    uint64_t seq; /* earlier events are from before it was booked */
    bool has_started;
};

static struct watched_booking **chain_of(struct notice_book *b, const char *machine)
{
    return &b->bookings[fly_fnv64_text(FLY_FNV64_BASIS, machine) % NOTICE_BUCKETS];
}

static struct watched_booking **link_of(struct notice_book *b, const char *machine, uint64_t vm)
{
    struct watched_booking **link = chain_of(b, machine);

    while (*link != NULL && (*link)->of.vm != vm) {
        link = &(*link)->next;
    }
    return link;
}

void notice_book_watch_booking(struct notice_book *b, const struct noticed *booking, uint64_t seq)
{
    struct watched_booking **link = link_of(b, booking->machine, booking->vm);

    if (*link == NULL) {
        *link = calloc(1, sizeof **link);
        FLY_CHECK(*link != NULL);
    }
    **link = (struct watched_booking){.next = (*link)->next, .of = *booking, .seq = seq};
}

static void unlink_booking(struct notice_book *b, struct watched_booking **link)
{
    struct watched_booking *gone = *link;

    for (struct notice *n = NULL; (n = notice_book_earlier(b, gone->of.vm, n)) != NULL;) {
        n->stands = false;
    }
    *link = gone->next;
    free(gone);
}

/* `tag` 0: those of all slices. */
static void drop_bookings(struct notice_book *b, uint32_t tag)
{
    for (size_t i = 0; i < NOTICE_BUCKETS; i++) {
        for (struct watched_booking **link = &b->bookings[i]; *link != NULL;) {
            if (tag == 0 || vmid_tag((*link)->of.vm) == tag) {
                unlink_booking(b, link);
            } else {
                link = &(*link)->next;
            }
        }
    }
}

void notice_book_drop_slice(struct notice_book *b, uint32_t tag)
{
    drop_bookings(b, tag);
    notice_book_drop_ends(b, tag);
}

void notice_book_clear(struct notice_book *b)
{
    drop_bookings(b, 0);
    notice_book_clear_ends_and_notices(b);
}

static void withdraw(struct notice_book *b, enum notice_kind kind, uint64_t vm, uint64_t before_seq)
{
    for (struct notice *n = NULL; (n = notice_book_earlier(b, vm, n)) != NULL;) {
        n->is_withdrawn = n->is_withdrawn || (n->kind == kind && n->seq < before_seq);
    }
}

/* The event replaces the machine's earlier warnings of this kind. `reason` NULL: with none. */
static void warn(struct notice_book *b, enum notice_kind kind, const struct event *e,
                 const char *reason)
{
    for (struct watched_booking *w = *chain_of(b, e->machine); w != NULL; w = w->next) {
        if (vmid_tag(w->of.vm) != e->slice || strcmp(w->of.machine, e->machine) != 0 ||
            (kind == NOTICE_DOWN && w->of.maintenance)) {
            continue;
        }
        if (reason == NULL || !w->has_started) {
            withdraw(b, kind, w->of.vm, e->seq);
        }
        if (reason != NULL && !w->has_started && w->seq < e->seq) {
            notice_book_tell(b, kind, &w->of, e, reason)->stands = true;
        }
    }
}

static void take_care(struct notice_book *b, const struct event *e)
{
    if (e->care.state != CARE_DOWN) {
        warn(b, NOTICE_DOWN, e, NULL);
    } else if (e->care_change == CARE_CHANGE_DOWN || e->care_change == CARE_CHANGE_CLEANED) {
        warn(b, NOTICE_DOWN, e, e->care.output); /* a cleaning ends with a check */
    }
}

static void take_booking(struct notice_book *b, const struct event *e)
{
    struct watched_booking **link = link_of(b, e->machine, e->vm);
    struct noticed of = noticed_of(e);

    of.booked_ms = booking_ms(e->starts_s);
    if (e->type == EVENT_VM_BOOKED) {
        withdraw(b, NOTICE_MISSED, e->vm, e->seq); /* the clock was wrong */
        notice_book_watch_booking(b, &of, e->seq);
    } else if (*link != NULL && e->type == EVENT_VM_STARTED) {
        (*link)->has_started = true;
    } else if (*link != NULL && (e->type == EVENT_VM_UNBOOKED || e->type == EVENT_VM_DESTROYED)) {
        unlink_booking(b, link);
    }
    if (e->type == EVENT_VM_UNBOOKED && e->end_cause == END_MISSED) {
        (void)notice_book_tell(b, NOTICE_MISSED, &of, e, "");
    } else if (e->type == EVENT_VM_BOOKED && e->other_vm != 0 && event_is_by_another(e)) {
        (void)notice_book_tell(b, NOTICE_MOVED, &of, e, "");
    } else if (e->type == EVENT_VM_UNBOOKED && e->end_cause != END_MOVED &&
               event_is_by_another(e)) {
        (void)notice_book_tell(b, NOTICE_ENDED, &of, e, e->note);
    }
}

void notice_book_take_event(struct notice_book *b, const struct event *e)
{
    if (e->vm != 0 && !e->tenure.reserved) {
        return;
    }
    if (e->type == EVENT_VM_STARTED || e->type == EVENT_VM_CHANGED ||
        e->type == EVENT_VM_DESTROYED) {
        notice_book_take_reservation(b, e);
    }
    if (e->starts_s != 0) {
        take_booking(b, e);
    } else if (e->type == EVENT_MACHINE_CHANGED && e->care_change != 0) {
        take_care(b, e);
    } else if ((e->type == EVENT_MACHINE_CORDONED || e->type == EVENT_MACHINE_UNCORDONED) &&
               !event_is_internal(e)) {
        warn(b, NOTICE_CORDONED, e, e->type == EVENT_MACHINE_CORDONED ? e->note : NULL);
    }
}

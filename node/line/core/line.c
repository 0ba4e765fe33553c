#include "node/line/core/line.h"

#include <string.h>

#include "node/line/core/decision.h"
#include "proto/base/check.h"

/* A decision plans for all places, so one for each of many arrivals would stall the node. */
enum { SHORT_LINE_MAX = 256, PLACES_PER_PAUSE_MS = 20 };

static struct line_place *place_of(const struct line *l, const struct fly_list *link)
{
    return link != &l->places ? FLY_CONTAINER(link, struct line_place, link) : NULL;
}

void line_open(struct line *l, uint32_t term, int64_t now_ms)
{
    memset(l, 0, sizeof *l);
    fly_list_init(&l->places);
    l->term = term;
    l->opened_ms = now_ms;
    l->quiet_until_ms = now_ms + LINE_OPENING_MS;
    l->due_ms = LINE_NEVER;
    l->expiry_ms = LINE_NEVER;
}

void line_expect_waiters(struct line *l, uint32_t term)
{
    if (term != l->term) {
        l->quiet_until_ms = l->opened_ms + LINE_LEASE_MS;
    }
}

struct line_ticket line_arrive(struct line *l, uint64_t place, uint64_t demand, struct line_now now)
{
    const uint64_t now_us = (uint64_t)now.wall_ms * 1000;

    l->last_arrival_us = now_us > l->last_arrival_us ? now_us : l->last_arrival_us + 1;
    return (struct line_ticket){.place = place,
                                .arrived_us = l->last_arrival_us,
                                .renewed_ms = now.wall_ms,
                                .term = l->term,
                                .demand = demand};
}

struct line_place *line_next(const struct line *l, const struct line_place *after)
{
    return place_of(l, after != NULL ? after->link.next : l->places.next);
}

struct line_place *line_find(const struct line *l, uint64_t place)
{
    struct line_place *p = line_next(l, NULL);

    while (p != NULL && p->ticket.place != place) {
        p = line_next(l, p);
    }
    return p;
}

static bool has_left(const struct line *l, uint64_t place)
{
    for (size_t i = 0; i < l->left_count && i < LINE_LEFT_MAX; i++) {
        if (l->left[i] == place) {
            return true;
        }
    }
    return false;
}

/* Only waiting earns a place, so a ticket that was put aside soon loses its value. The time in
 * which there was no line is not the waiter's fault. */
bool line_honours(const struct line *l, const struct line_ticket *t, struct line_now now)
{
    const bool is_new_line = t->term != l->term && now.boot_ms - l->opened_ms <= LINE_RETURN_MS;

    return t->renewed_ms >= now.wall_ms - (is_new_line ? LINE_OUTAGE_MS : LINE_RETURN_MS) &&
           !has_left(l, t->place);
}

static uint32_t count_places_of(const struct line *l, const char *subject)
{
    uint32_t count = 0;

    for (const struct line_place *p = line_next(l, NULL); p != NULL; p = line_next(l, p)) {
        count += strcmp(p->subject, subject) == 0;
    }
    return count;
}

void line_insert(struct line *l, struct line_place *p)
{
    struct fly_list *before = l->places.prev;

    while (before != &l->places && !line_precedes(place_of(l, before), p)) {
        before = before->prev;
    }
    fly_list_prepend(before, &p->link);
    p->offered_ms = p->launched_ms = LINE_NEVER;
    p->user = line_user_id(p->subject);
}

enum line_admission line_enter(struct line *l, struct line_place *p, struct line_now now)
{
    if (!line_honours(l, &p->ticket, now)) {
        return LINE_TICKET_ENDED;
    }
    if (count_places_of(l, p->subject) >= LINE_PLACES_OF_USER_MAX) {
        return LINE_USER_FULL;
    }
    if (l->count >= LINE_PLACES_MAX) {
        return LINE_FULL;
    }
    line_expect_waiters(l, p->ticket.term);
    if (p->ticket.arrived_us > l->last_arrival_us) {
        l->last_arrival_us = p->ticket.arrived_us;
    }
    line_insert(l, p);
    /* A new line does not know which VMs have come from earlier places. */
    p->senior_ms = p->ticket.term != l->term ? LINE_NEVER : (int64_t)(p->ticket.arrived_us / 1000);
    l->count++;
    l->rested_ms = l->count > SHORT_LINE_MAX ? l->decided_ms + l->count / PLACES_PER_PAUSE_MS : 0;
    l->due_ms = now.boot_ms;
    line_renew(l, p, now);
    return LINE_ADMITTED;
}

void line_renew(struct line *l, struct line_place *p, struct line_now now)
{
    p->ticket.renewed_ms = now.wall_ms;
    p->ticket.term = l->term;
    p->expires_ms = now.boot_ms + LINE_LEASE_MS;
    l->expiry_ms = p->expires_ms < l->expiry_ms ? p->expires_ms : l->expiry_ms;
}

void line_note_refusal(struct line *l, struct line_place *p, int64_t now_ms)
{
    p->refusals += p->refusals < LINE_REFUSALS_MAX;
    p->refused_ms = now_ms;
    p->unused_ms = 0;
    p->refused_room = 0;
    p->offered_ms = p->launched_ms = LINE_NEVER;
    l->due_ms = now_ms;
}

void line_remove(struct line *l, struct line_place *p)
{
    /* Its VMs were ahead of the later places, although they have begun after those arrived. */
    for (struct line_place *q = line_next(l, p); q != NULL && p->had_turn; q = line_next(l, q)) {
        q->senior_ms = compete(p, q) ? LINE_NEVER : q->senior_ms;
    }
    fly_list_drop(&p->link);
    l->count--;
    l->due_ms = 0;
}

struct line_place *line_leave(struct line *l, uint64_t place)
{
    struct line_place *p = line_find(l, place);

    if (!has_left(l, place)) {
        l->left[l->left_count++ % LINE_LEFT_MAX] = place;
    }
    if (p != NULL) {
        line_remove(l, p);
    }
    return p;
}

struct line_place *line_expire(struct line *l, int64_t now_ms)
{
    int64_t earliest_ms = LINE_NEVER;

    if (now_ms < l->expiry_ms) {
        return NULL;
    }
    for (struct line_place *p = line_next(l, NULL); p != NULL; p = line_next(l, p)) {
        if (p->expires_ms <= now_ms) {
            line_remove(l, p);
            return p;
        }
        earliest_ms = p->expires_ms < earliest_ms ? p->expires_ms : earliest_ms;
    }
    l->expiry_ms = earliest_ms;
    return NULL;
}

#include "node/notices/core/book.h"

#include <stdlib.h>
#include <string.h>

#include "node/notices/core/parts.h"
#include "proto/base/check.h"
#include "proto/events/notice.h"
#include "proto/model/vmid.h"

/* Answers and events differ by a moment about an end that has not moved. */
enum { SAME_END_MS = 2000, SCAN_MS = 1000 };

struct watched_end {
    struct watched_end *next;
    struct noticed of;
    bool is_told;
};

static size_t bucket_of(uint64_t vm)
{
    return (vm * UINT64_C(0x9e3779b97f4a7c15) >> 32) % NOTICE_BUCKETS;
}

static struct watched_end **link_of(struct notice_book *b, uint64_t vm)
{
    struct watched_end **link = &b->ends[bucket_of(vm)];

    while (*link != NULL && (*link)->of.vm != vm) {
        link = &(*link)->next;
    }
    return link;
}

struct notice *notice_book_earlier(const struct notice_book *b, uint64_t vm,
                                   const struct notice *later)
{
    uint64_t at = later != NULL ? later->earlier : b->latest[bucket_of(vm)];

    while (at > notice_book_first(b)) {
        struct notice *n = &b->notices[(at - 1) % NOTICES_MAX];
        if (n->of.vm == vm) {
            return n;
        }
        at = n->earlier;
    }
    return NULL;
}

static struct notice *find(const struct notice_book *b, enum notice_kind kind, uint64_t vm,
                           uint64_t seq)
{
    struct notice *n = notice_book_earlier(b, vm, NULL);

    while (n != NULL &&
           (n->kind != kind || n->seq != seq || (kind == NOTICE_ENDING && n->is_withdrawn))) {
        n = notice_book_earlier(b, vm, n);
    }
    return n;
}

/* Finds it instead if the book has it already, because events may be read twice. */
static struct notice *add(struct notice_book *b, enum notice_kind kind, const struct noticed *of,
                          uint64_t seq, int64_t time_ms)
{
    struct notice *n = find(b, kind, of->vm, seq);
    uint64_t *latest = &b->latest[bucket_of(of->vm)];

    if (n != NULL) {
        return n;
    }
    if (b->notices == NULL) {
        b->notices = calloc(NOTICES_MAX, sizeof *b->notices);
        FLY_CHECK(b->notices != NULL);
    }
    n = &b->notices[b->count++ % NOTICES_MAX];
    *n = (struct notice){
        .kind = kind, .earlier = *latest, .seq = seq, .time_ms = time_ms, .of = *of};
    *latest = b->count;
    return n;
}

struct notice *notice_book_tell(struct notice_book *b, enum notice_kind kind,
                                const struct noticed *of, const struct event *e, const char *reason)
{
    struct notice *n = add(b, kind, of, kind >= NOTICE_SHORTENED ? e->seq : 0, e->time_ms);

    if (n->by[0] == '\0') { /* a revoked VM ends twice */
        memcpy(n->by, e->by, sizeof n->by);
        (void)fly_copy_string(n->reason, sizeof n->reason, reason);
    }
    return n;
}

static void unlink_end(struct notice_book *b, struct watched_end **link)
{
    struct watched_end *end = *link;
    struct notice *told = end->is_told ? find(b, NOTICE_ENDING, end->of.vm, 0) : NULL;

    if (told != NULL) {
        told->is_withdrawn = true;
    }
    *link = end->next;
    b->end_count--;
    free(end);
}

static int64_t due_ms_of(const struct noticed *of)
{
    return of->ends_ms - notice_lead_ms(of->ends_ms - of->started_ms);
}

void notice_book_watch(struct notice_book *b, const struct noticed *reservation)
{
    struct watched_end **link = link_of(b, reservation->vm);

    if (*link != NULL && llabs((*link)->of.ends_ms - reservation->ends_ms) < SAME_END_MS) {
        return;
    }
    if (*link != NULL) {
        unlink_end(b, link);
    }
    if (reservation->ends_ms == 0 || due_ms_of(reservation) == reservation->ends_ms) {
        return;
    }
    struct watched_end *end = malloc(sizeof *end);

    FLY_CHECK(end != NULL);
    *end = (struct watched_end){.next = *link, .of = *reservation};
    *link = end;
    if (b->end_count++ == 0 || due_ms_of(reservation) < b->due_ms) {
        b->due_ms = due_ms_of(reservation);
    }
}

struct noticed noticed_of(const struct event *e)
{
    struct noticed of = {.vm = e->vm,
                         .started_ms = e->tenure.started_ms,
                         .ends_ms = e->ends_ms,
                         .held = e->lease_s != 0 || e->revoked,
                         .maintenance = e->maintenance};

    memcpy(of.owner, e->owner, sizeof of.owner);
    memcpy(of.name, e->name, sizeof of.name);
    memcpy(of.machine, e->machine, sizeof of.machine);
    return of;
}

void notice_book_take_reservation(struct notice_book *b, const struct event *e)
{
    const bool ends = e->type == EVENT_VM_DESTROYED || e->revoked;
    const struct watched_end *known = *link_of(b, e->vm);
    struct noticed of = noticed_of(e);

    of.ends_ms = ends ? 0 : of.ends_ms;
    /* Events name a lease only when it begins or grows. A kept VM has lost its lease. */
    of.held = of.held || (known != NULL && known->of.held && (ends || e->machine_leases > 0));
    notice_book_watch(b, &of);
    /* A tend or a maintenance may act in the owner's own name, but always has a reason. */
    if (e->shortened && (event_is_by_another(e) || e->note[0] != '\0')) {
        (void)notice_book_tell(b, NOTICE_SHORTENED, &of, e, e->note);
    } else if (e->type == EVENT_VM_STARTED && e->starts_s != 0) {
        (void)add(b, NOTICE_BOOKING, &of, 0, e->time_ms);
    } else if (e->type == EVENT_VM_STARTED && e->tenure.waited_ms >= NOTICE_WAITED_MIN_MS) {
        (void)add(b, NOTICE_TURN, &of, 0, e->time_ms);
    } else if (ends && event_is_by_another(e)) {
        notice_book_tell(b, NOTICE_ENDED, &of, e, e->note)->is_taken = e->end_cause == END_TAKEN;
    }
}

void notice_book_drop_ends(struct notice_book *b, uint32_t tag)
{
    for (size_t i = 0; i < NOTICE_BUCKETS && b->end_count > 0; i++) {
        for (struct watched_end **link = &b->ends[i]; *link != NULL;) {
            if (vmid_tag((*link)->of.vm) == tag) {
                unlink_end(b, link);
            } else {
                link = &(*link)->next;
            }
        }
    }
}

void notice_book_pass_time(struct notice_book *b, int64_t now_ms)
{
    if (b->end_count == 0 || now_ms < b->due_ms) {
        return;
    }
    b->due_ms = INT64_MAX;
    for (size_t i = 0; i < NOTICE_BUCKETS; i++) {
        for (struct watched_end *end = b->ends[i]; end != NULL; end = end->next) {
            const int64_t due_ms = due_ms_of(&end->of);
            if (!end->is_told && due_ms <= now_ms && now_ms < end->of.ends_ms) {
                end->is_told = true;
                (void)add(b, NOTICE_ENDING, &end->of, 0, now_ms);
            } else if (due_ms > now_ms && due_ms < b->due_ms) {
                b->due_ms = due_ms;
            }
        }
    }
    b->due_ms = b->due_ms > now_ms + SCAN_MS ? b->due_ms : now_ms + SCAN_MS;
}

void notice_book_clear_ends_and_notices(struct notice_book *b)
{
    for (size_t i = 0; i < NOTICE_BUCKETS; i++) {
        while (b->ends[i] != NULL) {
            b->ends[i]->is_told = false;
            unlink_end(b, &b->ends[i]);
        }
    }
    free(b->notices);
    b->notices = NULL;
    b->count = 0;
    memset(b->latest, 0, sizeof b->latest);
}

const struct notice *notice_book_at(const struct notice_book *b, uint64_t number, int64_t now_ms)
{
    const struct notice *n = &b->notices[number % NOTICES_MAX];

    return number >= notice_book_first(b) && !n->is_withdrawn &&
                   (n->stands || now_ms - n->time_ms < NOTICE_KEPT_MS)
               ? n
               : NULL;
}

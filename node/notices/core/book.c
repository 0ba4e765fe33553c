#include "node/notices/core/book.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/events/notice.h"
#include "proto/model/vmid.h"

/* Answers and events differ by a moment about an end that has not moved. */
enum { SAME_END_MS = 2000, SCAN_MS = 1000 };

struct watched_end {
    struct watched_end *next;
    struct noticed of;
    bool is_told;
};

static struct watched_end **link_of(struct notice_book *b, uint64_t vm)
{
    struct watched_end **link =
        &b->ends[(vm * UINT64_C(0x9e3779b97f4a7c15) >> 32) % NOTICE_BUCKETS];

    while (*link != NULL && (*link)->of.vm != vm) {
        link = &(*link)->next;
    }
    return link;
}

static struct notice *find(const struct notice_book *b, enum notice_kind kind, uint64_t vm)
{
    for (uint64_t i = notice_book_first(b); i < b->count; i++) {
        struct notice *n = &b->notices[i % NOTICES_MAX];
        if (n->of.vm == vm && n->kind == kind) {
            return n;
        }
    }
    return NULL;
}

/* NULL: the book has it already, because events may be read twice. */
static struct notice *add(struct notice_book *b, enum notice_kind kind, const struct noticed *of,
                          int64_t time_ms)
{
    if (find(b, kind, of->vm) != NULL) {
        return NULL;
    }
    if (b->notices == NULL) {
        b->notices = calloc(NOTICES_MAX, sizeof *b->notices);
        FLY_CHECK(b->notices != NULL);
    }
    struct notice *n = &b->notices[b->count++ % NOTICES_MAX];

    *n = (struct notice){.kind = kind, .time_ms = time_ms, .of = *of};
    return n;
}

static void unlink_end(struct notice_book *b, struct watched_end **link)
{
    struct watched_end *end = *link;
    struct notice *told = end->is_told ? find(b, NOTICE_ENDING, end->of.vm) : NULL;

    if (told != NULL) {
        told->kind = NOTICE_VOID;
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

void notice_book_take_event(struct notice_book *b, const struct event *e)
{
    const bool ends = e->type == EVENT_VM_DESTROYED || e->type == EVENT_VM_UNBOOKED || e->revoked;

    if (!e->tenure.reserved ||
        (e->type != EVENT_VM_STARTED && e->type != EVENT_VM_CHANGED && !ends)) {
        return;
    }
    const struct watched_end *known = *link_of(b, e->vm);
    struct noticed of = {.vm = e->vm,
                         .started_ms = e->tenure.started_ms,
                         .ends_ms = ends ? 0 : e->ends_ms,
                         .held = e->lease_s != 0 || e->revoked};

    /* Events name a lease only when it begins or grows. A kept VM has lost its lease. */
    of.held = of.held || (known != NULL && known->of.held && (ends || e->machine_leases > 0));
    memcpy(of.owner, e->owner, sizeof of.owner);
    memcpy(of.name, e->name, sizeof of.name);
    memcpy(of.machine, e->machine, sizeof of.machine);
    notice_book_watch(b, &of);
    if (e->type == EVENT_VM_STARTED && e->starts_s != 0) {
        (void)add(b, NOTICE_BOOKING, &of, e->time_ms);
    } else if (e->type == EVENT_VM_STARTED && e->tenure.waited_ms >= NOTICE_WAITED_MIN_MS) {
        (void)add(b, NOTICE_TURN, &of, e->time_ms);
    } else if (ends && e->by[0] != '\0' && strcmp(e->by, e->owner) != 0) {
        struct notice *n = add(b, NOTICE_ENDED, &of, e->time_ms);
        if (n != NULL) {
            memcpy(n->by, e->by, sizeof n->by);
            memcpy(n->reason, e->note, sizeof n->reason);
        }
    }
}

void notice_book_drop_slice(struct notice_book *b, uint32_t tag)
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
                (void)add(b, NOTICE_ENDING, &end->of, now_ms);
            } else if (due_ms > now_ms && due_ms < b->due_ms) {
                b->due_ms = due_ms;
            }
        }
    }
    b->due_ms = b->due_ms > now_ms + SCAN_MS ? b->due_ms : now_ms + SCAN_MS;
}

void notice_book_clear(struct notice_book *b)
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
}

const struct notice *notice_book_at(const struct notice_book *b, uint64_t number, int64_t now_ms)
{
    const struct notice *n = &b->notices[number % NOTICES_MAX];

    return n->kind != NOTICE_VOID && now_ms - n->time_ms < NOTICE_KEPT_MS ? n : NULL;
}

const char *notice_kind_name(enum notice_kind kind)
{
    static const char *const names[] = {"", "turn", "booking", "ending", "ended"};

    return names[kind];
}

/* An extended reservation ends anew. The offset keeps ends at full minutes from the boundary. */
void notice_id(const struct notice *n, char out[static NOTICE_ID_SIZE])
{
    char vm[VMID_TEXT_SIZE];

    vmid_format(n->of.vm, vm);
    (void)snprintf(out, NOTICE_ID_SIZE, "%s:%s", notice_kind_name(n->kind), vm);
    if (n->kind == NOTICE_ENDING) {
        (void)snprintf(out + strlen(out), NOTICE_ID_SIZE - strlen(out), "/%" PRId64,
                       (n->of.ends_ms + 30000) / 60000);
    }
}

void notice_text(const struct notice *n, char out[static NOTICE_TEXT_SIZE])
{
    const struct noticed *of = &n->of;
    const int64_t left_s = of->ends_ms > n->time_ms ? (of->ends_ms - n->time_ms + 500) / 1000 : 0;
    char left[FLY_TIME_TEXT_SIZE] = "";

    if (left_s > 0) {
        fly_duration_format((uint32_t)(left_s < 120 ? left_s : (left_s + 30) / 60 * 60), left);
    }
    if (n->kind == NOTICE_ENDED) {
        (void)snprintf(out, NOTICE_TEXT_SIZE, "%s has ended %s's reservation on %s%s%s", n->by,
                       of->owner, of->machine, n->reason[0] != '\0' ? ": " : "", n->reason);
    } else if (n->kind == NOTICE_ENDING) {
        (void)snprintf(out, NOTICE_TEXT_SIZE, "%s's reservation on %s ends in %s", of->owner,
                       of->machine, left_s > 0 ? left : "a moment");
    } else {
        (void)snprintf(out, NOTICE_TEXT_SIZE, "%s's %s on %s has begun%s%s", of->owner,
                       notice_kind_name(n->kind), of->machine, left_s > 0 ? ", and lasts " : "",
                       left);
    }
}

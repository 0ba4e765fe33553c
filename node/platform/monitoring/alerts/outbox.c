#include "node/platform/monitoring/alerts/outbox.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/notices/core/message.h"
#include "proto/base/check.h"

struct posting {
    uint64_t number; /* in the book */
    int64_t time_ms;
    bool is_inherited; /* another node, or an earlier process, may have delivered it */
    char id[NOTICE_ID_SIZE];
};

void outbox_clear(struct outbox *o)
{
    free(o->waiting);
    *o = (struct outbox){.has_begun = false};
}

/* A held command reports its own turn and end, and a CI would flood the channel. */
static bool is_wanted(const struct notice *n)
{
    return !n->of.held || n->kind == NOTICE_ENDED || n->kind == NOTICE_SHORTENED;
}

static int latest_first(const void *first, const void *second)
{
    const struct posting *a = first;
    const struct posting *b = second;

    return a->time_ms != b->time_ms ? (a->time_ms < b->time_ms ? 1 : -1) : strcmp(b->id, a->id);
}

static void read_book(struct outbox *o, const struct notice_book *book, int64_t since_ms,
                      int64_t now_ms)
{
    const uint64_t first = notice_book_first(book);
    size_t kept = 0;

    o->next = o->next > first ? o->next : first;
    if (o->next == book->count) {
        return;
    }
    for (size_t i = 0; i < o->count; i++) {
        if (o->waiting[i].number >= first) {
            o->waiting[kept++] = o->waiting[i];
        }
    }
    o->count = kept;
    o->waiting = reallocarray(o->waiting, kept + (book->count - o->next), sizeof *o->waiting);
    FLY_CHECK(o->waiting != NULL);
    for (; o->next < book->count; o->next++) {
        const struct notice *n = notice_book_at(book, o->next, now_ms);
        if (n != NULL && is_wanted(n) && n->time_ms >= since_ms) {
            struct posting *p = &o->waiting[o->count++];
            *p = (struct posting){o->next, n->time_ms, !o->has_begun, ""};
            notice_id(n, p->id);
        }
    }
    qsort(o->waiting, o->count, sizeof *o->waiting, latest_first);
}

static bool post(struct alerts *table, const struct notice *n, bool is_inherited, int64_t now_ms)
{
    struct notice_message m;
    char key[ALERT_KEY_SIZE];
    char fix[ALERT_TEXT_SIZE] = "";

    (void)notice_message_fill(&m, n);
    (void)snprintf(key, sizeof key, ALERT_RESERVATION_PREFIX "%s", m.id);
    if (n->kind == NOTICE_ENDING) {
        (void)snprintf(fix, sizeof fix, "save your work, or run: flyrpc extend %s TIME", m.vm);
    } else if (n->kind == NOTICE_CORDONED || n->kind == NOTICE_DOWN) {
        (void)snprintf(fix, sizeof fix, "book another machine, and run: flyrpc destroy %s", m.vm);
    }
    const struct alert_problem problem = {key, m.text, fix, true};
    return alerts_post(table, &problem, n->of.owner, n->of.machine, n->time_ms,
                       is_inherited ? 0 : now_ms);
}

bool outbox_feed(struct outbox *o, const struct notice_book *book, struct alerts *table,
                 int64_t since_ms, int64_t now_ms)
{
    int64_t fresh_ms = now_ms - OUTBOX_FRESH_MS;
    size_t due = 0;
    bool changed = false;

    for (const struct alert *a = table->list; a < table->list + table->count; a++) {
        if (a->sent < a->decided && alert_is_for_owner(a->key)) {
            fresh_ms = a->began_ms < fresh_ms ? a->began_ms : fresh_ms; /* it holds up the rest */
            due++;
        }
    }
    read_book(o, book, since_ms > fresh_ms ? since_ms : fresh_ms, now_ms);
    o->has_begun = true;
    while (o->count > 0 && due < OUTBOX_DUE_MAX && !alerts_are_full(table)) {
        const struct posting *p = &o->waiting[--o->count];
        const struct notice *n = notice_book_at(book, p->number, now_ms);
        if (n != NULL && post(table, n, p->is_inherited, now_ms)) {
            changed = true;
            due++;
        }
    }
    return changed;
}

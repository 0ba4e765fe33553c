/* reservations - turns the notices for the owners of reservations into events for the webhook. */
#include <stdio.h>

#include "node/notices/follow.h"
#include "node/platform/monitoring/alerts/parts.h"

/* A node that takes over the duty reads its whole book, whose older notices help nobody. */
enum { FRESH_MS = 3600000 };

static bool announce(struct notify *n, const struct notice *notice)
{
    char id[NOTICE_ID_SIZE];
    char key[ALERT_KEY_SIZE];
    char summary[NOTICE_TEXT_SIZE];
    char vm[VMID_TEXT_SIZE];
    char fix[ALERT_TEXT_SIZE] = "";

    notice_id(notice, id);
    (void)snprintf(key, sizeof key, ALERT_RESERVATION_PREFIX "%s", id);
    notice_text(notice, summary);
    if (notice->kind == NOTICE_ENDING) {
        vmid_format(notice->of.vm, vm);
        (void)snprintf(fix, sizeof fix, "save your work, or run: flyrpc extend %s TIME", vm);
    }
    return alerts_announce(n->alerts, &(struct alert_problem){key, summary, fix, true},
                           notice->time_ms);
}

bool reservations_announce(struct notify *n)
{
    const struct notice_book *book = notices_book(n->f);
    const int64_t now_ms = front_wall_ms(n->f, host_now());
    const uint64_t first = notice_book_first(book);
    bool changed = false;

    for (uint64_t i = n->next_notice > first ? n->next_notice : first;
         n->posts_notices && i < book->count; i++) {
        const struct notice *notice = notice_book_at(book, i, now_ms);
        /* A held command reports its own turn and end, and a CI would flood the channel. */
        if (notice != NULL && (!notice->of.held || notice->kind == NOTICE_ENDED) &&
            notice->time_ms >= n->notices_ms && now_ms - notice->time_ms < FRESH_MS) {
            changed = announce(n, notice) || changed;
        }
    }
    n->next_notice = n->posts_notices ? book->count : 0;
    return changed;
}

#include "proto/rpc/widening.h"

#include <stdatomic.h>

#include "proto/base/clock.h"

enum { NEAR_MS = 2 }; /* the configured window is enough for a shorter round trip */

static atomic_uint total;

uint32_t widening_total(void)
{
    return atomic_load(&total);
}

void widening_begin(struct widening *w, const struct rpc_inbox *inbox)
{
    if (!w->on) {
        *w = (struct widening){.on = true, .window = window_make(inbox->window)};
    }
}

/* A stream grows only up to the amount that stays free, so later streams get a share too. */
static uint32_t reserve(uint32_t held, uint32_t wanted)
{
    unsigned used = atomic_load(&total);
    uint32_t got = 0;

    do {
        const uint32_t unused = WIDENING_TOTAL_MAX - used;
        const uint32_t most = unused > held ? (unused - held) / 2 : 0;
        got = wanted < most ? wanted : most;
    } while (got > 0 && !atomic_compare_exchange_weak(&total, &used, used + got));
    return got;
}

static void release(struct widening *w, struct rpc_link *link, uint32_t bytes)
{
    w->extra -= bytes;
    (void)atomic_fetch_sub(&total, bytes);
    rpc_link_reclaim(link, bytes);
}

static uint32_t resize(struct widening *w, struct rpc_inbox *inbox, struct rpc_link *link,
                       uint32_t grant)
{
    if (w->window.size > inbox->window && w->window.shortest_ms >= NEAR_MS) {
        const uint32_t more = reserve(w->extra, w->window.size - inbox->window);
        w->extra += more;
        inbox->window += more;
        (void)rpc_link_repay(link, more);
        return grant + more;
    }
    /* Half of each grant still goes out, because the sender takes silence for a dead link. */
    const uint32_t excess = inbox->window > w->window.size ? inbox->window - w->window.size : 0;
    const uint32_t less = excess < grant / 2 ? excess : grant / 2;
    release(w, link, less);
    inbox->window -= less;
    return grant - less;
}

uint32_t widening_grant(struct widening *w, struct rpc_inbox *inbox, struct rpc_link *link,
                        uint32_t taken, uint32_t grant)
{
    if (!w->on || taken == 0) {
        return grant;
    }
    const int64_t now_ms = fly_clock_boot_ms();
    const bool answered = w->probe.runs && w->taken >= w->probe.mark;

    w->taken += taken;
    if (answered) {
        window_sample(&w->window, w->taken - w->probe.taken, now_ms - w->probe.began_ms);
        w->probe.runs = false;
    }
    /* The inbox's own steps of half a window would leave a wide window half unused. */
    if (grant == 0 && inbox->taken >= w->window.least / 2) {
        grant = inbox->taken;
        inbox->taken = 0;
    }
    if (grant == 0) {
        return 0;
    }
    if (!w->probe.runs) {
        w->probe.runs = true;
        w->probe.mark = w->taken - grant + inbox->window;
        w->probe.taken = w->taken;
        w->probe.began_ms = now_ms;
    }
    return resize(w, inbox, link, grant);
}

void widening_end(struct widening *w, struct rpc_link *link)
{
    release(w, link, w->extra);
    w->on = false;
}

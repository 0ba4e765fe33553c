#include "node/line/core/passing.h"

#include <string.h>

#include "node/line/core/room.h"
#include "node/line/core/sets.h"
#include "proto/base/check.h"

enum { START_PRECISION_MS = 250 };

/* Quotas may leave two equal demands different machines. */
static bool wants_the_same(const struct line_place *a, const struct line_place *b)
{
    return a->ticket.demand == b->ticket.demand && a->first_word == b->first_word &&
           a->end_word == b->end_word &&
           memcmp(a->wanted + a->first_word, b->wanted + b->first_word,
                  (a->end_word - a->first_word) * sizeof *a->wanted) == 0;
}

/* --- stalled waiters --- */

/* The user's entry, or the empty one that would become it. */
static struct line_user *entry_of(struct line *l, uint64_t id)
{
    size_t at = id % FLY_ARRAY_COUNT(l->users);

    while (l->users[at].decision == l->decisions && l->users[at].id != id) {
        at = (at + 1) % FLY_ARRAY_COUNT(l->users);
    }
    return &l->users[at];
}

struct passing passing_begin(struct line *l, const struct line_view *view, int64_t now_ms)
{
    const struct passing pass = {.line = l, .view = view, .wall_ms = now_ms + view->clock_ms};

    l->decisions++;
    for (struct line_place *p = line_next(l, NULL); p != NULL; p = line_next(l, p)) {
        struct line_user *user = entry_of(l, p->user);
        const bool nests = p->nested || (user->decision == l->decisions && user->nests);
        *user = (struct line_user){.id = p->user, .decision = l->decisions, .nests = nests};
        p->senior_ms = p->senior_ms == LINE_NEVER ? pass.wall_ms : p->senior_ms;
    }
    return pass;
}

bool passing_may_pass_stalled(const struct passing *pass, const struct line_place *p)
{
    const struct line_user *user = entry_of(pass->line, p->user);

    return p->nested ? user->stalls_at_all : user->stalls;
}

void passing_note_turn(const struct passing *pass, const struct line_place *p)
{
    if (!p->urgent && !entry_of(pass->line, p->user)->stalls) {
        return;
    }
    for (struct line_place *q = line_next(pass->line, NULL); q != NULL;
         q = line_next(pass->line, q)) {
        if (p->urgent || (line_precedes(q, p) && compete(q, p))) {
            q->outer_ms = pass->wall_ms + LINE_TURN_MS;
        }
    }
}

struct seniority {
    struct line *line;
    int64_t until_ms;
    int64_t outer_ms;
};

static struct seniority seniority_of(const struct passing *pass, const struct line_place *p)
{
    return (struct seniority){pass->line, line_ahead_until_ms(p->senior_ms, pass->wall_ms),
                              p->outer_ms};
}

/* A VM with a fixed end has passed a waiter, and makes room by itself. */
static bool may_stall(const void *user, const struct line_holding *h)
{
    const struct seniority *s = user;
    const struct line_user *holder = entry_of(s->line, h->user);

    return holder->decision == s->line->decisions && !h->fixed_end &&
           (h->since_ms <= s->until_ms || (holder->nests && h->since_ms <= s->outer_ms));
}

/* Returns when the first of the later VMs on its machines began. */
static int64_t note_stallers(const struct passing *pass, const struct line_place *p)
{
    const struct seniority seniority = seniority_of(pass, p);
    int64_t next_since_ms = LINE_NEVER;

    EACH_WANTED(i, p, NULL)
    {
        const struct line_machine *m = &pass->view->machines[i];
        for (size_t k = 0; k < m->holding_count; k++) {
            const struct line_holding *h = &m->holdings[k];
            if (may_stall(&seniority, h)) {
                struct line_user *holder = entry_of(pass->line, h->user);
                holder->stalls = holder->stalls || h->since_ms <= seniority.until_ms;
                holder->stalls_at_all = true;
            }
            if (h->since_ms > seniority.until_ms && h->since_ms < next_since_ms) {
                next_since_ms = h->since_ms;
            }
        }
    }
    return next_since_ms;
}

bool passing_judge_stalled(struct passing *pass, const struct line_place *p)
{
    const struct line_view *view = pass->view;
    const struct seniority seniority = seniority_of(pass, p);
    const struct outlook outlook = {.except = p->passes_stalled ? NULL : set_of(view, SET_STALLED),
                                    .stays = may_stall,
                                    .user = &seniority};
    struct stalled_twin *twin = &pass->twins[p->ticket.demand % PASSING_TWINS];
    const bool is_like_twin = twin->place != NULL && wants_the_same(twin->place, p) &&
                              twin->place->senior_ms <= p->senior_ms &&
                              twin->place->outer_ms == p->outer_ms &&
                              (twin->place->passes_stalled || !p->passes_stalled);

    /* Nobody could pass it while others claim all its machines firmly. */
    if (next_wanted(p, set_of(view, SET_FIRM), 0) == SIZE_MAX ||
        (!is_like_twin && room_lacks(view, p, &outlook) == 0)) {
        return false;
    }
    if (!is_like_twin) {
        twin->place = p;
    }
    if (!is_like_twin || seniority.until_ms >= twin->next_since_ms) {
        twin->next_since_ms = note_stallers(pass, p);
    }
    return true;
}

/* --- backfill --- */

static bool ends_in_time(const struct passing *pass, const struct line_place *p, size_t machine)
{
    const struct line_view *view = pass->view;
    const struct machine_care *care = view->machines[machine].machine.care;
    const int64_t busy_s = (int64_t)p->demand.ttl_s + (care != NULL ? care->clean_s : 0);

    return p->demand.ttl_s != 0 && view->needed_ms[machine] != LINE_NEVER &&
           pass->wall_ms + LINE_LAUNCH_MS + busy_s * 1000 <= view->needed_ms[machine];
}

static bool ends_later(const void *user, const struct line_holding *h)
{
    return h->end_ms > *(const int64_t *)user;
}

/* A closed machine may open at any moment, and an earlier waiter's machine comes after its start.
 */
static bool could_start(const struct passing *pass, const struct line_place *p, int64_t at_ms)
{
    const struct line_view *view = pass->view;
    uint64_t *barred = set_bar(view, p, NULL);
    const struct outlook outlook = {barred, ends_later, &at_ms, .with_closed = true};

    EACH_WANTED(i, p, NULL)
    {
        if (view->needed_ms[i] != LINE_NEVER && view->needed_ms[i] > at_ms && !p->passes_stalled &&
            !ends_in_time(pass, p, i)) {
            set_add(barred, i);
        }
    }
    return room_lacks(view, p, &outlook) == 0;
}

/* No later than the time at which it could start, or LINE_NEVER if no machine is needed sooner for
 * that. */
static int64_t find_start(const struct passing *pass, const struct line_place *p)
{
    const struct line_view *view = pass->view;
    int64_t early_ms = pass->wall_ms;
    int64_t late_ms = early_ms;
    int64_t needed_ms = early_ms;

    if (p->turn || could_start(pass, p, early_ms)) {
        return early_ms;
    }
    EACH_WANTED(i, p, NULL)
    {
        const struct line_machine *m = &view->machines[i];
        needed_ms = view->needed_ms[i] > needed_ms ? view->needed_ms[i] : needed_ms;
        if (view->needed_ms[i] != LINE_NEVER && view->needed_ms[i] > late_ms) {
            late_ms = view->needed_ms[i];
        }
        for (size_t k = 0; k < m->holding_count; k++) {
            late_ms = m->holdings[k].end_ms > late_ms ? m->holdings[k].end_ms : late_ms;
        }
    }
    if (needed_ms != LINE_NEVER && !could_start(pass, p, needed_ms - 1)) {
        return LINE_NEVER;
    }
    while (late_ms - early_ms > START_PRECISION_MS) {
        const int64_t middle_ms = early_ms + (late_ms - early_ms) / 2;
        *(could_start(pass, p, middle_ms) ? &late_ms : &early_ms) = middle_ms;
    }
    return early_ms;
}

static bool is_twin(const struct line_place *a, const struct line_place *b)
{
    return a != NULL && a->claims_all && wants_the_same(a, b) &&
           a->demand.ttl_s == b->demand.ttl_s && a->passes_stalled == b->passes_stalled;
}

/* Most decisions meet no place that could backfill, so the starts are computed on demand. */
static void plan_places_before(struct passing *pass, const struct line_place *p)
{
    const struct line_view *view = pass->view;

    for (size_t i = 0; pass->planned == NULL && i < view->count; i++) {
        view->needed_ms[i] = LINE_NEVER;
    }
    for (const struct line_place *q = line_next(pass->line, pass->planned); q != p;
         pass->planned = q, q = line_next(pass->line, q)) {
        if (!q->claims_all || is_twin(pass->planned, q)) {
            continue;
        }
        const int64_t start_ms = find_start(pass, q);
        EACH_WANTED(i, q, NULL)
        {
            view->needed_ms[i] = start_ms < view->needed_ms[i] ? start_ms : view->needed_ms[i];
        }
    }
}

bool passing_finds_all_full(struct passing *pass, const struct line_place *p)
{
    const struct line_view *view = pass->view;
    uint64_t *full = set_of(view, SET_FULL);

    for (size_t i = 0; i < view->count && !pass->knows_full; i++) {
        if (view->machines[i].closed || view->machines[i].machine.memory_free_bytes == 0) {
            set_add(full, i);
        }
    }
    pass->knows_full = true;
    return next_wanted(p, full, 0) == SIZE_MAX;
}

const uint64_t *passing_backfill(struct passing *pass, const struct line_place *p,
                                 const uint64_t *claimed)
{
    if (p->demand.ttl_s == 0 || !wants_any_of(p, claimed) || passing_finds_all_full(pass, p)) {
        return NULL;
    }
    plan_places_before(pass, p);
    uint64_t *barred = set_bar(pass->view, p, claimed);
    bool gains = false;

    EACH_WANTED(i, p, set_of(pass->view, SET_FULL))
    {
        if (set_has(barred, i) && ends_in_time(pass, p, i)) {
            set_drop(barred, i);
            gains = true;
        }
    }
    return gains ? barred : NULL;
}

#include "node/line/core/stalls.h"

#include "node/line/core/room.h"

enum line_right stalls_right_of(const struct decision *d, const struct line_place *p)
{
    const struct line_user *user = decision_user(d->line, p->user);
    const bool holds_other_kind =
        user->planned_machine != 0 && !line_set_has(p->wanted, user->planned_machine - 1);

    if (p->nested ? user->stalls_at_all : holds_other_kind) {
        return PASSES_ALL_STALLED;
    }
    return user->stalls ? PASSES_UNPLANNED : PASSES_NOBODY;
}

void stalls_note_turn(const struct decision *d, const struct line_place *p)
{
    const struct line_user *user = decision_user(d->line, p->user);

    if (!p->urgent && !user->stalls && (user->planned_machine == 0 || p->right == PASSES_NOBODY)) {
        return;
    }
    for (struct line_place *q = line_next(d->line, NULL); q != NULL; q = line_next(d->line, q)) {
        if (p->urgent || (line_precedes(q, p) && compete(q, p))) {
            q->outer_ms = d->wall_ms + LINE_TURN_MS;
        }
    }
}

struct seniority {
    struct line *line;
    int64_t until_ms;
    int64_t outer_ms;
};

static struct seniority seniority_of(const struct decision *d, const struct line_place *p)
{
    return (struct seniority){d->line, line_ahead_until_ms(p->senior_ms, d->wall_ms), p->outer_ms};
}

/* A VM with a fixed end has passed a waiter, and makes room by itself. */
static bool may_stall(const void *user, const struct line_holding *h)
{
    const struct seniority *s = user;
    const struct line_user *holder = decision_user(s->line, h->user);

    return holder->decision == s->line->decisions && !h->fixed_end &&
           (h->since_ms <= s->until_ms || (holder->nests && h->since_ms <= s->outer_ms));
}

static void foresee_stallers(const void *user, size_t index, struct line_machine *m)
{
    (void)index;
    line_machine_keep(m, may_stall, user);
}

/* Returns when the first of the later VMs on its machines began. */
static int64_t note_stallers(const struct decision *d, const struct line_place *p, bool is_planned)
{
    const struct seniority seniority = seniority_of(d, p);
    int64_t next_since_ms = LINE_NEVER;

    EACH_WANTED(i, p, NULL)
    {
        const struct line_machine m = view_read(d->view, i);
        for (size_t k = 0; k < m.holding_count; k++) {
            const struct line_holding *h = &m.holdings[k];
            const bool was_ahead = h->since_ms <= seniority.until_ms;
            if (may_stall(&seniority, h)) {
                struct line_user *holder = decision_user(d->line, h->user);
                holder->stalls = holder->stalls || (was_ahead && !is_planned);
                holder->stalls_at_all = true;
                if (was_ahead && is_planned && holder->planned_machine == 0) {
                    holder->planned_machine = 1 + (uint32_t)i;
                }
            }
            next_since_ms = was_ahead ? next_since_ms : line_earlier(next_since_ms, h->since_ms);
        }
    }
    return next_since_ms;
}

bool stalls_judge(struct decision *d, const struct line_place *p, bool is_planned)
{
    const struct line_view *view = d->view;
    const struct seniority seniority = seniority_of(d, p);
    const struct outlook outlook = {p->right != PASSES_NOBODY ? NULL : set_of(view, SET_STALLED),
                                    foresee_stallers, &seniority, d->wall_ms};
    struct stalled_twin *twin = &d->twins[p->ticket.demand % STALL_TWINS];
    const bool is_like_twin =
        twin->place != NULL && view_wants_the_same(twin->place, p) &&
        twin->is_planned == is_planned && twin->place->senior_ms <= p->senior_ms &&
        twin->place->outer_ms == p->outer_ms && twin->place->right >= p->right;

    /* Nobody could pass it while others claim all its machines firmly. */
    if (wants_only(p, set_of(view, SET_TAKEN_FIRMLY)) ||
        (!is_like_twin && room_lacks(view, p, &outlook) == 0)) {
        return false;
    }
    if (!is_like_twin) {
        *twin = (struct stalled_twin){.place = p, .is_planned = is_planned};
    }
    if (!is_like_twin || seniority.until_ms >= twin->next_since_ms) {
        twin->next_since_ms = note_stallers(d, p, is_planned);
    }
    return true;
}

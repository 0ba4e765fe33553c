#include "node/line/core/decision.h"

#include <string.h>

#include "proto/base/check.h"

struct line_user *decision_user(struct line *l, uint64_t id)
{
    size_t at = id % FLY_ARRAY_COUNT(l->users);

    while (l->users[at].decision == l->decisions && l->users[at].id != id) {
        at = (at + 1) % FLY_ARRAY_COUNT(l->users);
    }
    return &l->users[at];
}

struct decision decision_begin(struct line *l, const struct line_view *view, int64_t now_ms)
{
    /* The first profiles belong to the machines, by their indexes. The users' come next. */
    struct decision d = {
        .line = l,
        .view = view,
        .now_ms = now_ms,
        .wall_ms = now_ms + view->clock_ms,
        .profiles = {.steps = view->steps, .max = view->steps_max, .count = (uint32_t)view->count}};

    l->decisions++;
    memset(view->sets, 0, SETS_OF_DECISION * line_set_words(view->count) * sizeof *view->sets);
    for (struct line_place *p = line_next(l, NULL); p != NULL; p = line_next(l, p)) {
        struct line_user *user = decision_user(l, p->user);
        if (user->decision != l->decisions) {
            *user = (struct line_user){
                .id = p->user, .decision = l->decisions, .profile = d.profiles.count++};
        }
        if (p->launched_ms != LINE_NEVER && now_ms >= p->launched_ms + LINE_TURN_MS) {
            p->launched_ms = LINE_NEVER;
        }
        user->nests = user->nests || p->nested;
        user->launching = p->launched_ms != LINE_NEVER ? p->ticket.place : user->launching;
        p->senior_ms = p->senior_ms == LINE_NEVER ? d.wall_ms : p->senior_ms;
    }
    return d;
}

struct machine_note *decision_note(const struct decision *d, size_t machine)
{
    struct machine_note *note = &d->view->notes[machine];
    /* A view may outlast its line, and the next line counts its decisions anew. */
    const uint64_t decision = d->line->decisions ^ (uint64_t)d->line->term << 32;

    if (note->decision != decision) {
        note->decision = decision;
        note->has_profile = false;
        note->planned_ms = note->needed_ms = note->needed_firmly_ms = LINE_NEVER;
    }
    return note;
}

void decision_survey(const struct decision *d, const struct line_place *p)
{
    uint64_t *surveyed = set_of(d->view, SET_SURVEYED);

    EACH_WANTED(i, p, surveyed)
    {
        const struct line_machine m = view_read(d->view, i);
        line_set_add(surveyed, i);
        if (m.closed) {
            line_set_add(set_of(d->view, SET_CLOSED), i);
        }
        if (m.closed || m.machine.memory_free_bytes == 0) {
            line_set_add(set_of(d->view, SET_FULL), i);
        }
        if (m.is_unlisted && !m.closed) {
            line_set_add(set_of(d->view, SET_UNLISTED), i);
        }
        if (m.host != NULL) {
            line_set_add(set_of(d->view, SET_HOSTS), i);
        }
        if (m.machine.booked_s != 0) {
            line_set_add(set_of(d->view, SET_BOOKED), i);
        }
    }
}

#include "node/platform/apps/core/merge.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/text.h"

/* Whether `winner` remembers enough changes to tell that it lacks this change of `loser`. */
static bool loses_change(const Fly__V1__App *winner, const Fly__V1__App *loser, size_t index)
{
    return !app_has_change(winner, loser->changes[index]) &&
           (winner->n_changes < APP_CHANGES_MAX ||
            loser->revision - index + APP_CHANGES_MAX > winner->revision);
}

static Fly__V1__AppEvent *describe_loss(struct app_draft *d, const Fly__V1__App *loser,
                                        size_t index)
{
    Fly__V1__AppEvent *event = &d->events[d->event_count];
    const Fly__V1__AppEvent *lost = NULL;
    char text[2 * APP_TEXT_SIZE];

    for (size_t i = 0; i < loser->n_history && lost == NULL; i++) {
        const Fly__V1__AppEvent *one = loser->history[i];
        lost = one->by[0] != '\0' && one->revision == loser->revision - index ? one : NULL;
    }
    *event = (Fly__V1__AppEvent)FLY__V1__APP_EVENT__INIT;
    event->kind = FLY__V1__APP_EVENT_KIND__APP_EVENT_SUPERSEDED;
    event->change = loser->changes[index];
    event->revision = d->app.revision;
    if (lost != NULL) {
        event->time_ms = lost->time_ms;
        event->by = lost->by;
        event->release = lost->release;
    }
    (void)snprintf(text, sizeof text,
                   "\"%.160s\" was superseded by a change on the other side of a network partition",
                   lost != NULL ? lost->text : "a change");
    event->text = d->texts[d->event_count++];
    fly_text_copy(text, event->text, APP_TEXT_SIZE, FLY_TEXT_LINE);
    return event;
}

/* Nodes describe one loss independently, so every node must prefer the same description. */
static bool is_preferred(const Fly__V1__AppEvent *a, const Fly__V1__AppEvent *b)
{
    if (a->revision != b->revision) {
        return a->revision < b->revision;
    }
    return a->time_ms != b->time_ms ? a->time_ms > b->time_ms : strcmp(a->text, b->text) > 0;
}

static bool is_later(const Fly__V1__AppEvent *a, const Fly__V1__AppEvent *b)
{
    if (a->revision != b->revision) {
        return a->revision > b->revision;
    }
    return a->time_ms != b->time_ms ? a->time_ms > b->time_ms : a->change > b->change;
}

struct losses {
    Fly__V1__AppEvent *events[2 * APP_SUPERSEDED_MAX + DRAFT_EVENTS_MAX];
    size_t count;
};

static void add_loss(struct losses *all, const Fly__V1__App *winner, Fly__V1__AppEvent *event)
{
    size_t at = 0;

    if (app_has_change(winner, event->change)) {
        return;
    }
    while (at < all->count && all->events[at]->change != event->change) {
        at++;
    }
    if (at == all->count) {
        all->events[all->count++] = event;
    } else if (is_preferred(event, all->events[at])) {
        all->events[at] = event;
    }
}

static void keep_latest(struct app_draft *d, struct losses *all)
{
    d->app.n_superseded = 0;
    while (all->count > 0 && d->app.n_superseded < APP_SUPERSEDED_MAX) {
        size_t latest = 0;
        for (size_t i = 1; i < all->count; i++) {
            latest = is_later(all->events[i], all->events[latest]) ? i : latest;
        }
        d->superseded[d->app.n_superseded++] = all->events[latest];
        all->events[latest] = all->events[--all->count];
    }
}

bool app_merge(struct app_draft *d, const Fly__V1__App *stored, const Fly__V1__App *incoming)
{
    const bool replaces = app_record_compare(incoming, stored) > 0;
    const Fly__V1__App *winner = replaces ? incoming : stored;
    const Fly__V1__App *loser = replaces ? stored : incoming;
    struct losses all = {.count = 0};

    draft_begin(d, winner);
    for (size_t i = 0; i < stored->n_superseded; i++) {
        add_loss(&all, winner, stored->superseded[i]);
    }
    for (size_t i = 0; i < incoming->n_superseded; i++) {
        add_loss(&all, winner, incoming->superseded[i]);
    }
    for (size_t i = 0; i < loser->n_changes && d->event_count < DRAFT_EVENTS_MAX; i++) {
        if (loses_change(winner, loser, i)) {
            add_loss(&all, winner, describe_loss(d, loser, i));
        }
    }
    keep_latest(d, &all);
    bool differs = replaces || d->app.n_superseded != stored->n_superseded;
    for (size_t i = 0; i < d->app.n_superseded && !differs; i++) {
        differs = d->superseded[i] != stored->superseded[i];
    }
    return differs;
}

#include "client/command/vm/room_watch.h"

#include <string.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/region_list.h"

enum { CONNECT_MS = 2000 };

static const Fly__V1__EventType hopeful_events[] = {
    FLY__V1__EVENT_TYPE__EVENT_VM_DESTROYED,    FLY__V1__EVENT_TYPE__EVENT_MACHINE_ADDED,
    FLY__V1__EVENT_TYPE__EVENT_MACHINE_RESIZED, FLY__V1__EVENT_TYPE__EVENT_MACHINE_UNCORDONED,
    FLY__V1__EVENT_TYPE__EVENT_MACHINE_CHANGED, FLY__V1__EVENT_TYPE__EVENT_VM_UNBOOKED,
};

static void begin(struct room_watch *w, const struct command *command, const char *regions)
{
    const bool one_region = strchr(regions, ',') == NULL && !region_is_any(regions);
    struct fly_error error;

    session_init(&w->session, command->session.addr, command->session.token);
    w->session.ca_pem = command->session.ca_pem;
    FLY_CHECK(watching_init(&w->watching, &w->session, "", one_region ? regions : "", CONNECT_MS,
                            &error) == FLY_OK);
    w->watching.types = hopeful_events;
    w->watching.type_count = FLY_ARRAY_COUNT(hopeful_events);
    w->watches = true;
}

bool room_watch_await(struct room_watch *w, const struct command *command, const char *regions,
                      int64_t until_ms)
{
    const int64_t due_ms = fly_clock_boot_ms() + ROOM_POLL_MS;
    struct watching *watching = &w->watching;
    const bool is_first = !w->watches; /* the watch misses what happened before it began */
    bool changed = false;

    if (is_first) {
        begin(w, command, regions);
    }
    while (!changed && !session_interrupted()) {
        const int64_t left_ms = (due_ms < until_ms ? due_ms : until_ms) - fly_clock_boot_ms();
        if (left_ms <= 0) {
            return is_first || w->polls || watching->lost;
        }
        if (w->polls) {
            (void)session_pause(left_ms);
            continue;
        }
        watching->patience_ms = left_ms;
        const enum watching_step step = watching_next(watching);
        if (step == WATCHING_MESSAGE) {
            changed = watching->message->n_events > 0 || watching->message->reset;
            watching_taken(watching);
        }
        changed = changed || step == WATCHING_BACK;
        w->polls = step == WATCHING_END;
    }
    return changed;
}

void room_watch_fini(struct room_watch *w)
{
    if (w->watches) {
        watching_fini(&w->watching);
        session_fini(&w->session);
    }
}

#include "node/slice/events_tell.h"

uint64_t events_tell(struct owner *owner, uint64_t told, const struct host_config *config)
{
    uint64_t first = 0;
    uint64_t last = 0;
    struct event event;

    owner_events_range(owner, &first, &last);
    for (uint64_t seq = told + 1 > first ? told + 1 : first; seq <= last; seq++) {
        const struct event *next = owner_event_applied(owner, seq);
        if (next == NULL && owner_event(owner, seq, &event)) {
            next = &event;
        }
        if (next != NULL) {
            config->hooks.event(config->user, next, retain_at(owner_retained(owner), seq));
        }
    }
    return last;
}

#include "node/line/figures.h"

#include "node/line/acting.h"
#include "node/line/feature_state.h"

bool line_read_figures(const struct front *f, struct owner_now now, struct line_figures *out)
{
    struct acting *a = line_state(f)->acting;

    if (a == NULL) {
        return false;
    }
    const struct line *line = acting_line(a);
    *out = (struct line_figures){.waiters = 0};
    for (const struct line_place *p = line_next(line, NULL); p != NULL; p = line_next(line, p)) {
        const int64_t waited_ms = front_wall_ms(f, now) - (int64_t)(p->ticket.arrived_us / 1000);
        out->waiters++;
        out->longest_ms = waited_ms > out->longest_ms ? waited_ms : out->longest_ms;
    }
    return true;
}

/* table - an array of machines as the line's view, for tests. */
#ifndef FLY_TESTS_SIM_LINE_TABLE_H
#define FLY_TESTS_SIM_LINE_TABLE_H

#include <stdlib.h>

#include "node/line/core/line.h"
#include "proto/base/check.h"

struct table_view {
    struct line_view view;
    const struct line_machine *machines;
};

static inline bool table_read(const struct line_view *view, size_t index, struct line_machine *out)
{
    *out = FLY_CONTAINER(view, const struct table_view, view)->machines[index];
    return true;
}

static inline const struct line_holding *
table_next_held(const struct line_view *view, uint64_t user, const struct line_holding *after)
{
    const struct line_machine *all = FLY_CONTAINER(view, const struct table_view, view)->machines;

    for (const struct line_machine *m = all; m < all + view->count; m++) {
        for (size_t k = 0; k < m->holding_count + m->booking_count; k++) {
            if (after == NULL && m->holdings[k].user == user) {
                return &m->holdings[k];
            }
            after = after == &m->holdings[k] ? NULL : after;
        }
    }
    return NULL;
}

/* Each call takes the memory of the previous one. */
static inline void table_view_init(struct table_view *t, const struct line_machine *machines,
                                   size_t count, int64_t clock_ms)
{
    static const struct line_source source = {.read = table_read, .next_held = table_next_held};
    static void *memory;

    free(memory);
    memory = calloc(1, line_view_size(count));
    FLY_CHECK(memory != NULL);
    *t = (struct table_view){{.source = &source, .layout = 1, .clock_ms = clock_ms}, machines};
    line_view_init(&t->view, memory, count);
}

#endif

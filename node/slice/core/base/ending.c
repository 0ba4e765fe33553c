#include "node/slice/core/base/ending.h"

#include "proto/base/check.h"

#define END UINT32_C(0x80000000)

static size_t aligned(size_t size)
{
    return (size + 15) & ~(size_t)15;
}

size_t ending_size(uint32_t slot_max)
{
    return 2 * ENDING_STEPS * sizeof(uint32_t) + 2 * aligned((size_t)slot_max * sizeof(uint32_t));
}

void ending_init(struct ending *e, void *memory, uint32_t slot_max)
{
    uint8_t *links = (uint8_t *)memory + 2 * ENDING_STEPS * sizeof(uint32_t);

    FLY_CHECK(slot_max < END - 1);
    *e = (struct ending){.heads = memory, .next = (uint32_t *)(void *)links};
    e->tails = e->heads + ENDING_STEPS;
    links += aligned((size_t)slot_max * sizeof(uint32_t));
    e->prev = (uint32_t *)(void *)links;
}

void ending_start(struct ending *e, int64_t now_ms)
{
    FLY_CHECK(e->count == 0);
    e->step = now_ms / ENDING_STEP_MS;
}

static uint32_t place_of(int64_t step)
{
    return (uint32_t)(step % ENDING_STEPS);
}

/* Makes two neighbours of each other; either may be the end of its list. */
static void link(struct ending *e, uint32_t prev, uint32_t next)
{
    if ((prev & END) != 0) {
        e->heads[prev & ~END] = (next & END) != 0 ? 0 : next;
    } else {
        e->next[prev - 1] = next;
    }
    if ((next & END) != 0) {
        e->tails[next & ~END] = prev;
    } else {
        e->prev[next - 1] = prev;
    }
}

void ending_put(struct ending *e, uint32_t slot, int64_t at_ms)
{
    int64_t step = at_ms / ENDING_STEP_MS + 1; /* when it is over */
    uint32_t place = place_of(step > e->step ? step : e->step);

    FLY_CHECK(e->prev[slot] == 0);
    link(e, e->heads[place] != 0 ? e->tails[place] : END | place, slot + 1);
    link(e, slot + 1, END | place);
    e->count++;
}

void ending_drop(struct ending *e, uint32_t slot)
{
    if (e->prev[slot] != 0) {
        link(e, e->prev[slot], e->next[slot]);
        e->prev[slot] = 0;
        e->count--;
    }
}

uint32_t ending_first(const struct ending *e)
{
    return e->heads[place_of(e->step)] - 1;
}

uint32_t ending_next(const struct ending *e, uint32_t slot)
{
    return (e->next[slot] & END) != 0 ? UINT32_MAX : e->next[slot] - 1;
}

/* The next step behind the present one that has a slot; it may be the same place a round later.
 * INT64_MAX: there is none. */
static int64_t next_step(const struct ending *e)
{
    if (e->count == 0) {
        return INT64_MAX;
    }
    int64_t step = e->step + 1;
    while (e->heads[place_of(step)] == 0) {
        step++;
    }
    return step;
}

bool ending_pass(struct ending *e, int64_t now_ms)
{
    int64_t now = now_ms / ENDING_STEP_MS;
    int64_t step = next_step(e);

    if (step > now) {
        e->step = now > e->step ? now : e->step;
        return false;
    }
    e->step = step;
    return true;
}

int64_t ending_due_ms(const struct ending *e)
{
    int64_t step = next_step(e);

    return step == INT64_MAX ? INT64_MAX : step * ENDING_STEP_MS;
}

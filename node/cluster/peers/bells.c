#include "node/cluster/peers/bells.h"

struct bell *bells_take(struct bells *bells, void *owner)
{
    struct bell *bell = bells->free;

    if (bell != NULL) {
        bells->free = bell->next_free;
    } else {
        bell = bells->unused++;
        bell->all = bells;
    }
    bell->owner = owner;
    return bell;
}

void bell_release(struct bell *bell)
{
    bell->owner = NULL;
    bell->next_free = bell->all->free;
    bell->all->free = bell;
}

void bell_ring(void *bell)
{
    struct bell *b = bell;

    if (!atomic_exchange(&b->rung, true)) {
        struct bell *first = atomic_load(&b->all->rung);
        do {
            b->next_rung = first;
        } while (!atomic_compare_exchange_weak(&b->all->rung, &first, b));
    }
    b->all->wake(b->all->user);
}

void bells_answer(struct bells *bells, void (*answer)(void *owner))
{
    struct bell *oldest = NULL;

    for (struct bell *b = atomic_exchange(&bells->rung, NULL), *next; b != NULL; b = next) {
        next = b->next_rung;
        b->next_rung = oldest;
        oldest = b;
    }
    for (struct bell *b = oldest, *next; b != NULL; b = next) {
        next = b->next_rung; /* another thread may change it once `rung` is false */
        if (atomic_exchange(&b->rung, false) && b->owner != NULL) {
            answer(b->owner);
        }
    }
}

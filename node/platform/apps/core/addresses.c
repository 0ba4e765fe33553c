#include "node/platform/apps/core/addresses.h"

#include <string.h>

#include "proto/base/fnv.h"

enum { NAMES = PRIVATE_REPLICAS_FIRST - PRIVATE_NAMES_FIRST };

static bool precedes(const Fly__V1__App *a, const Fly__V1__App *b)
{
    const int names = strcmp(a->name, b->name);

    return names != 0 ? names < 0 : strcmp(a->owner, b->owner) < 0;
}

static bool is_offset(uint32_t offset)
{
    return offset - PRIVATE_NAMES_FIRST < NAMES;
}

void addresses_add_holder(struct address_holders *holders, const Fly__V1__App *app)
{
    const bool runs = app_has_release(app) || app_running_release(app) != NULL;

    for (size_t i = 0; runs && i < app->n_addresses; i++) {
        const uint32_t offset = app->addresses[i]->offset;
        if (is_offset(offset) &&
            (holders->of[offset] == NULL || precedes(app, holders->of[offset]))) {
            holders->of[offset] = app;
        }
    }
}

/* 0: none. */
static uint32_t offset_of(const Fly__V1__App *app, const char *process)
{
    for (size_t i = 0; i < app->n_addresses; i++) {
        if (strcmp(app->addresses[i]->process, process) == 0) {
            return is_offset(app->addresses[i]->offset) ? app->addresses[i]->offset : 0;
        }
    }
    return 0;
}

/* Whether an earlier entry of the record has the process's offset, which is not 0. */
static bool is_repeated(const Fly__V1__App *app, const char *process, uint32_t offset)
{
    size_t i = 0;

    while (app->addresses[i]->offset != offset) {
        i++;
    }
    return strcmp(app->addresses[i]->process, process) != 0;
}

uint32_t addresses_find(const struct address_holders *holders, const Fly__V1__App *app,
                        const char *process)
{
    const uint32_t offset = offset_of(app, process);

    return offset != 0 && holders->of[offset] == app && !is_repeated(app, process, offset)
               ? PRIVATE_SUBNET + offset
               : 0;
}

/* The search starts at a hash, so that two coordinators seldom choose the same address. 0: none. */
static uint32_t first_free(const struct address_holders *holders, const Fly__V1__App *app,
                           const char *process)
{
    const uint32_t hash = fly_fnv32_text(
        fly_fnv32_text(fly_fnv32_text(FLY_FNV32_BASIS, app->owner), app->name), process);

    for (uint32_t i = 0; i < NAMES; i++) {
        const uint32_t offset = PRIVATE_NAMES_FIRST + (hash % NAMES + i) % NAMES;
        if (holders->of[offset] == NULL) {
            return offset;
        }
    }
    return 0;
}

static void add(struct address_holders *holders, struct app_draft *d, char *process,
                uint32_t offset)
{
    Fly__V1__AppProcessAddress *entry = &d->addresses[d->app.n_addresses];

    *entry = (Fly__V1__AppProcessAddress)FLY__V1__APP_PROCESS_ADDRESS__INIT;
    entry->process = process;
    entry->offset = offset;
    d->address_pointers[d->app.n_addresses++] = entry;
    holders->of[offset] = &d->app;
}

void addresses_assign(struct address_holders *holders, struct app_draft *d)
{
    const Fly__V1__App before = d->app;
    const Fly__V1__AppRelease *releases[] = {d->app.current, app_target(&d->app)};

    d->app.addresses = d->address_pointers;
    d->app.n_addresses = 0;
    for (int round = 0; round < 4; round++) { /* the addresses that stay come first */
        const Fly__V1__AppRelease *release = releases[round % 2];
        for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
            const Fly__V1__AppProcess *p = release->processes[i];
            if (p->subnet == 0 || offset_of(&d->app, p->name) != 0) {
                continue;
            }
            const uint32_t offset =
                round < 2 ? offset_of(&before, p->name) : first_free(holders, &d->app, p->name);
            const Fly__V1__App *holder = holders->of[offset];
            if (offset != 0 &&
                (holder == NULL || (before.current != NULL && precedes(&d->app, holder)))) {
                add(holders, d, p->name, offset);
            }
        }
    }
}

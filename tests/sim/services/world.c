#include "tests/sim/services/world.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void violated(const struct world *w, const char *format, ...)
{
    va_list arguments;

    printf("violated: ");
    va_start(arguments, format);
    (void)vprintf(format, arguments);
    va_end(arguments);
    printf(" (at %lld ms, after: %s)\nsim_services %llu 1 --verbose\n", (long long)w->now_ms,
           w->episode.name, (unsigned long long)w->seed);
    (void)fflush(stdout);
    _Exit(1);
}

void trace(const struct world *w, const char *format, ...)
{
    va_list arguments;

    if (w->verbose) {
        printf("%7lld ", (long long)w->now_ms);
        va_start(arguments, format);
        (void)vprintf(format, arguments);
        va_end(arguments);
        printf("\n");
    }
}

void *world_alloc(struct world *w, size_t size)
{
    void *memory = fly_arena_alloc(&w->arena, size);

    REQUIRE(w, memory != NULL, "records or VMs are created without end");
    return memset(memory, 0, size);
}

bool chance(struct world *w, unsigned per_mille)
{
    return fly_rng_chance(&w->rng, per_mille);
}

int between(struct world *w, int low, int high)
{
    return low + (int)fly_rng_below(&w->rng, (uint64_t)(high - low) + 1);
}

struct build *build_of(struct world *w, const char *digest)
{
    return &w->builds[strtoul(digest, NULL, 16)];
}

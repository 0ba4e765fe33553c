#include "tests/sim/apps/cover.h"

#include <stdio.h>

static unsigned long long counts[COVER_COUNT];

void cover(enum cover_point point)
{
    counts[point]++;
}

void cover_if(bool happened, enum cover_point point)
{
    counts[point] += happened;
}

bool cover_report(void)
{
#define X(name, text) text,
    static const char *const texts[] = {COVER_POINTS(X)};
#undef X
    bool complete = true;

    for (int i = 0; i < COVER_COUNT; i++) {
        printf("%9llu %s%s\n", counts[i], texts[i], counts[i] == 0 ? ": NEVER HAPPENED" : "");
        complete = complete && counts[i] > 0;
    }
    return complete;
}

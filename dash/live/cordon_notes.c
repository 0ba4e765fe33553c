#include "dash/live/cordon_notes.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/bytes.h"

static int compare(const void *first, const void *second)
{
    const struct dash_cordon *a = first;
    const struct dash_cordon *b = second;

    return a->slice != b->slice ? (a->slice < b->slice ? -1 : 1) : strcmp(a->machine, b->machine);
}

void dash_cordons_sort(struct dash_cordons *cordons)
{
    if (cordons->count > 0) {
        qsort(cordons->all, cordons->count, sizeof *cordons->all, compare);
    }
}

struct dash_cordon dash_cordons_find(const struct dash_cordons *sorted, uint32_t slice,
                                     const char *machine)
{
    const char *const names[] = {machine, ""};
    struct dash_cordon key = {.slice = slice};

    for (size_t i = 0; i < 2 && sorted->count > 0; i++) {
        (void)fly_copy_string(key.machine, sizeof key.machine, names[i]);
        const struct dash_cordon *found =
            bsearch(&key, sorted->all, sorted->count, sizeof key, compare);
        if (found != NULL) {
            return *found;
        }
    }
    return key;
}

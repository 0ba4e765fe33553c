#include "node/inventory/row_authors.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"

void row_authors_add(struct row_authors *a, const char *name, const char *by)
{
    if (by[0] == '\0') {
        return;
    }
    if ((a->count & (a->count - 1)) == 0) { /* the room doubles at each power of two */
        struct row_author *grown = realloc(a->all, (2 * a->count + 1) * sizeof *grown);
        FLY_CHECK(grown != NULL);
        a->all = grown;
    }
    struct row_author *author = &a->all[a->count++];
    (void)fly_copy_string(author->name, sizeof author->name, name);
    (void)fly_copy_string(author->by, sizeof author->by, by);
}

/* The name is an author's first member. */
static int compare(const void *name, const void *author)
{
    return strcmp(name, author);
}

void row_authors_sort(struct row_authors *a)
{
    if (a->count > 0) {
        qsort(a->all, a->count, sizeof *a->all, compare);
    }
}

const char *row_authors_find(const struct row_authors *a, const char *name)
{
    const struct row_author *found =
        a->count > 0 ? bsearch(name, a->all, a->count, sizeof *a->all, compare) : NULL;

    return found != NULL ? found->by : "";
}

#include "node/inventory/row_authors.h"

#include <stdlib.h>
#include <string.h>

/* The name is an author's first member. */
static int compare(const void *name, const void *author)
{
    return strcmp(name, author);
}

const char *row_authors_find(const struct row_authors *a, const char *name)
{
    const struct row_author *found =
        a->count > 0 ? bsearch(name, a->all, a->count, sizeof *a->all, compare) : NULL;

    return found != NULL ? found->by : "";
}

#include "node/cluster_file/authors.h"

#include <stdlib.h>
#include <string.h>

#include "node/cluster_file/row.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/events/mp.h"

/* Does nothing if `by` is empty. */
static void add_author(struct row_authors *a, const char *name, const char *by)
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

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct row_author *)a)->name, ((const struct row_author *)b)->name);
}

static void sort_authors(struct row_authors *a)
{
    if (a->count > 0) {
        qsort(a->all, a->count, sizeof *a->all, by_name);
    }
}

static int compare_name(const void *name, const void *row)
{
    return strcmp(name, ((const struct inventory_machine *)row)->name);
}

static const struct inventory_machine *find(const struct inventory_machine *rows, size_t count,
                                            const char *name)
{
    return count > 0 ? bsearch(name, rows, count, sizeof *rows, compare_name) : NULL;
}

struct row_authors file_authors_derive(const struct cluster_file *stored,
                                       const struct inventory *next, const char *by)
{
    struct row_authors out = {.count = 0};
    size_t kept = SIZE_MAX;

    for (size_t i = 0; i < next->machine_count; i++) {
        const struct inventory_machine *row = &next->machines[i];
        const struct inventory_machine *was = find(stored->rows, stored->count, row->name);
        const bool stays = was != NULL && !file_rows_differ(was, row);
        add_author(&out, row->name, stays ? row_authors_find(&stored->authors, row->name) : by);
    }
    for (size_t i = 0; i < stored->count; i++) {
        if (find(next->machines, next->machine_count, stored->rows[i].name) == NULL) {
            add_author(&out, stored->rows[i].name, by);
            kept = FILE_REMOVALS_KEPT;
        }
    }
    for (size_t i = 0; i < stored->authors.count && kept > 0; i++) {
        const struct row_author *a = &stored->authors.all[i];
        if (find(stored->rows, stored->count, a->name) == NULL &&
            find(next->machines, next->machine_count, a->name) == NULL) {
            add_author(&out, a->name, a->by);
            kept--;
        }
    }
    sort_authors(&out);
    return out;
}

/* A file has few authors. */
static uint32_t number_of(Fly__V1__FileRows *message, const char *by)
{
    size_t at = 0;

    while (at < message->n_authors && strcmp(message->authors[at], by) != 0) {
        at++;
    }
    message->authors[at] = (char *)(uintptr_t)by;
    message->n_authors += at == message->n_authors;
    return (uint32_t)at + 1;
}

void file_authors_put(const struct row_authors *authors, Fly__V1__FileRows *message,
                      struct pool *pool)
{
    size_t row = 0;

    if (authors->count == 0) {
        return;
    }
    message->authors = (char **)pool_take(pool, authors->count, sizeof(char *));
    message->removed = (char **)pool_take(pool, authors->count, sizeof(char *));
    message->removed_authors = pool_take(pool, authors->count, sizeof(uint32_t));
    message->row_authors = pool_take(pool, message->n_rows + 1, sizeof(uint32_t));
    message->n_row_authors = message->n_rows;
    for (const struct row_author *a = authors->all; a < authors->all + authors->count; a++) {
        while (row < message->n_rows && strcmp(message->rows[row]->name, a->name) < 0) {
            row++;
        }
        if (row < message->n_rows && strcmp(message->rows[row]->name, a->name) == 0) {
            message->row_authors[row] = number_of(message, a->by);
        } else {
            message->removed[message->n_removed++] = (char *)(uintptr_t)a->name;
            message->removed_authors[message->n_removed_authors++] = number_of(message, a->by);
        }
    }
}

static void take(struct row_authors *out, const Fly__V1__FileRows *message, const char *name,
                 uint32_t number)
{
    const char *by =
        number >= 1 && number <= message->n_authors ? message->authors[number - 1] : "";

    if (fly_name_ok(name) && strlen(by) < FLY_SUBJECT_SIZE && mp_text_ok(by, strlen(by))) {
        add_author(out, name, by);
    }
}

struct row_authors file_authors_get(const Fly__V1__FileRows *message)
{
    struct row_authors out = {.count = 0};

    for (size_t i = 0; i < message->n_rows && i < message->n_row_authors; i++) {
        take(&out, message, message->rows[i]->name, message->row_authors[i]);
    }
    for (size_t i = 0; i < message->n_removed && i < message->n_removed_authors; i++) {
        take(&out, message, message->removed[i], message->removed_authors[i]);
    }
    sort_authors(&out);
    return out;
}

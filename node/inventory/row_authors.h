/*
 * row_authors - who has last changed or removed each row of the cluster's machines file.
 *
 * A peer may act on a row long after later versions of the file, so each row keeps its own author.
 * Pure.
 */
#ifndef FLY_NODE_INVENTORY_ROW_AUTHORS_H
#define FLY_NODE_INVENTORY_ROW_AUTHORS_H

#include <stddef.h>

#include "proto/model/placement.h"

/* Sorted by name. All zero: none is known. */
struct row_authors {
    struct row_author {
        char name[FLY_NAME_SIZE];
        char by[FLY_SUBJECT_SIZE];
    } * all;
    size_t count;
};

/* "": not known. */
const char *row_authors_find(const struct row_authors *a, const char *name);

#endif

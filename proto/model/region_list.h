/*
 * region_list - the regions in which a launch may end, in the order of wish: "SIN,NRT,any". Pure.
 */
#ifndef FLY_WIRE_REGION_LIST_H
#define FLY_WIRE_REGION_LIST_H

#include <stdbool.h>

#include "proto/model/placement.h"
#include "proto/model/word_list.h"

enum {
    REGION_LIST_MAX = 8,
    REGION_LIST_SIZE = REGION_LIST_MAX * FLY_REGION_SIZE,
    REGION_WORD_SIZE = WORD_LIST_WORD_SIZE, /* people write a city's name too */
};

/* The word for every region. */
bool region_is_any(const char *word);

#endif

/*
 * survey - what a leader knows of the other slices, which decides whether it may bid and open.
 */
#ifndef FLY_NODE_LOOP_INVENTORY_SURVEY_H
#define FLY_NODE_LOOP_INVENTORY_SURVEY_H

#include "node/slice/rounds.h"

struct node;

struct other_slices survey_slices(const struct node *n, uint32_t own, int64_t now_ms);

#endif

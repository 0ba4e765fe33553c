/*
 * survey - what a leader knows of the other slices, which decides whether it may claim and open.
 */
#ifndef FLY_NODE_LOOP_INVENTORY_SURVEY_H
#define FLY_NODE_LOOP_INVENTORY_SURVEY_H

#include <stdbool.h>
#include <stdint.h>

struct node;

struct other_slices {
    uint32_t count;
    bool complete;    /* this node knows every slice */
    uint32_t unheard; /* a slice that has not been heard lately */
    uint32_t unread;  /* a slice that has not answered since the last claim */
};

struct other_slices survey_slices(const struct node *n, uint32_t own, int64_t now_ms);
/* Asks all slices anew, for their events and for their ledgers. */
void survey_refresh(struct node *n);

#endif

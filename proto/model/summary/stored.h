/* stored - a summary as an app's history stores it: the first entries, and a count. Pure. */
#ifndef FLY_PROTO_MODEL_SUMMARY_STORED_H
#define FLY_PROTO_MODEL_SUMMARY_STORED_H

#include "proto/model/summary/summary.h"

enum { SUMMARY_STORED_BYTES = 4096, SUMMARY_STORED_MAX = 64 };

/* `pb` points into the struct, which therefore must not be copied. */
struct summary_stored {
    Fly__V1__AppSummary pb;
    Fly__V1__AppDifference differences[SUMMARY_STORED_MAX];
    Fly__V1__AppDifference *pointers[SUMMARY_STORED_MAX];
    char texts[SUMMARY_STORED_BYTES];
    size_t used;
    size_t packed;
};

void summary_stored_init(struct summary_stored *s);
/* Copies the entry, or counts it once an entry has not fitted. `stored` is a summary_stored. */
summary_take summary_stored_add;
/* Whether a summary from a request is within the limits. NULL is. */
bool summary_stored_valid(const Fly__V1__AppSummary *summary);

#endif

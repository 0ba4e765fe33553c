/*
 * label_index - finds the few machines that a rare label concerns, without reading any labels.
 *
 * Each machine has a Bloom filter of its labels, their keys and its name. The filters are stored by
 * bit (a bit-sliced signature file), so a question reads a few bits of each machine, 64 machines at
 * a time. An answer may have further machines, but lacks none. Pure; memory is one zeroed block.
 */
#ifndef FLY_PROTO_MODEL_LABEL_INDEX_H
#define FLY_PROTO_MODEL_LABEL_INDEX_H

#include "proto/base/rooms_search.h"

struct label_index;

size_t label_index_size(uint32_t machines_max);
struct label_index *label_index_init(void *memory);
/* Replaces what the index knows of the machine. */
void label_index_put(struct label_index *index, uint32_t machine, const char *labels,
                     const char *name);
/* The `exceptions` of a search, for a filter of machine_filter.h. */
bool label_index_exceptions(const struct label_index *index, const char *filter,
                            struct rooms_exceptions *out);

#endif

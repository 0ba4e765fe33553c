/*
 * team_sets - numbers the different sets of teams that machines have.
 *
 * Each number is a section of a tree of machines (proto/base/rooms.h), and section 0 has the
 * machines without teams. A search that knows nothing of teams therefore finds only those, and all
 * users share the summaries of a filter. Pure; memory is one zeroed block.
 */
#ifndef FLY_PROTO_MODEL_TEAM_SETS_H
#define FLY_PROTO_MODEL_TEAM_SETS_H

#include "proto/base/rooms_search.h"

struct team_sets;

size_t team_sets_size(uint32_t machines_max);
struct team_sets *team_sets_init(void *memory, uint32_t machines_max);
/* Returns the machine's section. Its former one may now get another meaning. */
uint32_t team_sets_put(struct team_sets *sets, uint32_t machine, const char *labels);
/* False: no machine has a team. */
bool team_sets_any(const struct team_sets *sets);
/* The sections besides 0 that admit a user of these teams, which may be NULL. The result is valid
 * until the next call of any of these functions. */
struct rooms_sections team_sets_admitting(struct team_sets *sets, const char *teams);

#endif

/*
 * table - the groups for which this host has a copy, or a place in the record.
 */
#ifndef FLY_NODE_STANDBY_TABLE_H
#define FLY_NODE_STANDBY_TABLE_H

#include "node/platform/standby/parts.h"

/* NULL: the host knows no such group. */
struct group *group_find(const struct standby *s, uint64_t id);
struct group *group_open(struct standby *s, uint64_t id, const char *owner, const char *app);
void group_free(struct group *g);
/* They are valid until the next turn of the loop. The group's duty has observed them. */
struct duty_facts group_facts(struct group *g);
/* The copy may have changed, so the group's next step waits for a new list. */
void group_changed(struct group *g);
/* Logs a failure unless it repeats the last one. NULL clears it. */
void group_set_cause(struct group *g, const char *cause);

/* Follows the records, and asks the agent for its copies when that is due. */
void groups_turn(struct standby *s, int64_t now_ms);
void groups_want_list(struct standby *s);
/* The last part of the copy's directory. */
const char *copy_name(const Fly__V1__StandbyCopy *copy);
/* When the agent's next list is due; INT64_MAX: only on request. */
int64_t groups_list_due_ms(const struct standby *s);

#endif

/*
 * agenda - the profiles of machines and quotas within one decision. Private to this directory.
 *
 * A profile begins with what is certain. Each holder stays until its end, and the cleaning then
 * takes its whole time. Use that no known VM explains never ends. Plans are added as the decision
 * walks the line.
 */
#ifndef FLY_NODE_LINE_CORE_AGENDA_H
#define FLY_NODE_LINE_CORE_AGENDA_H

#include "node/line/core/decision.h"

/* When VMs that start then have left the machine clean, or LINE_NEVER. `m` is NULL for a quota. */
int64_t agenda_end_ms(const struct line_demand *part, const struct line_machine *m,
                      int64_t start_ms);

/* The first start from `from_ms` on at which one VM fits on the machine; LINE_NEVER: none. */
int64_t agenda_first_start(struct decision *d, size_t machine, const struct line_demand *part,
                           int64_t from_ms);
/* A machine's last VM leaves a cleaning of the whole machine. Returns whether a share that starts
 * then would start during one, or leave one during which a plan starts. */
bool agenda_meets_cleaning(struct decision *d, size_t machine, const struct line_machine *m,
                           const struct line_demand *part, int64_t start_ms);
/* Leaves the copy of the machine what stays free throughout the period. */
void agenda_foresee(struct decision *d, size_t machine, int64_t from_ms, int64_t until_ms,
                    struct line_machine *m);
int64_t agenda_next_change(struct decision *d, size_t machine, int64_t after_ms);
void agenda_add_plan(struct decision *d, size_t machine, const struct line_demand *part,
                     uint64_t count, int64_t start_ms);

/* The same for the quota of the place's user, which must have one. */
int64_t agenda_first_start_in_quota(struct decision *d, const struct line_place *p,
                                    int64_t from_ms);
void agenda_add_plan_to_quota(struct decision *d, const struct line_place *p, int64_t start_ms);
/* Whether the user's earlier plans leave room for the place's VMs from now until then. */
bool agenda_quota_allows(struct decision *d, const struct line_place *p, int64_t until_ms);

#endif

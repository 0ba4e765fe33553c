#include "node/cluster/managed_etcd/upkeep_plan.h"

#include "node/cluster/managed_etcd/council.h"

enum upkeep_action upkeep_next(struct upkeep_plan *plan, const struct upkeep_status *own,
                               int64_t now_ms)
{
    if (!plan->sparse) {
        plan->sparse_since_ms = now_ms;
    }
    plan->sparse = own->file_bytes > 2 * own->used_bytes + UPKEEP_SLACK_BYTES;
    if (plan->sparse && now_ms - plan->sparse_since_ms >= UPKEEP_SPARSE_MS) {
        plan->sparse = false; /* a refused attempt must leave turns for compaction */
        return UPKEEP_DEFRAGMENT;
    }
    if (own->leader == own->id && own->used_bytes >= UPKEEP_COMPACT_BYTES &&
        own->revision != plan->compacted) {
        plan->compacted = own->revision;
        plan->stale = true;
        return UPKEEP_COMPACT;
    }
    if (plan->stale) {
        plan->stale = false;
        return UPKEEP_RECOUNT;
    }
    return UPKEEP_WAIT;
}

bool upkeep_may_defragment(const struct upkeep_status *answers, size_t count, size_t members,
                           int64_t disk_free_bytes)
{
    if (members < COUNCIL_LEAST || count != members || answers[0].leader == 0) {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        if (answers[i].learner || answers[i].leader != answers[0].leader ||
            answers[i].applied + UPKEEP_LAG_ENTRIES < answers[0].committed) {
            return false;
        }
    }
    return disk_free_bytes >= 2 * (answers[0].used_bytes + UPKEEP_SLACK_BYTES);
}

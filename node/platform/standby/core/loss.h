/*
 * loss - how many writes the promotion of a copy may lose, and whether a failover accepts that.
 * Pure.
 *
 * While its standby is current, the primary promises in the record not to extend its lease when the
 * standby is further behind than the bound. To go on without the standby, it must first have a
 * quorum withdraw that promise. The record therefore knows the lag of a lost primary's standby,
 * although nothing is written to it while all is well.
 */
#ifndef FLY_NODE_STANDBY_CORE_LOSS_H
#define FLY_NODE_STANDBY_CORE_LOSS_H

#include "node/platform/standby/core/entry.h"

/* For AppStandby.excess_lag_ms: the primary has completed no round since its node started. */
#define LOSS_LAG_UNKNOWN UINT32_MAX

enum loss_verdict {
    LOSS_ACCEPTED,
    LOSS_SHUT_DOWN, /* the primary has begun an orderly shutdown, and has not handed over */
    LOSS_BEHIND,    /* by more than the bound; with `sync`, by any synced write */
    /* The standby has missed writes because of its own orderly shutdown. The primary may have shut
     * down in order too, without a quorum that could record it. */
    LOSS_STANDBY_SHUT_DOWN,
};

struct loss {
    enum loss_verdict verdict;
    int64_t lag_ms;  /* how far the copy was behind, at most, when the primary was last heard */
    int64_t span_ms; /* the longest period whose writes are lost: the lag, and the lease */
    bool estimated;  /* both rest on an estimated age, and may be too small */
};

/* The greatest lag that a failover accepts. */
int64_t loss_bound_ms(const Fly__V1__AppStandby *entry);
/* Whether rounds at this interval can keep a standby within the bound. 0 is the default bound. */
bool loss_bound_is_valid(uint32_t max_loss_ms, uint32_t interval_ms);
/* `copy` is a report for which entry_can_promote holds. Without a fence, the result is for a
 * primary that is lost now. */
struct loss loss_judge(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *copy);

#endif

/*
 * promotion - whether a standby may take over without a handover, and the record of one that did.
 * Pure.
 */
#ifndef FLY_NODE_APPS_CORE_STANDBY_PROMOTION_H
#define FLY_NODE_APPS_CORE_STANDBY_PROMOTION_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/view.h"
#include "node/platform/standby/core/loss.h"

enum { PROMOTION_SPAN_SIZE = 32 };

/* What keeps the cluster from promoting a standby by itself. */
enum promotion_obstacle {
    PROMOTION_CLEAR,
    PROMOTION_NO_COPY,      /* the standby's host does not answer, or has no complete copy */
    PROMOTION_LACKS_VOLUME, /* a process would start without one of its volumes */
    PROMOTION_TIED,         /* see members_find_tied */
    PROMOTION_NO_FAILOVER,
    PROMOTION_SUSPENDED,
    PROMOTION_NO_LEASE, /* the primary has not confirmed one yet */
    PROMOTION_SHUT_DOWN,
    PROMOTION_STANDBY_SHUT_DOWN,
    PROMOTION_BEHIND,
    PROMOTION_STALE,      /* the standby should be synchronous, and may lack a synced write */
    PROMOTION_UNFIT_HOST, /* the standby's host cannot run the app */
    PROMOTION_LACKS_RELEASE,
};

struct promotion_verdict {
    enum promotion_obstacle obstacle;
    struct loss loss;      /* zero with PROMOTION_NO_COPY */
    const char *unfitness; /* completes "host H …" for the last two obstacles; otherwise NULL */
};

/* Whether the standby is promoted once its primary is lost, or would be if that happened now. The
 * promotion also needs a quorum without the primary, which this does not check. */
struct promotion_verdict promotion_judge(const Fly__V1__App *app, const struct app_view *v,
                                         const Fly__V1__AppStandby *entry);
/* Whether a fence that is set by now would not lead to a promotion. */
bool promotion_is_barred(const Fly__V1__App *app, const struct app_view *v,
                         const Fly__V1__AppStandby *entry);
/* Whether the obstacle stays until a user changes a setting. */
bool promotion_obstacle_lasts(const Fly__V1__App *app, enum promotion_obstacle obstacle);
/* Says why the verdict is not PROMOTION_CLEAR. If the primary is lost and a user could promote the
 * copy, the text has the amount and the command. */
void promotion_explain(const struct app_view *v, const Fly__V1__AppStandby *entry,
                       const struct promotion_verdict *verdict, char out[static APP_TEXT_SIZE]);
/* Makes the copy on `host` the primary, moves the processes, and records what may be lost. The
 * host's report must satisfy entry_can_promote. `by` is a user, or empty for a failover. */
void promotion_apply(struct app_draft *d, const struct app_view *v, Fly__V1__AppStandby *entry,
                     const struct app_host *host, const char *by);
/* "17 s", "4 min" or "3 h", rounded up. */
void promotion_format_span(int64_t span_ms, char out[static PROMOTION_SPAN_SIZE]);
/* "up to 17 s of writes after TIME may be lost" */
void promotion_describe_loss(const Fly__V1__StandbyPromotion *promotion,
                             char out[static APP_TEXT_SIZE]);

#endif

/* figures - what tending tells the node's metrics. */
#ifndef FLY_NODE_TENDING_FIGURES_H
#define FLY_NODE_TENDING_FIGURES_H

#include "node/server/handler.h"

/* Of the whole cluster, as `doctor` judges it. */
struct tending_figures {
    uint32_t untended;
    uint32_t overdue;
    uint32_t failing_tenders;
};

/* Only all edges together know the tenders, so this returns the survey that the previous call has
 * begun. False: there is none, or this node is no edge. */
bool tending_read_figures(const struct front *f, struct owner_now now, struct tending_figures *out);

#endif

/* figures - what the line tells the node's metrics. */
#ifndef FLY_NODE_LINE_FIGURES_H
#define FLY_NODE_LINE_FIGURES_H

#include "node/server/handler.h"

struct line_figures {
    uint32_t waiters;
    int64_t longest_ms;
};

/* False: this node does not keep the line. */
bool line_read_figures(const struct front *f, struct owner_now now, struct line_figures *out);

#endif

/* history_query - which events the texts of a HistoryRequest select. */
#ifndef FLY_NODE_EVENTS_HISTORY_QUERY_H
#define FLY_NODE_EVENTS_HISTORY_QUERY_H

#include "node/server/handler.h"

/* Whether the filter is empty, or could be a name. False: refused here. */
bool history_query_check_name(struct rpc_call *call, const char *filter, const char *name);
/* False: refused here. */
bool history_query_check(struct rpc_call *call, const Fly__V1__HistoryRequest *q);
/* Whether `name` is as the filter says, which may be empty. */
bool history_query_is(const char *filter, const char *name);
/* No request selects an internal cordon. */
bool history_query_matches(const Fly__V1__HistoryRequest *q, const struct event *e);
bool history_query_matches_node(const Fly__V1__HistoryRequest *q, const char *node);

#endif

/* absent_host - names a host whose part is missing from the reply of all hosts. Pure. */
#ifndef FLY_CLIENT_LIB_ABSENT_HOST_H
#define FLY_CLIENT_LIB_ABSENT_HOST_H

#include "fly/v1/edge.pb-c.h"

/* Its node, or its slice if the edge has never met that node. */
static inline const char *absent_host_name(const Fly__V1__AbsentPeer *host)
{
    return host->node[0] != '\0' ? host->node : host->slice;
}

/* One that did not answer, or else one that was not asked. NULL: the reply is complete. */
#define ABSENT_HOST(reply)                                                                         \
    ((reply)->n_unreachable > 0 ? (const char *)(reply)->unreachable[0]                            \
     : (reply)->n_absent > 0    ? absent_host_name((reply)->absent[0])                             \
                                : NULL)

#endif

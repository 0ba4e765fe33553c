/* host_tie - says what keeps a process on its host, apart from its volumes. Pure. */
#ifndef FLY_PROTO_MODEL_HOST_HOST_TIE_H
#define FLY_PROTO_MODEL_HOST_HOST_TIE_H

#include "fly/v1/apps.pb-c.h"

enum { HOST_TIE_SIZE = 160 };

/* Returns `out` with a clause such as "web must run on machine a". NULL: nothing ties it. */
const char *host_tie_describe(const Fly__V1__AppProcess *p, char out[static HOST_TIE_SIZE]);

#endif

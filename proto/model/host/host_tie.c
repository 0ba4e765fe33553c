#include "proto/model/host/host_tie.h"

#include <stdio.h>

#include "proto/model/service.h"

const char *host_tie_describe(const Fly__V1__AppProcess *p, char out[static HOST_TIE_SIZE])
{
    if (p->machine[0] != '\0') {
        (void)snprintf(out, HOST_TIE_SIZE, "%.63s must run on machine %.63s", p->name, p->machine);
        return out;
    }
    if (!p->host_bound) {
        return NULL;
    }
    (void)snprintf(out, HOST_TIE_SIZE, "%.63s %s", p->name,
                   service_has_shared_network(p->service)
                       ? "shares its network with another service"
                       : "uses paths, devices or the network of its host");
    return out;
}

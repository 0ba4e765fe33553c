#include "proto/model/ports/proxy_options.h"

#include <string.h>

bool domain_passes_tls(const Fly__V1__DomainRecord *r)
{
    return r->method == FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_PASSTHROUGH;
}

bool domain_has_proxy_options(const Fly__V1__DomainRecord *r)
{
    for (size_t i = 0; i < r->n_routes; i++) {
        if (r->routes[i]->stripped_prefix[0] != '\0' || r->routes[i]->n_exempt_paths > 0) {
            return true;
        }
    }
    return domain_passes_tls(r);
}

bool domain_request_has_route_options(const Fly__V1__ChangeDomainRequest *q)
{
    return q->strip_prefix || q->keep_prefix || q->n_exempt_paths > 0 || q->no_exempt_paths;
}

Fly__V1__DomainChange domain_request_adding(const Fly__V1__ChangeDomainRequest *q)
{
    if (domain_request_has_route_options(q) ||
        q->method == FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_PASSTHROUGH) {
        return FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_ADD_ROUTE_OPTIONS;
    }
    const bool has_route = strlen(q->path) > 1 || q->service[0] != '\0' || q->port != 0 ||
                           q->dashboard || q->redirect[0] != '\0' || q->password[0] != '\0' ||
                           q->no_password;
    return has_route ? FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_ADD_ROUTE
                     : FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_ADD;
}

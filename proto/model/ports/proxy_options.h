/*
 * proxy_options - what a domain may ask of the proxy besides its routes. Pure.
 */
#ifndef FLY_PROTO_MODEL_PORTS_PROXY_OPTIONS_H
#define FLY_PROTO_MODEL_PORTS_PROXY_OPTIONS_H

#include <stdbool.h>

#include "fly/v1/domain_nodes.pb-c.h"

bool domain_passes_tls(const Fly__V1__DomainRecord *r);
/* Whether the record passes TLS through, strips a prefix or exempts a path. */
bool domain_has_proxy_options(const Fly__V1__DomainRecord *r);
/* Whether the request sets or removes a stripped prefix or exempt paths. */
bool domain_request_has_route_options(const Fly__V1__ChangeDomainRequest *q);
/* The simplest change that adds all that the request names. */
Fly__V1__DomainChange domain_request_adding(const Fly__V1__ChangeDomainRequest *q);

#endif

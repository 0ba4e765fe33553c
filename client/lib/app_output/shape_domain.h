/*
 * shape_domain - domains as JSON, for both `flyrpc --json` and the HTTP API.
 */
#ifndef FLY_CLIENT_SHAPE_DOMAIN_H
#define FLY_CLIENT_SHAPE_DOMAIN_H

#include <stdbool.h>

#include "client/lib/output/shape_reply.h"
#include "fly/v1/domains.pb-c.h"

/* "http", "dns", "custom", "none" or "passthrough". */
const char *shape_domain_method(Fly__V1__DomainMethod method);
/* False: there is no method of this name. */
bool shape_domain_method_find(const char *name, Fly__V1__DomainMethod *out);

json_t *shape_domain(const Fly__V1__Domain *domain);
/* The domain of a reply for one name: the one in effect, if several apps claim it. NULL: none. */
const Fly__V1__Domain *shape_domain_chosen(const Fly__V1__ListDomainsReply *reply);

shape_reply shape_domain_page;    /* ListDomainsReply */
shape_reply shape_domain_details; /* ListDomainsReply for one name */
shape_reply shape_domain_change;  /* ChangeDomainReply */

#endif

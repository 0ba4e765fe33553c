/*
 * shape_address - an app's addresses and published ports, as URLs and as JSON.
 */
#ifndef FLY_CLIENT_LIB_APP_OUTPUT_SHAPE_ADDRESS_H
#define FLY_CLIENT_LIB_APP_OUTPUT_SHAPE_ADDRESS_H

#include <jansson.h>
#include <stdbool.h>

#include "fly/v1/apps.pb-c.h"

/* Whether an edge's text is an HTTP URL that is safe to open. */
bool shape_address_is_url(const char *url);
/* The edge's IP address; "": it is not known. */
const char *shape_address_host(const Fly__V1__AppAddress *address);
/* The host of published ports, given that of stable ports. They differ only on loopback. */
const char *shape_address_published_host(const char *host);
/* "http://HOST:PORT/", or "tcp://HOST:PORT" for another protocol, which prefers a published port to
 * the stable one. False: the edge serves no such port. */
bool shape_address_port_url(const Fly__V1__AppStatus *status, const char *host, char *out,
                            size_t max);
/* The members private, port, port_url, lan_url, published, address_warnings, public and audiences
 * of an app. */
json_t *shape_address(const Fly__V1__AppStatus *status, const Fly__V1__AppRelease *release);

#endif

/*
 * published - published ports as text ("1883:1883", "53/udp", "7000-7009"), and their limits. Pure.
 */
#ifndef FLY_PROTO_MODEL_PORTS_PUBLISHED_H
#define FLY_PROTO_MODEL_PORTS_PUBLISHED_H

#include <stdbool.h>
#include <stddef.h>

#include "fly/v1/common.pb-c.h"
#include "proto/base/status.h"

enum { PUBLISHED_MAX = 128 /* for each app */, PUBLISHED_TEXT_SIZE = 32 };

/* All zero: empty. It may be copied. */
struct published {
    Fly__V1__PublishedPort ports[PUBLISHED_MAX];
    size_t count;
};

/* Adds the ports of "PORT[-LAST][:TARGET[-LAST]][/tcp|/udp]". An exact repetition is ignored.
 * INVALID_ARGUMENT says what is wrong, and leaves the list as it was. */
enum fly_status published_add(struct published *list, const char *text, struct fly_error *error);
/* "53:5353/udp" */
void published_format(const Fly__V1__PublishedPort *port, char out[static PUBLISHED_TEXT_SIZE]);
/* "tcp" or "udp" */
const char *published_protocol(bool udp);
/* "machine" for a port on 127.0.0.1, and otherwise "everyone". */
const char *published_audience(const Fly__V1__PublishedPort *port);
/* Whether both numbers are from 1 to 65535. */
bool published_valid(const Fly__V1__PublishedPort *port);

#endif

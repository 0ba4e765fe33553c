#include "proto/model/ports/published.h"

#include "proto/model/ports/audience.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

struct range {
    uint32_t first;
    uint32_t last;
};

static bool take_port(const char **at, uint32_t *out)
{
    const size_t digits = strspn(*at, "0123456789");

    *out = 0;
    for (size_t i = 0; i < digits && digits <= 5; i++) {
        *out = *out * 10 + (uint32_t)((*at)[i] - '0');
    }
    *at += digits;
    return *out >= 1 && *out <= UINT16_MAX;
}

static bool take_range(const char **at, struct range *out)
{
    if (!take_port(at, &out->first)) {
        return false;
    }
    out->last = out->first;
    if (**at != '-') {
        return true;
    }
    ++*at;
    return take_port(at, &out->last) && out->last >= out->first;
}

static bool parse(const char *at, struct range *outside, struct range *inside, bool *udp)
{
    if (!take_range(&at, outside)) {
        return false;
    }
    *inside = *outside;
    if (*at == ':') {
        at++;
        if (!take_range(&at, inside)) {
            return false;
        }
    }
    *udp = strcasecmp(at, "/udp") == 0;
    return *udp || *at == '\0' || strcasecmp(at, "/tcp") == 0;
}

static enum fly_status add_one(struct published *list, const Fly__V1__PublishedPort *port,
                               struct fly_error *error)
{
    for (size_t i = 0; i < list->count; i++) {
        const Fly__V1__PublishedPort *other = &list->ports[i];
        if (other->port == port->port && other->udp == port->udp) {
            return other->target == port->target
                       ? FLY_OK
                       : fly_error_set(error, FLY_INVALID_ARGUMENT,
                                       "port %u/%s cannot lead to both %u and %u", port->port,
                                       published_protocol(port->udp), other->target, port->target);
        }
    }
    if (list->count == PUBLISHED_MAX) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "an app is limited to %d published ports",
                             PUBLISHED_MAX);
    }
    list->ports[list->count++] = *port;
    return FLY_OK;
}

enum fly_status published_add(struct published *list, const char *text, struct fly_error *error)
{
    const size_t before = list->count;
    struct range outside;
    struct range inside;
    bool udp = false;

    if (!parse(text, &outside, &inside, &udp)) {
        const char *colon = strchr(text, ':');
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT, "invalid port '%.40s': %s", text,
            colon != NULL && strchr(colon + 1, ':') != NULL
                ? "an address is not supported, because every edge publishes the port"
                : "use ports from 1 to 65535, as in 1883, 2222:22 or 53:53/udp");
    }
    const uint32_t step = inside.last > inside.first;
    if (step != 0 && inside.last - inside.first != outside.last - outside.first) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "invalid port '%.40s': the ranges differ in length", text);
    }
    for (uint32_t i = 0; i <= outside.last - outside.first; i++) {
        Fly__V1__PublishedPort port = FLY__V1__PUBLISHED_PORT__INIT;
        port.port = outside.first + i;
        port.target = inside.first + i * step;
        port.udp = udp;
        if (add_one(list, &port, error) != FLY_OK) {
            list->count = before;
            return FLY_INVALID_ARGUMENT;
        }
    }
    return FLY_OK;
}

void published_format(const Fly__V1__PublishedPort *port, char out[static PUBLISHED_TEXT_SIZE])
{
    (void)snprintf(out, PUBLISHED_TEXT_SIZE, "%u:%u/%s", port->port, port->target,
                   published_protocol(port->udp));
}

const char *published_protocol(bool udp)
{
    return udp ? "udp" : "tcp";
}

const char *published_audience(const Fly__V1__PublishedPort *port)
{
    return audience_name(audience_of(
        (struct entrance){.kind = ENTRANCE_PUBLISHED_PORT, .loopback = port->loopback}));
}

bool published_valid(const Fly__V1__PublishedPort *port)
{
    return port->port >= 1 && port->port <= UINT16_MAX && port->target >= 1 &&
           port->target <= UINT16_MAX;
}

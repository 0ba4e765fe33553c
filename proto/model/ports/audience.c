#include "proto/model/ports/audience.h"

#include <string.h>

enum audience audience_of(struct entrance entrance)
{
    if (entrance.guarded) {
        return AUDIENCE_NOBODY;
    }
    switch (entrance.kind) {
    case ENTRANCE_NAME:
        return AUDIENCE_LAN;
    case ENTRANCE_STABLE_PORT:
    case ENTRANCE_HOST_PORT:
        return entrance.lan_only && !entrance.is_public ? AUDIENCE_LAN : AUDIENCE_EVERYONE;
    case ENTRANCE_PUBLISHED_PORT:
        return entrance.loopback ? AUDIENCE_MACHINE : AUDIENCE_EVERYONE;
    case ENTRANCE_LINK:
    case ENTRANCE_NETWORK:
        return entrance.inbound ? AUDIENCE_APP : AUDIENCE_NOBODY;
    case ENTRANCE_OPEN:
        return AUDIENCE_USERS;
    case ENTRANCE_DOMAIN:
    case ENTRANCE_HOST_NETWORK:
        break;
    }
    return AUDIENCE_EVERYONE;
}

const char *audience_name(enum audience audience)
{
    static const char *const names[] = {
        [AUDIENCE_MACHINE] = "machine", [AUDIENCE_LAN] = "lan", [AUDIENCE_EVERYONE] = "everyone",
        [AUDIENCE_NOBODY] = "nobody",   [AUDIENCE_APP] = "app", [AUDIENCE_USERS] = "users"};

    return names[audience];
}

enum entrance_kind entrance_kind_of_host(const char *host)
{
    const char *last = strrchr(host, '.');

    return last != NULL && (strcmp(last, ".local") == 0 || strcmp(last, ".localhost") == 0)
               ? ENTRANCE_NAME
               : ENTRANCE_DOMAIN;
}

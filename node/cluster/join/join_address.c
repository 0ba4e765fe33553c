/* join_address - the addresses in a join token. */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "node/cluster/join/join.h"
#include "proto/base/check.h"

bool join_address_from(const struct config_address *from, struct join_address *out)
{
    struct in_addr v4;
    struct join_address a = {.port = from->port, .tls = !from->loopback};

    if (from->any || from->port == 0) {
        return false;
    }
    if (inet_pton(AF_INET, from->host, &v4) == 1) {
        a.ip[10] = 0xff;
        a.ip[11] = 0xff;
        memcpy(a.ip + 12, &v4, sizeof v4);
    } else if (inet_pton(AF_INET6, from->host, a.ip) != 1) {
        return false;
    }
    *out = a;
    return true;
}

void join_address_url(const struct join_address *a, char out[static JOIN_URL_SIZE])
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    char host[INET6_ADDRSTRLEN] = "";
    char text[CONFIG_ADDRESS_TEXT_SIZE];
    bool v4 = memcmp(a->ip, mapped, sizeof mapped) == 0;

    FLY_CHECK(inet_ntop(v4 ? AF_INET : AF_INET6, v4 ? a->ip + 12 : a->ip, host, sizeof host) !=
              NULL);
    config_address_format(host, a->port, text);
    (void)snprintf(out, JOIN_URL_SIZE, "%s://%s", a->tls ? "tls+tcp" : "tcp", text);
}

bool join_address_parse(const char *text, struct join_address *out)
{
    const char *scheme_end = strstr(text, "://");
    struct config_address address;

    return config_address_parse(scheme_end != NULL ? scheme_end + strlen("://") : text,
                                CONFIG_RPC_PORT, &address) &&
           join_address_from(&address, out);
}

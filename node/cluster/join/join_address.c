/* join_address - join tokens, and the addresses in them. */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include <sodium.h>

#include "node/cluster/join/join.h"
#include "proto/base/bytes.h"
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

enum fly_status join_token_issue(const struct identity *identity, struct admission_book *book,
                                 uint32_t roles, int64_t life_ms, uint32_t uses,
                                 const struct join_address *addresses, uint8_t address_count,
                                 int64_t now_ms, struct join_token *out, struct fly_error *error)
{
    struct join_token token = {.address_count = address_count};

    FLY_CHECK(address_count >= 1 && address_count <= JOIN_TOKEN_ADDRESSES_MAX);
    if (!identity->has_admission || (roles & ~identity->admission.record.roles) != 0 ||
        ((roles & NODE_ROLE_ADMIT) != 0 && !identity->has_ca)) {
        return fly_error_set(error, FLY_PERMISSION_DENIED,
                             identity->has_admission
                                 ? "only a node with ca.key and tls-ca.key can grant the role admit"
                                 : "this node does not admit other nodes");
    }
    enum fly_status status = admission_book_make(book, roles, life_ms, uses, now_ms, &token, error);
    if (status == FLY_OK) {
        (void)fly_copy_string(token.cluster, sizeof token.cluster, identity->record.id);
        join_token_ca_hash(identity->record.ca, token.ca_hash);
        memcpy(token.addresses, addresses, address_count * sizeof addresses[0]);
        *out = token;
    }
    sodium_memzero(&token, sizeof token);
    return status;
}

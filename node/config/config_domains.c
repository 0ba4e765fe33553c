#include "node/config/config_domains.h"

#include <arpa/inet.h>
#include <string.h>

enum { DNS_PORT = 53 };

/* "10.0.0.5", "10.0.0.0/24" or "fd00::/8". */
static bool is_network(char *text)
{
    struct in6_addr address;
    char *slash = strchr(text, '/');
    uint32_t bits = 0;

    if (slash != NULL) {
        *slash = '\0';
    }
    const bool six = strchr(text, ':') != NULL;
    return inet_pton(six ? AF_INET6 : AF_INET, text, &address) == 1 &&
           (slash == NULL ||
            config_parse_number(slash + 1, strlen(slash + 1), six ? 128 : 32, &bits));
}

static bool is_resolver(char *text)
{
    struct config_address address;

    return strstr(text, "://") == NULL && config_address_parse(text, DNS_PORT, &address) &&
           address.port != 0;
}

static bool all_parts(const char *setting, bool (*is_valid)(char *part))
{
    const char *list = setting[0] != '\0' ? setting : NULL;
    char part[CONFIG_ADDRESS_TEXT_SIZE];
    bool fits = false;

    while (config_next_part(&list, part, sizeof part, &fits)) {
        if (!fits || !is_valid(part)) {
            return false;
        }
    }
    return true;
}

static enum fly_status invalid(const char *key, const char *value, const char *expected,
                               struct fly_error *error)
{
    return fly_error_set(error, FLY_INVALID_ARGUMENT, "invalid %s '%.64s': must be %s", key, value,
                         expected);
}

enum fly_status config_check_domains(const struct node_config *c, struct fly_error *error)
{
    static const char scheme[] = "https://";
    const char *at = strchr(c->acme_email, '@');

    if (strcmp(c->acme_server, "off") != 0 &&
        (strncmp(c->acme_server, scheme, sizeof scheme - 1) != 0 ||
         c->acme_server[sizeof scheme - 1] == '\0')) {
        return invalid("acme-server", c->acme_server, "the https URL of an ACME directory, or off",
                       error);
    }
    if (c->acme_email[0] != '\0' && (at == NULL || at == c->acme_email || at[1] == '\0' ||
                                     strpbrk(c->acme_email, "/ ") != NULL)) {
        return invalid("acme-email", c->acme_email, "an email address", error);
    }
    if (!all_parts(c->acme_resolvers, is_resolver)) {
        return invalid("acme-resolvers", c->acme_resolvers, "a list of ADDR or ADDR:PORT", error);
    }
    if (!all_parts(c->trusted_proxies, is_network)) {
        return invalid("trusted-proxies", c->trusted_proxies,
                       "a list of IP addresses or networks, such as 10.0.0.0/24", error);
    }
    if (!all_parts(c->lan_networks, is_network)) {
        return invalid("lan-networks", c->lan_networks,
                       "a list of IP addresses or networks, such as 198.51.100.0/24", error);
    }
    if (strcmp(c->proxy_protocol, "on") == 0 && c->trusted_proxies[0] == '\0') {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "proxy-protocol requires trusted-proxies");
    }
    return FLY_OK;
}

#include "node/platform/domains/core/provider.h"

#include <string.h>

#include "proto/base/check.h"

enum { CODE_MAX = 32 };

static const struct {
    const char *code;
    const char *credentials;
} open_providers[] = {
    {"cloudflare", "CLOUDFLARE_DNS_API_TOKEN"},
    {"desec", "DESEC_TOKEN"},
    {"digitalocean", "DO_AUTH_TOKEN"},
    {"duckdns", "DUCKDNS_TOKEN"},
    {"dynu", "DYNU_API_KEY"},
    {"gandiv5", "GANDIV5_API_KEY"},
    {"godaddy", "GODADDY_API_KEY GODADDY_API_SECRET"},
    {"hetzner", "HETZNER_API_TOKEN"},
    {"hetzner", "HETZNER_API_KEY"}, /* of the former API */
    {"infomaniak", "INFOMANIAK_ACCESS_TOKEN"},
    {"ionos", "IONOS_API_KEY"},
    {"netcup", "NETCUP_CUSTOMER_NUMBER NETCUP_API_KEY NETCUP_API_PASSWORD"},
    {"netlify", "NETLIFY_TOKEN"},
    {"njalla", "NJALLA_TOKEN"},
    {"porkbun", "PORKBUN_API_KEY PORKBUN_SECRET_API_KEY"},
    {"vercel", "VERCEL_API_TOKEN"},
    {"vultr", "VULTR_API_KEY"},
};

static bool has_variable(char *const *env, size_t count, const char *name, size_t size)
{
    for (size_t i = 0; i < count; i++) {
        if (strncmp(env[i], name, size) == 0 && env[i][size] == '=') {
            return true;
        }
    }
    return false;
}

const char *provider_check_form(const char *code, char *const *env, size_t count)
{
    const size_t code_size = strspn(code, "abcdefghijklmnopqrstuvwxyz0123456789-");
    size_t bytes = 0;

    if (code_size == 0 || code_size > CODE_MAX || code[code_size] != '\0' || code[0] == '-') {
        return "the DNS provider must be a code from `lego dnshelp`, such as desec";
    }
    if (strcmp(code, "manual") == 0) {
        return "the DNS provider manual cannot renew certificates unattended";
    }
    if (count > PROVIDER_ENV_MAX) {
        return "a DNS provider is limited to 32 variables";
    }
    for (size_t i = 0; i < count; i++) {
        const size_t size = strspn(env[i], "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_");
        if (size == 0 || env[i][size] != '=' || env[i][size + 1] == '\0') {
            return "each variable of a DNS provider needs a name in upper case and a value";
        }
        if (has_variable(env, i, env[i], size)) {
            return "a variable of the DNS provider is given twice";
        }
        bytes += strlen(env[i]);
    }
    return bytes > PROVIDER_ENV_BYTES ? "the variables of a DNS provider are limited to 8 KB"
                                      : NULL;
}

const char *provider_credentials(const char *code)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(open_providers); i++) {
        if (strcmp(open_providers[i].code, code) == 0) {
            return open_providers[i].credentials;
        }
    }
    return NULL;
}

static bool has_exactly(const char *names, char *const *env, size_t count)
{
    size_t found = 0;

    for (; *names != '\0'; found++) {
        const size_t size = strcspn(names, " ");
        if (!has_variable(env, count, names, size)) {
            return false;
        }
        names += size + (names[size] == ' ');
    }
    return found == count;
}

bool provider_is_open(const char *code, char *const *env, size_t count)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(open_providers); i++) {
        if (strcmp(open_providers[i].code, code) == 0 &&
            has_exactly(open_providers[i].credentials, env, count)) {
            return true;
        }
    }
    return false;
}

#include "node/config/host_name.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <resolv.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/bytes.h"

enum { LABEL_MAX = 63, DNS_ANSWER_MAX = 2048, DNS_TIMEOUT_S = 2 };

/* A last label of digits means a mistyped IPv4 address, which getaddrinfo would complete. */
static bool is_name(const char *text)
{
    static const char digits[] = "0123456789";
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";

    for (const char *label = text;;) {
        const size_t size = strspn(label, letters);
        const char *next = label + size + (label[size] == '.');
        if (size == 0 || size > LABEL_MAX || label[0] == '-') {
            return false;
        }
        if (*next == '\0') {
            return strspn(label, digits) < size;
        }
        if (label[size] != '.') {
            return false;
        }
        label = next;
    }
}

bool host_name_split(const char *text, struct host_name *out)
{
    const char *scheme_end = strstr(text, "://");
    const char *name = scheme_end != NULL ? scheme_end + strlen("://") : text;
    const size_t scheme_size = (size_t)(name - text);
    const size_t name_size = strcspn(name, ":");
    const char *port = name + name_size;
    uint32_t number = 0;

    *out = (struct host_name){.name = ""};
    if (scheme_size >= sizeof out->scheme || name_size >= sizeof out->name ||
        !fly_copy_string(out->port, sizeof out->port, port) ||
        (*port != '\0' && !config_parse_number(port + 1, strlen(port + 1), UINT16_MAX, &number))) {
        return false;
    }
    memcpy(out->scheme, text, scheme_size);
    memcpy(out->name, name, name_size);
    return is_name(out->name) && strcmp(text, "off") != 0;
}

void host_name_replace(const struct host_name *parts, const char *host,
                       char out[static CONFIG_TEXT_SIZE])
{
    const bool brackets = strchr(host, ':') != NULL && parts->port[0] != '\0';

    (void)snprintf(out, CONFIG_TEXT_SIZE, "%s%s%.64s%s%s", parts->scheme, brackets ? "[" : "", host,
                   brackets ? "]" : "", parts->port);
}

static void add(struct host_addresses *out, int family, const void *bytes)
{
    struct config_address address = {.port = 0};
    char text[INET6_ADDRSTRLEN];

    if (out->count == HOST_NAME_ADDRESSES_MAX ||
        inet_ntop(family, bytes, text, sizeof text) == NULL || !config_host_parse(text, &address) ||
        address.any) {
        return;
    }
    for (size_t i = 0; i < out->count; i++) {
        if (strcmp(out->items[i].host, address.host) == 0) {
            return;
        }
    }
    out->items[out->count++] = address;
}

enum fly_status host_name_resolve(const char *name, struct host_addresses *out,
                                  struct fly_error *error)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    const int code = getaddrinfo(name, NULL, &hints, &found);

    out->count = 0;
    if (code != 0) {
        return fly_error_set(error, FLY_UNAVAILABLE, "cannot resolve %.100s: %s", name,
                             gai_strerror(code));
    }
    for (const struct addrinfo *at = found; at != NULL; at = at->ai_next) {
        if (at->ai_family == AF_INET) {
            add(out, AF_INET, &((const struct sockaddr_in *)(void *)at->ai_addr)->sin_addr);
        }
    }
    for (const struct addrinfo *at = found; at != NULL; at = at->ai_next) {
        if (at->ai_family == AF_INET6) {
            add(out, AF_INET6, &((const struct sockaddr_in6 *)(void *)at->ai_addr)->sin6_addr);
        }
    }
    freeaddrinfo(found);
    return out->count > 0
               ? FLY_OK
               : fly_error_set(error, FLY_UNAVAILABLE, "%.100s has no usable address", name);
}

static size_t u16_at(const unsigned char *at)
{
    return (size_t)at[0] << 8 | at[1];
}

/* RFC 1035, section 4.1. The resolver has checked that the answer belongs to the question. */
static void take_answers(const unsigned char *message, size_t size, struct host_addresses *out)
{
    const unsigned char *end = message + size;
    const unsigned char *at = message + NS_HFIXEDSZ;
    const size_t questions = u16_at(message + 4);
    const size_t records = questions + u16_at(message + 6);

    for (size_t i = 0; i < records; i++) {
        const int name_size = dn_skipname(at, end);
        const int fixed = i < questions ? NS_QFIXEDSZ : NS_RRFIXEDSZ;
        if (name_size < 0 || end - at < name_size + fixed) {
            return;
        }
        const size_t type = u16_at(at + name_size);
        at += name_size + fixed;
        const size_t data_size = i < questions ? 0 : u16_at(at - 2);
        if ((size_t)(end - at) < data_size) {
            return;
        }
        if (type == ns_t_a && data_size == NS_INADDRSZ) {
            add(out, AF_INET, at);
        }
        at += data_size;
    }
}

void host_name_ask_dns(const char *name, struct host_addresses *out)
{
    struct __res_state resolver = {.options = 0};
    unsigned char answer[DNS_ANSWER_MAX];

    out->count = 0;
    if (res_ninit(&resolver) != 0) {
        return;
    }
    resolver.retrans = DNS_TIMEOUT_S;
    const int size = res_nsearch(&resolver, name, ns_c_in, ns_t_a, answer, sizeof answer);
    res_nclose(&resolver);
    if (size >= NS_HFIXEDSZ && (size_t)size <= sizeof answer) {
        take_answers(answer, (size_t)size, out);
    }
}

void host_addresses_drop_loopback(struct host_addresses *addresses)
{
    size_t kept = 0;

    for (size_t i = 0; i < addresses->count; i++) {
        if (!addresses->items[i].loopback) {
            addresses->items[kept++] = addresses->items[i];
        }
    }
    addresses->count = kept;
}

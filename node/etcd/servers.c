#include "node/etcd/servers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool read_port(const char *text, char out[static 8])
{
    const size_t digits = strspn(text, "0123456789");
    const unsigned long port = digits <= 5 ? strtoul(text, NULL, 10) : 0;

    (void)snprintf(out, 8, "%lu", port);
    return text[digits] == '\0' && port > 0 && port <= UINT16_MAX;
}

/* "http://host:port", "https://[fd00::5]", "10.0.0.5". */
static bool read_server(const char *text, size_t size, struct etcd_server *out)
{
    char url[H2_HOST_SIZE];
    char *host = url;

    *out = (struct etcd_server){.address.port = "2379"};
    if (size >= sizeof url) {
        return false;
    }
    (void)snprintf(url, sizeof url, "%.*s", (int)size, text);
    if (strncmp(url, "https://", 8) == 0) {
        out->tls = true;
        host += 8;
    } else if (strncmp(url, "http://", 7) == 0) {
        host += 7;
    }
    if (size > 0 && url[size - 1] == '/') {
        url[size - 1] = '\0';
    }
    const bool brackets = host[0] == '[';
    host += brackets;
    char *end = host + strcspn(host, brackets ? "]/@?# " : ":/@?# ");
    char *rest = end + (brackets && *end == ']');
    if (end == host || (brackets && rest == end) || (*rest != '\0' && *rest != ':') ||
        (*rest == ':' && !read_port(rest + 1, out->address.port))) {
        return false;
    }
    *end = '\0';
    (void)snprintf(out->address.host, sizeof out->address.host, "%s", host);
    return true;
}

enum fly_status etcd_servers_parse(const char *text, struct etcd_server *out, unsigned *count,
                                   struct fly_error *error)
{
    *count = 0;
    while (*text != '\0') {
        text += strspn(text, " ");
        const size_t size = strcspn(text, ",");
        if (*count == ETCD_SERVERS_MAX) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT, "etcd: more than %d servers",
                                 ETCD_SERVERS_MAX);
        }
        if (!read_server(text, size, &out[*count])) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "etcd '%.*s' is not a URL such as http://10.0.0.5:2379",
                                 (int)(size < 64 ? size : 64), text);
        }
        (*count)++;
        text += size + (text[size] == ',' ? 1 : 0);
    }
    return *count > 0 ? FLY_OK : fly_error_set(error, FLY_INVALID_ARGUMENT, "etcd list is empty");
}

/* ports - expands [[IP:]PUBLISHED:]TARGET[/PROTOCOL], where both ports may be ranges. */
#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/source/compose/parts.h"

enum { PORT_MAX = 65535, PORTS_MAX = 16384, SPEC_SIZE = 128 };

struct range {
    long first;
    long last;
};

static bool parse_range(const char *text, struct range *out)
{
    char *end = NULL;

    if (text[0] < '0' || text[0] > '9') {
        return false;
    }
    out->first = out->last = strtol(text, &end, 10);
    if (end[0] == '-' && end[1] >= '0' && end[1] <= '9') {
        out->last = strtol(end + 1, &end, 10);
    }
    return *end == '\0' && out->first <= out->last && out->last <= PORT_MAX;
}

/* Cuts off and returns the text after the last `separator`, or all of the text. */
static char *cut_last(char **text, char separator)
{
    char *all = *text;
    char *at = all != NULL ? strrchr(all, separator) : NULL;

    if (at == NULL) {
        *text = NULL;
        return all;
    }
    *at = '\0';
    return at + 1;
}

static bool parse_address(char **text)
{
    unsigned char address[16];
    const size_t size = *text != NULL ? strlen(*text) : 0;

    if (size == 0) {
        *text = NULL;
        return true;
    }
    if ((*text)[0] == '[' && (*text)[size - 1] == ']') {
        (*text)[size - 1] = '\0';
        ++*text;
    }
    return inet_pton(AF_INET, *text, address) == 1 || inet_pton(AF_INET6, *text, address) == 1;
}

static const char *parse_protocol(char *spec)
{
    char *slash = strchr(spec, '/');

    if (slash == NULL) {
        return "tcp";
    }
    *slash++ = '\0';
    return strcasecmp(slash, "tcp") == 0    ? "tcp"
           : strcasecmp(slash, "udp") == 0  ? "udp"
           : strcasecmp(slash, "sctp") == 0 ? "sctp"
                                            : NULL;
}

static bool expand(json_t *ports, const char *text)
{
    char spec[SPEC_SIZE];
    char *address = spec;
    struct range target;
    struct range host = {0, 0};

    if (text == NULL || !fly_copy_string(spec, sizeof spec, text)) {
        return false;
    }
    const char *protocol = parse_protocol(spec);
    const char *targets = cut_last(&address, ':');
    const char *hosts = cut_last(&address, ':');
    const bool publishes = hosts != NULL && hosts[0] != '\0';
    if (protocol == NULL || !parse_range(targets, &target) || target.first == 0 ||
        (publishes && !parse_range(hosts, &host)) || !parse_address(&address)) {
        return false;
    }
    const long count = target.last - target.first + 1;
    const bool any_of = count == 1 && host.last > host.first;
    if ((publishes && !any_of && host.last - host.first + 1 != count) ||
        json_array_size(ports) + (size_t)count > PORTS_MAX) {
        return false;
    }
    for (long i = 0; i < count; i++) {
        json_t *published = !publishes ? NULL
                            : any_of   ? json_sprintf("%ld-%ld", host.first, host.last)
                                       : json_sprintf("%ld", host.first + i);
        (void)json_array_append_new(ports, json_pack("{s:s,s:s*,s:I,s:o*,s:s}", "mode", "ingress",
                                                     "host_ip", address, "target",
                                                     (json_int_t)target.first + i, "published",
                                                     published, "protocol", protocol));
    }
    return true;
}

json_t *compose_to_ports(json_t *value)
{
    json_t *ports = json_array();
    bool ok = json_is_array(value);

    for (size_t i = 0; ok && i < json_array_size(value); i++) {
        json_t *item = json_array_get(value, i);
        if (json_is_object(item)) {
            compose_default(item, "mode", json_string("ingress"));
            compose_default(item, "protocol", json_string("tcp"));
            ok = json_object_get(item, "target") != NULL && json_array_append(ports, item) == 0;
        } else {
            json_t *text = compose_to_text(item);
            ok = expand(ports, json_string_value(text));
            json_decref(text);
        }
    }
    if (!ok) {
        json_decref(ports);
    }
    return ok ? ports : NULL;
}

#include "node/platform/domains/core/name.h"

#include <string.h>

enum { LABEL_MAX = 63 };

static const char *check_labels(const char *name)
{
    const char *label = name;

    for (;;) {
        const size_t size = strcspn(label, ".");
        if (size == 0 || size > LABEL_MAX) {
            return "each label must have 1 to 63 characters";
        }
        if (label[0] == '-' || label[size - 1] == '-') {
            return "a label must not begin or end with a hyphen";
        }
        if (label[size] == '\0') {
            break;
        }
        label += size + 1;
    }
    if (strspn(label, "0123456789") == strlen(label)) {
        return "an IP address is not a domain";
    }
    if (strcmp(label, "localhost") == 0 || strcmp(label, "local") == 0) {
        return "the cluster assigns the names in .local and .localhost";
    }
    return label == name ? "a domain needs at least two labels, as in example.org" : NULL;
}

const char *domain_name_parse(const char *text, char out[static DOMAIN_NAME_SIZE])
{
    size_t size = strlen(text);

    out[0] = '\0';
    size -= size > 0 && text[size - 1] == '.';
    if (size >= DOMAIN_NAME_SIZE) {
        return "a domain is limited to 253 characters";
    }
    for (size_t i = 0; i < size; i++) {
        out[i] = (char)(text[i] >= 'A' && text[i] <= 'Z' ? text[i] - 'A' + 'a' : text[i]);
    }
    out[size] = '\0';
    const char *base = domain_base(out);
    const char other = base[strspn(base, "abcdefghijklmnopqrstuvwxyz0123456789-.")];
    if (other == '*') {
        return "a wildcard must be the whole first label, as in *.example.org";
    }
    if (other == ':') {
        return "give the host name without a scheme or port";
    }
    if (other == '/') {
        return "give only the host name here, without a path";
    }
    if ((unsigned char)other >= 0x80) {
        return "write an international name in its xn-- form";
    }
    return other != '\0' ? "a domain consists of letters, digits, hyphens and dots"
                         : check_labels(base);
}

bool domain_name_is_canonical(const char *text)
{
    char name[DOMAIN_NAME_SIZE];

    return domain_name_parse(text, name) == NULL && strcmp(name, text) == 0;
}

bool domain_is_wildcard(const char *name)
{
    return name[0] == '*' && name[1] == '.';
}

const char *domain_base(const char *name)
{
    return domain_is_wildcard(name) ? name + 2 : name;
}

bool domain_is_within(const char *name, const char *zone)
{
    const size_t size = strlen(name);
    const size_t zone_size = strlen(zone);

    return size >= zone_size && strcmp(name + size - zone_size, zone) == 0 &&
           (size == zone_size || name[size - zone_size - 1] == '.');
}

bool domain_is_related(const char *a, const char *b)
{
    return domain_is_within(a, domain_base(b)) || domain_is_within(b, domain_base(a));
}

bool domain_intrudes(const char *name, const char *app, const char *zone)
{
    const size_t size = strlen(name);
    const size_t app_size = strlen(app);
    const size_t own_size = app_size + 1 + strlen(zone);

    if (!domain_is_within(name, zone)) {
        return false;
    }
    return size < own_size || strncmp(name + size - own_size, app, app_size) != 0 ||
           (size > own_size && name[size - own_size - 1] != '.');
}

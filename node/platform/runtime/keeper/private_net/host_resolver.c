#include "node/platform/runtime/keeper/private_net/host_resolver.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/private_net/link_names.h"
#include "proto/base/check.h"

#define BLANKS " \t\r\n"

/* Debian gives the host's own name this address, which in a VM would mean the VM. */
#define OWN_NAME_ADDRESS "127.0.1.1"

static void add_server(struct host_resolver *out, char *text)
{
    char *zone = strchr(text, '%');
    union ip_address at = {.v6 = {.sin6_family = AF_INET6, .sin6_port = htons(DNS_PORT)}};

    if (zone != NULL) {
        *zone++ = '\0';
        const unsigned index = if_nametoindex(zone);
        at.v6.sin6_scope_id = index != 0 ? index : (uint32_t)strtoul(zone, NULL, 10);
    }
    if (inet_pton(AF_INET, text, &at.v4.sin_addr) == 1) {
        at.v4.sin_family = AF_INET;
    } else if (inet_pton(AF_INET6, text, &at.v6.sin6_addr) != 1) {
        return;
    }
    if (out->server_count < HOST_SERVERS_MAX) {
        out->servers[out->server_count++] = at;
    }
}

static void add_word(char list[static HOST_LINE_SIZE], const char *word)
{
    const size_t size = strlen(list);

    if (size + 1 + strlen(word) < HOST_LINE_SIZE) {
        (void)snprintf(list + size, HOST_LINE_SIZE - size, " %s", word);
    }
}

static void take_setting(struct host_resolver *out, char *line)
{
    char *rest = NULL;

    line[strcspn(line, "#;")] = '\0';
    const char *key = strtok_r(line, BLANKS, &rest);
    char *word = key != NULL ? strtok_r(NULL, BLANKS, &rest) : NULL;
    if (word == NULL) {
        return;
    }
    const bool search = strcmp(key, "search") == 0 || strcmp(key, "domain") == 0;
    if (strcmp(key, "nameserver") == 0) {
        add_server(out, word);
    } else if (search || strcmp(key, "options") == 0) {
        if (search) {
            out->search[0] = '\0'; /* the last line counts */
        }
        for (; word != NULL; word = strtok_r(NULL, BLANKS, &rest)) {
            /* A VM has one name server, which needs time to try all of the host's. */
            if (strcmp(word, ".") != 0 && strncmp(word, "timeout:", 8) != 0 &&
                strncmp(word, "attempts:", 9) != 0) {
                add_word(search ? out->search : out->options, word);
            }
        }
    }
}

void host_resolver_read(FILE *resolv_conf, struct host_resolver *out)
{
    char *line = NULL;
    size_t room = 0;

    out->server_count = 0;
    out->search[0] = out->options[0] = '\0';
    while (resolv_conf != NULL && getline(&line, &room, resolv_conf) > 0) {
        take_setting(out, line);
    }
    free(line);
    if (out->server_count == 0) {
        out->servers[out->server_count++] = source_loopback(AF_INET, DNS_PORT);
    }
}

char *host_resolver_for_vm(void)
{
    FILE *file = fopen(HOST_RESOLV_CONF, "re");
    struct host_resolver host;
    char name[DNS_NAME_SIZE] = "";
    char *text = NULL;

    host_resolver_read(file, &host);
    if (file != NULL) {
        (void)fclose(file);
    }
    const char *dot = gethostname(name, sizeof name - 1) == 0 ? strchr(name, '.') : NULL;
    if (host.search[0] == '\0' && dot != NULL && dot[1] != '\0') {
        add_word(host.search, dot + 1); /* the C library's default */
    }
    const bool search = host.search[0] != '\0';
    const bool options = host.options[0] != '\0';
    FLY_CHECK(asprintf(&text, "nameserver " LINK_NAME_SERVER_TEXT "%s%s%s%s\n",
                       search ? "\nsearch " HOST_OWN_DOMAIN : "", host.search,
                       options ? "\noptions" : "", host.options) > 0);
    return text;
}

bool host_resolver_given(const struct vm_container *c, struct host_resolver *out)
{
    char text[INET6_ADDRSTRLEN];

    out->server_count = 0;
    out->search[0] = out->options[0] = '\0';
    for (size_t i = 0; i < json_array_size(c->dns); i++) {
        (void)snprintf(text, sizeof text, "%s", json_string_value(json_array_get(c->dns, i)));
        /* Compose files name Docker's own server, whose address is that of the VM's. */
        if (strcmp(text, LINK_NAME_SERVER_TEXT) != 0 &&
            strcasecmp(text, "::ffff:" LINK_NAME_SERVER_TEXT) != 0) {
            add_server(out, text);
        }
    }
    return out->server_count > 0;
}

static bool has_key(const char *line, const char *key)
{
    return strcspn(line, BLANKS) == strlen(key) && strncmp(line, key, strlen(key)) == 0;
}

/* Writes no line if there is no word but ".". */
static void put_words(FILE *file, const char *start, const char *between, const json_t *words)
{
    bool begun = false;

    for (size_t i = 0; i < json_array_size(words); i++) {
        const char *word = json_string_value(json_array_get(words, i));
        if (strcmp(word, ".") != 0) {
            (void)fprintf(file, "%s %s", begun ? between : start, word);
            begun = true;
        }
    }
    (void)fputs(begun ? "\n" : "", file);
}

char *host_resolver_override(char *text, const struct vm_container *c)
{
    const json_t *servers = vm_container_borrows_network(c) ? c->dns : NULL;
    char *result = NULL;
    char *rest = NULL;
    size_t size = 0;
    FILE *file = open_memstream(&result, &size);

    FLY_CHECK(file != NULL);
    for (const char *line = strtok_r(text, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        const bool search = has_key(line, "search") || has_key(line, "domain");
        const json_t *instead = search                        ? c->dns_search
                                : has_key(line, "options")    ? c->dns_options
                                : has_key(line, "nameserver") ? servers
                                                              : NULL;
        if (json_array_size(instead) == 0) {
            (void)fprintf(file, "%s\n", line);
        }
    }
    put_words(file, "nameserver", "\nnameserver", servers);
    put_words(file, c->host_network ? "search" : "search " HOST_OWN_DOMAIN, "", c->dns_search);
    put_words(file, "options", "", c->dns_options);
    FLY_CHECK(fclose(file) == 0);
    free(text);
    return result;
}

/* Whether the line has the name. */
static bool take_address(const char *address, char *names, const char *name, uint16_t type,
                         struct host_records *out)
{
    uint8_t record[sizeof(struct in6_addr)];
    const char *word = strtok_r(NULL, BLANKS, &names);

    while (word != NULL && strcasecmp(word, name) != 0) {
        word = strtok_r(NULL, BLANKS, &names);
    }
    const bool v4 = word != NULL && inet_pton(AF_INET, address, record) == 1;
    if (word == NULL || (!v4 && inet_pton(AF_INET6, address, record) != 1)) {
        return false;
    }
    if (v4 == (type == DNS_A) && out->size + out->record_size <= sizeof out->data) {
        memcpy(out->data + out->size, record, out->record_size);
        out->size += out->record_size;
    }
    return true;
}

static bool take_name(const char *address, char *names, uint32_t wanted, struct host_records *out)
{
    const char *name = strtok_r(NULL, BLANKS, &names);
    struct in_addr at;

    if (name == NULL || inet_pton(AF_INET, address, &at) != 1 || ntohl(at.s_addr) != wanted) {
        return false;
    }
    out->size = out->record_size = dns_name_encode(name, out->data);
    return out->size > 0;
}

bool host_resolver_lookup(FILE *hosts, const char *name, uint16_t type, struct host_records *out)
{
    uint32_t wanted = 0;
    const bool reverse = type == DNS_PTR && dns_reverse_parse(name, &wanted);
    char *line = NULL;
    size_t room = 0;
    bool found = false;

    out->size = 0;
    out->record_size = type == DNS_A ? sizeof(struct in_addr) : sizeof(struct in6_addr);
    if (hosts == NULL || (!reverse && type != DNS_A && type != DNS_AAAA)) {
        return false;
    }
    while (!(reverse && found) && getline(&line, &room, hosts) > 0) {
        char *names = NULL;
        line[strcspn(line, "#")] = '\0';
        const char *address = strtok_r(line, BLANKS, &names);
        if (address != NULL && strcmp(address, OWN_NAME_ADDRESS) != 0) {
            found |= reverse ? take_name(address, names, wanted, out)
                             : take_address(address, names, name, type, out);
        }
    }
    free(line);
    return found;
}

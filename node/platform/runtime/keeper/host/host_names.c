#include "node/platform/runtime/keeper/host/host_names.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"

/* A VM cannot reach the host's loopback address, so this is the first other one. "": none. */
static void find_gateway(char out[static INET_ADDRSTRLEN])
{
    struct ifaddrs *all = NULL;

    out[0] = '\0';
    if (getifaddrs(&all) != 0) {
        return;
    }
    for (const struct ifaddrs *at = all; at != NULL && out[0] == '\0'; at = at->ifa_next) {
        if (at->ifa_addr != NULL && at->ifa_addr->sa_family == AF_INET &&
            (at->ifa_flags & (IFF_UP | IFF_LOOPBACK)) == IFF_UP) {
            struct sockaddr_in address;
            memcpy(&address, at->ifa_addr, sizeof address);
            (void)inet_ntop(AF_INET, &address.sin_addr, out, INET_ADDRSTRLEN);
        }
    }
    freeifaddrs(all);
}

char *host_names_extend(const struct vm *vm, char *hosts)
{
    const struct vm_container *c = &vm->container;
    char gateway[INET_ADDRSTRLEN] = "127.0.0.1";
    char *text = NULL;
    size_t size = 0;
    FILE *file = open_memstream(&text, &size);

    FLY_CHECK(file != NULL);
    (void)fputs(hosts, file);
    free(hosts);
    if (c->given && strcmp(c->hostname, vm->name) != 0) {
        (void)fprintf(file, "%s %s\n", vm_own_address(vm), c->hostname);
    }
    if (json_array_size(c->extra_hosts) > 0 && !c->host_network) {
        find_gateway(gateway);
    }
    for (size_t i = 0; i < json_array_size(c->extra_hosts); i++) {
        const char *entry = json_string_value(json_array_get(c->extra_hosts, i));
        const size_t name = strcspn(entry, "=");
        const char *address = entry + name + 1;
        address = strcmp(address, "host-gateway") == 0 ? gateway : address;
        if (address[0] != '\0') {
            (void)fprintf(file, "%s %.*s\n", address, (int)name, entry);
        }
    }
    FLY_CHECK(fclose(file) == 0);
    return text;
}

char *host_names_resolver(void)
{
    FILE *file = fopen("/etc/resolv.conf", "re");
    char *text = NULL;
    size_t size = 0;

    if (file == NULL || getdelim(&text, &size, '\0', file) <= 0) {
        free(text);
        text = strdup("");
    }
    if (file != NULL) {
        (void)fclose(file);
    }
    FLY_CHECK(text != NULL);
    return text;
}

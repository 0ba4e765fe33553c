#include "node/platform/runtime/keeper/net/lan_clients.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool lan_has_client(int fd, const char *networks)
{
    union ip_address peer = {.v6.sin6_family = AF_UNSPEC};
    union ip_address own = {.v6.sin6_family = AF_UNSPEC};
    socklen_t peer_size = sizeof peer;
    socklen_t own_size = sizeof own;

    return getpeername(fd, &peer.any, &peer_size) == 0 &&
           (lan_networks_contain(LAN_RANGES, &peer) || lan_networks_contain(networks, &peer) ||
            (getsockname(fd, &own.any, &own_size) == 0 && source_same_host(&peer, &own)));
}

bool lan_limit_admits(const char *path, const char *app, int fd)
{
    FILE *file = fopen(path, "re");
    char *line = NULL;
    size_t capacity = 0;

    if (file == NULL) {
        return errno == ENOENT || lan_has_client(fd, "");
    }
    const bool has_networks = getline(&line, &capacity, file) > 0;
    bool admits = lan_has_client(fd, has_networks ? line : "");
    while (!admits && app[0] != '\0' && getline(&line, &capacity, file) > 0) {
        line[strcspn(line, "\n")] = '\0';
        admits = strcmp(line, app) == 0;
    }
    free(line);
    (void)fclose(file);
    return admits;
}

#include "node/platform/net/proxy/haproxy_previous.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/net/proxy/haproxy_parts.h"
#include "proto/base/check.h"

static void read_map(int dir, struct haproxy_previous *out)
{
    char line[256];
    const int fd = openat(dir, HAPROXY_REPLICAS_MAP, O_RDONLY | O_CLOEXEC);

    if (fd < 0) {
        return;
    }
    FILE *map = fdopen(fd, "r");
    FLY_CHECK(map != NULL);
    while (fgets(line, sizeof line, map) != NULL) {
        out->has_all_routes = strcmp(line, HAPROXY_ALL_ROUTES) == 0; /* the last line decides */
        known_edges_read_line(&out->edges, line);
    }
    (void)fclose(map);
}

struct haproxy_previous haproxy_find_previous(const struct haproxy_config *config)
{
    struct haproxy_previous previous = {.hosts_port = 0};
    const int dir = config->names.hosts ? haproxy_open_directory(config->dir) : -1;

    if (dir < 0) {
        return previous;
    }
    read_map(dir, &previous);
    if (haproxy_find(dir) != 0) {
        previous.hosts_port = haproxy_bound_hosts_port(config, dir);
    } else {
        previous.has_all_routes = false;
    }
    (void)close(dir);
    return previous;
}

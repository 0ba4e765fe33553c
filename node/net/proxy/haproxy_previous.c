#include "node/net/proxy/haproxy_previous.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "node/net/proxy/haproxy_parts.h"

/* The line is the map's last. */
static bool has_all_routes(int dir)
{
    char end[sizeof HAPROXY_ALL_ROUTES - 1];
    const int fd = openat(dir, HAPROXY_REPLICAS_MAP, O_RDONLY | O_CLOEXEC);

    if (fd < 0) {
        return false;
    }
    const bool found = lseek(fd, -(off_t)sizeof end, SEEK_END) >= 0 &&
                       read(fd, end, sizeof end) == (ssize_t)sizeof end &&
                       memcmp(end, HAPROXY_ALL_ROUTES, sizeof end) == 0;
    (void)close(fd);
    return found;
}

struct haproxy_previous haproxy_find_previous(const struct haproxy_config *config)
{
    struct haproxy_previous previous = {.hosts_port = 0};
    const int dir = config->names.hosts ? haproxy_open_directory(config->dir) : -1;

    if (dir < 0) {
        return previous;
    }
    if (haproxy_find(dir) != 0) {
        previous.hosts_port = haproxy_bound_hosts_port(config, dir);
        previous.has_all_routes = has_all_routes(dir);
    }
    (void)close(dir);
    return previous;
}

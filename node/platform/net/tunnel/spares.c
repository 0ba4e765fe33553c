#include "node/platform/net/tunnel/spares.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/descriptors.h"
#include "proto/base/sockets.h"

void spares_keep(struct spares *s, uint64_t vm, int fd, int64_t now_ms)
{
    const int copy =
        s->count < SPARES_MAX && descriptors_spare(fd) ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;

    if (copy >= 0) {
        s->oldest_first[s->count].vm = vm;
        s->oldest_first[s->count].until_ms = now_ms + SPARE_MS;
        s->oldest_first[s->count++].fd = copy;
    }
}

static int remove_at(struct spares *s, size_t at)
{
    const int fd = s->oldest_first[at].fd;

    s->count--;
    memmove(s->oldest_first + at, s->oldest_first + at + 1,
            (s->count - at) * sizeof s->oldest_first[0]);
    return fd;
}

int spares_take(struct spares *s, uint64_t vm)
{
    for (size_t i = s->count; i-- > 0;) {
        if (s->oldest_first[i].vm == vm) {
            const int fd = remove_at(s, i);
            if (socket_peer_listens(fd)) {
                return fd;
            }
            (void)close(fd); /* the VM may have a new keeper */
        }
    }
    return -1;
}

void spares_expire(struct spares *s, int64_t now_ms)
{
    while (s->count > 0 && s->oldest_first[0].until_ms <= now_ms) {
        (void)close(remove_at(s, 0));
    }
}

int64_t spares_deadline(const struct spares *s)
{
    return s->count > 0 ? s->oldest_first[0].until_ms : INT64_MAX;
}

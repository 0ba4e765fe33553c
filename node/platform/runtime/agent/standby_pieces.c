/* standby_pieces - reads and writes the files that travel between a primary and its standby. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/agent/standby_parts.h"
#include "node/platform/runtime/standby/ballast.h"
#include "proto/base/check.h"

enum { SMALL_FILE_BYTES = 32 << 20 }; /* may use the host's reserve */

/* The outgoing round of a primary whose disk is full. */
struct memory_round {
    struct fly_list link;
    uint64_t group;
    uint64_t round;
    int fd;
};

void pieces_keep(struct standbys *s, uint64_t group, uint64_t round, int fd)
{
    struct memory_round *kept = malloc(sizeof *kept);

    FLY_CHECK(kept != NULL);
    pieces_forget(s, group);
    *kept = (struct memory_round){.group = group, .round = round, .fd = fd};
    fly_list_append(&s->memory_rounds, &kept->link);
}

void pieces_forget(struct standbys *s, uint64_t group)
{
    for (struct fly_list *at = s->memory_rounds.next, *next = NULL; at != &s->memory_rounds;
         at = next) {
        struct memory_round *kept = FLY_CONTAINER(at, struct memory_round, link);
        next = at->next;
        if (group == 0 || kept->group == group) {
            fly_list_drop(at);
            (void)close(kept->fd);
            free(kept);
        }
    }
}

static int open_outgoing(const struct standbys *s, int dir, const Fly__V1__StandbyOrder *order)
{
    char name[LAYOUT_NAME_SIZE];

    for (struct fly_list *at = s->memory_rounds.next; at != &s->memory_rounds; at = at->next) {
        const struct memory_round *kept = FLY_CONTAINER(at, struct memory_round, link);
        if (kept->group == order->copy->id && kept->round == order->round->id) {
            return fcntl(kept->fd, F_DUPFD_CLOEXEC, 0);
        }
    }
    return openat(dir, layout_name(LAYOUT_OUT, order->round->id, name), O_RDONLY | O_CLOEXEC);
}

bool pieces_read(struct standbys *s, int dir, const Fly__V1__StandbyOrder *order,
                 Fly__V1__StandbyAnswer *answer)
{
    struct stat info;
    const int fd = open_outgoing(s, dir, order);

    if (fd < 0) {
        return false;
    }
    const ssize_t size = fstat(fd, &info) == 0 ? pread(fd, answer->data.data, STANDBY_PIECE_BYTES,
                                                       (off_t)order->offset)
                                               : -1;
    (void)close(fd);
    answer->data.len = size > 0 ? (size_t)size : 0;
    answer->size = size >= 0 ? (uint64_t)info.st_size : 0;
    return size >= 0;
}

static bool write_data(int fd, const Fly__V1__StandbyOrder *order)
{
    errno = ENOSPC; /* the cause of a short write */
    return pwrite(fd, order->data.data, order->data.len, (off_t)order->offset) ==
           (ssize_t)order->data.len;
}

/* A primary receives only hashes, without which its volumes cannot leave a full disk. */
static bool frees_ballast(const struct agent *a, int dir)
{
    return errno == ENOSPC && layout_is_tracked(dir) && ballast_drop(a->dir);
}

bool pieces_write(const struct agent *a, int dir, const Fly__V1__StandbyOrder *order)
{
    char name[LAYOUT_NAME_SIZE];
    int fd = openat(dir, layout_name(LAYOUT_IN, order->round->id, name), O_WRONLY | O_CLOEXEC);

    if (fd < 0 && errno == ENOENT) { /* the file replaces those of abandoned transfers */
        layout_remove(dir, LAYOUT_IN);
        fd = openat(dir, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    }
    if (fd < 0) {
        return false;
    }
    const bool fits =
        order->offset < SMALL_FILE_BYTES || layout_spare_bytes(dir) >= order->data.len;
    bool written = fits && write_data(fd, order);
    int error = fits ? errno : ENOSPC;
    while (fits && !written && frees_ballast(a, dir)) {
        written = write_data(fd, order);
        error = errno;
    }
    (void)close(fd);
    if (!written) { /* a part of a round must not keep the disk full */
        layout_remove(dir, LAYOUT_IN);
    }
    errno = error;
    return written;
}

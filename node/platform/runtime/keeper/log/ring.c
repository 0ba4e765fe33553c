#include "node/platform/runtime/keeper/log/ring.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"

static uint64_t size_of(const struct ring *ring, int i)
{
    off_t size = lseek(ring->files[i], 0, SEEK_END);

    return size > RING_HEAD_SIZE ? (uint64_t)size - RING_HEAD_SIZE : 0;
}

/* Empties a file, whose first byte will be the ring's next. */
static bool begin_file(struct ring *ring, int i)
{
    char head[RING_HEAD_SIZE + 1];

    (void)snprintf(head, sizeof head, "flylog %020llu\n", (unsigned long long)ring->end);
    if (ftruncate(ring->files[i], 0) != 0 ||
        pwrite(ring->files[i], head, RING_HEAD_SIZE, 0) != RING_HEAD_SIZE) {
        ring->why = errno;
        return false;
    }
    ring->begin[i] = ring->end;
    ring->active = i;
    ring->begun = true;
    return true;
}

/* False: no file of ours, or one that had no room for its head. */
static bool read_head(struct ring *ring, int i)
{
    char head[RING_HEAD_SIZE + 1] = "";
    char *end = NULL;

    if (pread(ring->files[i], head, RING_HEAD_SIZE, 0) != RING_HEAD_SIZE ||
        strncmp(head, "flylog ", 7) != 0) {
        return false;
    }
    ring->begin[i] = strtoull(head + 7, &end, 10);
    return *end == '\n';
}

/* A line that a dead keeper left unfinished goes. */
static void trim(struct ring *ring)
{
    int fd = ring->files[ring->active];
    uint64_t size = size_of(ring, ring->active);
    char last = '\n';

    while (size > 0 && pread(fd, &last, 1, (off_t)(RING_HEAD_SIZE + size - 1)) == 1 &&
           last != '\n') {
        size--;
    }
    if (ftruncate(fd, (off_t)(RING_HEAD_SIZE + size)) == 0) {
        ring->end = ring->begin[ring->active] + size;
    }
}

static bool open_at(struct ring *ring, int dir)
{
    bool known[2];

    *ring = (struct ring){.files = {openat(dir, "log.0", O_RDWR | O_CREAT | O_CLOEXEC, 0600),
                                    openat(dir, "log.1", O_RDWR | O_CREAT | O_CLOEXEC, 0600)},
                          .lines = malloc(RING_HELD_MAX)};
    if (ring->files[0] < 0 || ring->files[1] < 0 || ring->lines == NULL) {
        return false;
    }
    known[0] = read_head(ring, 0);
    known[1] = read_head(ring, 1);
    if (!known[0] && !known[1]) {
        (void)begin_file(ring, 0); /* on a full disk it is tried again */
        return true;
    }
    ring->begun = true;
    ring->active = known[1] && (!known[0] || ring->begin[1] > ring->begin[0]);
    trim(ring);
    return true;
}

bool ring_open(struct ring *ring)
{
    return open_at(ring, AT_FDCWD);
}

void ring_note(int dir, const char *text)
{
    struct ring ring;

    if (open_at(&ring, dir)) {
        ring_line(&ring, "fly", text, strcspn(text, "\n"));
        ring_flush(&ring);
    }
    ring_close_reader(&ring);
    free(ring.lines);
}

bool ring_open_reader(struct ring *ring, int dir)
{
    *ring = (struct ring){.files = {openat(dir, "log.0", O_RDONLY | O_CLOEXEC | O_NOFOLLOW),
                                    openat(dir, "log.1", O_RDONLY | O_CLOEXEC | O_NOFOLLOW)}};
    const bool known[2] = {read_head(ring, 0), read_head(ring, 1)};

    if (!known[0] && !known[1]) {
        ring_close_reader(ring);
        return false;
    }
    ring->active = known[1] && (!known[0] || ring->begin[1] > ring->begin[0]);
    ring->end = ring->begin[ring->active] + size_of(ring, ring->active);
    return true;
}

void ring_close_reader(struct ring *ring)
{
    for (int i = 0; i < 2; i++) {
        if (ring->files[i] >= 0) {
            (void)close(ring->files[i]);
        }
    }
}

/* All or nothing of `size` bytes. */
static bool put(struct ring *ring, const char *text, size_t size)
{
    uint64_t used = ring->end - ring->begin[ring->active];

    if ((!ring->begun || used + size > RING_FILE_SIZE) && !begin_file(ring, 1 - ring->active)) {
        return false;
    }
    int fd = ring->files[ring->active];
    off_t at = (off_t)(RING_HEAD_SIZE + ring->end - ring->begin[ring->active]);
    ssize_t done = pwrite(fd, text, size, at);
    if (done == (ssize_t)size) {
        ring->end += size;
        return true;
    }
    ring->why = done < 0 ? errno : ENOSPC;
    (void)!ftruncate(fd, at);
    return false;
}

static size_t format_line(char *out, const char *kind, const char *text, size_t size)
{
    fly_time_format(fly_clock_wall_ms(), out);
    size_t used = strlen(out);

    out[used++] = ' ';
    memcpy(out + used, kind, 3);
    used += 3;
    out[used++] = ' ';
    memcpy(out + used, text, size);
    used += size;
    out[used++] = '\n';
    return used;
}

static bool tell_dropped(struct ring *ring)
{
    char text[160];
    char line[256];

    if (ring->dropped == 0) {
        return true;
    }
    int size = snprintf(text, sizeof text, "%llu lines are missing here: %s",
                        (unsigned long long)ring->dropped, strerror(ring->why));
    if (!put(ring, line, format_line(line, "fly", text, (size_t)size))) {
        return false;
    }
    ring->dropped = 0;
    return true;
}

void ring_flush(struct ring *ring)
{
    if (ring->held > 0 && (!tell_dropped(ring) || !put(ring, ring->lines, ring->held))) {
        ring->dropped += ring->held_lines;
    }
    ring->held = 0;
    ring->held_lines = 0;
}

void ring_line(struct ring *ring, const char *kind, const char *text, size_t size)
{
    FLY_CHECK(size <= RING_LINE_MAX);
    if (ring->held + size + FLY_TIME_TEXT_SIZE + 8 > RING_HELD_MAX) {
        ring_flush(ring);
    }
    ring->held += format_line(ring->lines + ring->held, kind, text, size);
    ring->held_lines++;
}

bool ring_delete(struct ring *ring)
{
    const int old = ring->active;

    ring->held = 0;
    ring->held_lines = 0;
    if (!begin_file(ring, 1 - old) || ftruncate(ring->files[old], 0) != 0) {
        errno = ring->why != 0 ? ring->why : errno;
        return false;
    }
    return true;
}

size_t ring_read(const struct ring *ring, uint64_t *offset, char *out, size_t max)
{
    int older = 1 - ring->active;
    uint64_t begin = ring->begin[ring->active];

    /* the older one ends where the active one begins; one without a head holds nothing */
    bool has_older = ring->begin[older] < begin && size_of(ring, older) > 0;
    uint64_t first = has_older ? ring->begin[older] : begin;
    *offset = *offset < first ? first : *offset > ring->end ? ring->end : *offset;
    int i = *offset < begin ? older : ring->active;
    uint64_t left = (i == older ? begin : ring->end) - *offset;
    ssize_t size = pread(ring->files[i], out, left < max ? (size_t)left : max,
                         (off_t)(RING_HEAD_SIZE + *offset - ring->begin[i]));
    return size > 0 ? (size_t)size : 0;
}

uint64_t ring_tail(const struct ring *ring, uint64_t back)
{
    char text[RING_LINE_MAX + 64];
    uint64_t offset = back < ring->end ? ring->end - back : 0;
    uint64_t before = offset > 0 ? offset - 1 : 0;
    size_t size = ring_read(ring, &before, text, sizeof text);

    if (before >= offset) {
        return before; /* the first byte that is there begins a line */
    }
    const char *end = memchr(text, '\n', size);
    return end != NULL ? before + (uint64_t)(end - text) + 1 : ring->end;
}

uint64_t ring_last_lines(const struct ring *ring, uint32_t count)
{
    char text[RING_HELD_MAX];
    const uint64_t active = ring->begin[ring->active];
    uint64_t first = 0;
    uint64_t line_ends = 0;

    (void)ring_read(ring, &first, text, 0);
    for (uint64_t end = ring->end; end > first;) {
        const uint64_t file = end > active ? active : first; /* a read stays within one file */
        uint64_t begin = end - file > sizeof text ? end - sizeof text : file;
        for (size_t i = ring_read(ring, &begin, text, (size_t)(end - begin)); i > 0; i--) {
            if (text[i - 1] == '\n' && line_ends++ == count) {
                return begin + i;
            }
        }
        end = begin < end ? begin : first;
    }
    return first;
}

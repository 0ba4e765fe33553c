/* support - errors, space checks and sparse I/O for the verbs of `flylayer volume`. */
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "node/platform/runtime/layer/volume/tool.h"
#include "node/platform/runtime/trash/policy.h"
#include "node/platform/runtime/trash/reclaim.h"
#include "node/platform/runtime/trash/store.h"
#include "proto/base/disk_space.h"
#include "proto/base/file.h"

void tool_fail(const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)fflush(stdout);
    (void)fputs("volume: ", stderr);
    (void)vfprintf(stderr, format, arguments);
    (void)fputc('\n', stderr);
    va_end(arguments);
    _exit(EXIT_FAILURE);
}

void tool_check(bool ok, const char *what)
{
    if (!ok) {
        tool_fail("%s: %s", what, strerror(errno));
    }
}

/* Whether `bytes` would reach into the host's reserve, or into the margin in which the agent
 * evicts. */
static bool is_short(int fd, uint64_t bytes)
{
    struct statvfs fs;

    if (fstatvfs(fd, &fs) != 0) {
        return false;
    }
    const uint64_t total = (uint64_t)fs.f_blocks * fs.f_frsize;
    return (uint64_t)fs.f_bavail * fs.f_frsize <
           disk_space_reserve(total) + disk_space_margin(total) + bytes;
}

void tool_need_space(int fd, uint64_t bytes)
{
    struct statvfs fs;

    if (bytes > TOOL_SPACE_CHECK_BYTES && is_short(fd, bytes)) {
        reclaim_request(AT_FDCWD, "../../..");
    }
    tool_check(fstatvfs(fd, &fs) == 0, "cannot read the host's free space");
    const uint64_t reserve = disk_space_reserve((uint64_t)fs.f_blocks * fs.f_frsize);
    const uint64_t available = (uint64_t)fs.f_bavail * fs.f_frsize;
    if (available >= reserve && available - reserve >= bytes) {
        return;
    }
    /* The agent frees space ahead of a stream of small requests, whose callers are confined. */
    if (bytes <= TOOL_SPACE_CHECK_BYTES ||
        !trash_make_room_at(AT_FDCWD, "../../" TRASH_DIRECTORY, reserve + bytes - available)) {
        tool_fail("not enough disk space on the host: %llu MB are free, and the reserve is %llu MB",
                  (unsigned long long)available / 1000000, (unsigned long long)reserve / 1000000);
    }
}

static bool make_room(int trash, uint64_t bytes, bool (*evict)(int trash, uint64_t bytes))
{
    struct statvfs fs;

    if (is_short(trash, bytes)) {
        reclaim_request(trash, "../..");
    }
    if (fstatvfs(trash, &fs) != 0) {
        return false;
    }
    const uint64_t total = (uint64_t)fs.f_blocks * fs.f_frsize;
    const int64_t missing = trash_shortfall(total, 0) +
                            (int64_t)(disk_space_reserve(total) + bytes) -
                            (int64_t)((uint64_t)fs.f_bavail * fs.f_frsize);
    return missing <= 0 || evict(trash, (uint64_t)missing);
}

bool tool_make_room(int trash, uint64_t bytes)
{
    return make_room(trash, bytes, trash_make_room);
}

bool tool_make_room_for_expendable(int trash, uint64_t bytes)
{
    return make_room(trash, bytes, trash_make_room_among_expendable);
}

bool tool_is_zero(const uint8_t *bytes, size_t size)
{
    return size == 0 || (bytes[0] == 0 && memcmp(bytes, bytes + 1, size - 1) == 0);
}

static size_t block_at(size_t size, size_t at)
{
    return size - at < TOOL_BLOCK_BYTES ? size - at : TOOL_BLOCK_BYTES;
}

size_t tool_next_run(const uint8_t *bytes, size_t size, size_t *start)
{
    while (*start < size && tool_is_zero(bytes + *start, block_at(size, *start))) {
        *start += block_at(size, *start);
    }
    size_t end = *start;
    while (end < size && !tool_is_zero(bytes + end, block_at(size, end))) {
        end += block_at(size, end);
    }
    return end - *start;
}

uint64_t tool_next_data(int fd, uint64_t at, uint64_t size)
{
    const off_t found = at < size ? lseek(fd, (off_t)at, SEEK_DATA) : (off_t)size;

    if (found >= 0) {
        return (uint64_t)found;
    }
    return errno == ENXIO ? size : at;
}

uint64_t tool_count_data(int fd, uint64_t size)
{
    uint64_t bytes = 0;

    for (uint64_t at = 0; (at = tool_next_data(fd, at, size)) < size;) {
        const off_t hole = lseek(fd, (off_t)at, SEEK_HOLE);
        const uint64_t end = hole > (off_t)at ? (uint64_t)hole : size;
        bytes += end - at;
        at = end;
    }
    return bytes;
}

size_t tool_read(int fd, void *out, size_t size)
{
    const ssize_t got = fly_read_all(fd, out, size);

    tool_check(got >= 0, "cannot read");
    return (size_t)got;
}

void tool_write(int fd, const void *bytes, size_t size)
{
    tool_check(fly_write_all(fd, bytes, size), "cannot write");
}

void tool_write_at(int fd, const void *bytes, size_t size, uint64_t at)
{
    tool_check(fly_write_all_at(fd, bytes, size, (off_t)at), "cannot write to the host's disk");
}

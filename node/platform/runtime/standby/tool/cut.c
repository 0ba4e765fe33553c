#include "node/platform/runtime/standby/tool/cut.h"

#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "node/platform/runtime/standby/round_file.h"
#include "node/platform/runtime/standby/tool/hashes.h"
#include "node/platform/runtime/standby/tool/keepers.h"
#include "node/platform/runtime/standby/tool/snapshot.h"
#include "proto/base/clock.h"

enum {
    BLOCK = 4096,
    FIRST_TRANSFER_BYTES = 256 << 20, /* in one round */
    SMALL_ROUND_BYTES = FIRST_TRANSFER_BYTES + (64 << 20),
    SPACE_CHECK_BYTES = 32 << 20,
    MEMORY_BYTES_MAX = 256 << 20, /* of a round in memory, with its snapshot */
    MEMORY_PARTS = 8,             /* which also takes at most this part of the host's */
    MEMORY_FIRST_TRANSFER_BYTES = 32 << 20,
    GROWTH_LOCK_MS = 60000,
};

struct cut {
    int fd;
    bool in_memory;
    struct round_writer *writer;
    Fly__V1__StandbyRound *round;
    uint32_t volume;
    uint64_t checked_bytes; /* round->changed_bytes at the last look at the disk */
    uint64_t budget;        /* for the first transfer */
    struct hashes hashes;
    uint8_t buffer[ROUND_EXTENT_MAX];
};

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t memory_limit(void)
{
    struct sysinfo host;

    require(sysinfo(&host) == 0, "read the size of the memory");
    return least(MEMORY_BYTES_MAX, (uint64_t)host.totalram * host.mem_unit / MEMORY_PARTS);
}

static void check_space(const struct cut *c)
{
    const uint64_t file_bytes = (uint64_t)lseek(c->fd, 0, SEEK_CUR);

    if (!c->in_memory) {
        require_minimal_space();
        require_space(file_bytes > SMALL_ROUND_BYTES ? SPACE_CHECK_BYTES : 0);
    } else if (file_bytes + snapshot_memory_bytes() > memory_limit()) {
        fail_because(
            CAUSE(NO_SPACE),
            "not enough disk space: the changes exceed the %llu MiB that fit into memory instead",
            (unsigned long long)(memory_limit() >> 20));
    }
}

static void add(struct cut *c, uint64_t offset, uint64_t size, const uint8_t *data)
{
    require(round_writer_add(c->writer, &(struct round_extent){c->volume, offset, size, data}),
            "write the round");
    c->round->changed_bytes += data != NULL ? size : 0;
    if (c->round->changed_bytes - c->checked_bytes >= SPACE_CHECK_BYTES) {
        c->checked_bytes = c->round->changed_bytes;
        check_space(c);
    }
}

/* Adds the buffer in runs of data and of zeros, so that a thin copy stays thin. */
static void add_buffer(struct cut *c, uint64_t offset, size_t size, bool with_zeros)
{
    for (size_t start = 0, end = 0; start < size; start = end) {
        const bool zero = bytes_are_zero(c->buffer + start, least(BLOCK, size - start));
        do {
            end = least(end + BLOCK, size);
        } while (end < size && bytes_are_zero(c->buffer + end, least(BLOCK, size - end)) == zero);
        if (!zero || with_zeros) {
            add(c, offset + start, end - start, zero ? NULL : c->buffer + start);
        }
    }
}

static void add_range(struct cut *c, uint64_t start, uint64_t end, bool with_zeros)
{
    for (uint64_t at = start; at < end; at += sizeof c->buffer) {
        const size_t size = least(sizeof c->buffer, end - at);
        snapshot_read(c->buffer, at, size);
        add_buffer(c, at, size, with_zeros);
    }
}

/* A discard marks its range as changed, however large it is. */
static void add_sparse_range(struct cut *c, uint64_t start, uint64_t end)
{
    while (start < end) {
        uint64_t data = start;
        uint64_t data_end = end;
        data = snapshot_next(SNAPSHOT_ALLOCATED, &data, &data_end, end) ? data : end;
        if (data > start) {
            add(c, start, data - start, NULL);
        }
        add_range(c, data, data_end, true);
        start = data_end;
    }
}

static void add_changed(struct cut *c, uint64_t limit)
{
    for (uint64_t start = 0, end = 0; snapshot_next(SNAPSHOT_CHANGED, &start, &end, limit);
         start = end) {
        if (end - start > sizeof c->buffer) {
            add_sparse_range(c, start, end);
        } else {
            add_range(c, start, end, true);
        }
    }
}

/* Visits the chunks that are allocated here or listed by the standby. */
static void add_different(struct cut *c, uint64_t limit)
{
    uint8_t hash[HASH_SIZE];

    while (hashes_peek(&c->hashes).volume < c->volume) {
        c->hashes.next++;
    }
    for (uint64_t at = 0; at < limit; at += HASH_CHUNK) {
        const struct chunk_hash theirs = hashes_peek(&c->hashes);
        const uint64_t listed = theirs.volume == c->volume ? theirs.offset : UINT64_MAX;
        uint64_t data = at;
        uint64_t end = 0;
        data = snapshot_next(SNAPSHOT_ALLOCATED, &data, &end, limit) ? data : UINT64_MAX;
        if (listed < at || listed % HASH_CHUNK != (listed == UINT64_MAX ? HASH_CHUNK - 1 : 0)) {
            fail("the standby's hashes are out of order");
        }
        if (least(data, listed) >= limit) {
            return;
        }
        at = least(data - data % HASH_CHUNK, listed);
        const size_t size = least(HASH_CHUNK, limit - at);
        snapshot_read(c->buffer, at, size);
        if (at != listed) {
            add_buffer(c, at, size, false);
            continue;
        }
        c->hashes.next++;
        hashes_of_chunk(c->buffer, size, hash);
        if (memcmp(hash, theirs.hash, sizeof hash) != 0) {
            add_buffer(c, at, size, true);
        }
    }
}

/* Returns the offset at which the budget has ended, or `size`. */
static uint64_t add_first(struct cut *c, uint64_t start, uint64_t size)
{
    uint64_t end = start;

    while (c->budget > 0) {
        if (!snapshot_next(SNAPSHOT_ALLOCATED, &start, &end, size)) {
            return size;
        }
        /* the cursor stays on the boundary of a chunk */
        end = least(end, start + c->budget) + HASH_CHUNK - 1;
        end = least(end - end % HASH_CHUNK, size);
        add_range(c, start, end, false);
        c->budget -= least(c->budget, end - start);
        start = end;
    }
    return end;
}

static void add_volumes(struct cut *c, const struct group *g, bool tracked)
{
    Fly__V1__StandbyRound *round = c->round;
    Fly__V1__StandbyCursor *cursor = round->cursor;
    uint64_t done = 0;
    uint64_t all = 0;

    for (c->volume = 0; c->volume < g->copy->n_volumes; c->volume++) {
        const uint64_t size = round->sizes[c->volume];
        all += size;
        if (c->volume > cursor->volume) {
            continue;
        }
        uint64_t limit = c->volume < cursor->volume ? size : least(cursor->offset, size);
        snapshot_select(g, c->volume);
        if (limit > 0) {
            (tracked ? add_changed : add_different)(c, limit);
        }
        if (c->volume == cursor->volume) {
            limit = add_first(c, limit, size);
            cursor->volume += limit == size;
            cursor->offset = limit == size ? 0 : limit;
        }
        done += limit;
    }
    round->percent = all > 0 ? (uint32_t)((double)done * 100 / (double)all) : 100;
}

/* A volume must not grow during a snapshot, and must not be restored in part. */
void cut_exclude_growth(const struct group *g)
{
    char path[PATH_MAX];

    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        const int fd =
            open(group_path(g, i, group_place(g, i), "standby", path), O_RDONLY | O_CLOEXEC);
        if (fd >= 0 && !lock_within(fd, GROWTH_LOCK_MS)) {
            fail("volume '%s' is growing or being restored", g->copy->volumes[i]);
        }
        if (access(group_path(g, i, group_place(g, i), "restoring", path), F_OK) == 0) {
            fail("volume '%s' is being restored", g->copy->volumes[i]);
        }
    }
}

static void abandon(void)
{
    snapshot_release();
    layout_remove(AT_FDCWD, LAYOUT_OUT);
}

/* On a full host, the round goes to standard output, which the agent keeps in memory. */
static void open_output(struct cut *c, uint64_t expected_bytes)
{
    char name[LAYOUT_NAME_SIZE];
    struct stat output;

    layout_remove(AT_FDCWD, LAYOUT_OUT);
    c->in_memory = !has_minimal_space(least(expected_bytes, memory_limit())) &&
                   fstat(STDOUT_FILENO, &output) == 0 && S_ISREG(output.st_mode);
    if (c->in_memory) {
        snapshot_use_memory();
        c->fd = STDOUT_FILENO;
        c->budget = MEMORY_FIRST_TRANSFER_BYTES;
        return;
    }
    require_minimal_space();
    c->fd = open(layout_name(LAYOUT_OUT, c->round->id, name), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    require(c->fd >= 0, "write the round");
    c->budget = FIRST_TRANSFER_BYTES;
}

bool cut_round(const struct group *g, Fly__V1__StandbyRound *round)
{
    static struct cut c;
    static struct snapshot_volume volumes[STANDBY_VOLUMES_MAX];
    static uint64_t sizes[STANDBY_VOLUMES_MAX];
    static protobuf_c_boolean reserved[STANDBY_VOLUMES_MAX];
    static uint8_t digest[ROUND_DIGEST_SIZE];
    const size_t count = g->copy->n_volumes;
    uint64_t changed_bytes = 0;
    bool tracked = round->base_round != 0;

    cut_exclude_growth(g);
    snapshot_inspect(g, round->base_round, volumes);
    for (size_t i = 0; i < count; i++) {
        sizes[i] = volumes[i].size;
        reserved[i] = volumes[i].reserved;
        tracked = tracked && volumes[i].changed >= 0;
        changed_bytes += tracked ? (uint64_t)volumes[i].changed : 0;
    }
    if (!tracked && round->base_round != 0 && !hashes_open(&c.hashes, round->base_round)) {
        return false;
    }
    round->sizes = sizes;
    round->reserved = reserved;
    round->n_sizes = round->n_reserved = count;
    c.round = round;
    open_output(&c, tracked && round->cursor->volume >= count ? changed_bytes : UINT64_MAX);
    c.writer = round_writer_create(c.fd);
    round->time_ms = fly_clock_wall_ms();
    keepers_sync(g);
    snapshot_take(g, volumes, tracked ? round->base_round : 0, round->id);
    on_failure(abandon);
    add_volumes(&c, g, tracked);
    snapshot_release();
    require(round_writer_finish(c.writer) && round_file_digest(c.fd, digest, &round->file_bytes),
            "write the round");
    round_writer_destroy(c.writer);
    round->digest = (ProtobufCBinaryData){sizeof digest, digest};
    if (tracked) {
        layout_remove(AT_FDCWD, LAYOUT_IN);
    }
    return true;
}

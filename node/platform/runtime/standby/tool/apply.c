#include "node/platform/runtime/standby/tool/apply.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/image_blocks.h"
#include "node/platform/runtime/standby/round_file.h"

enum { STAT_BLOCK = 512, SMALL_ROUND_BYTES = 32 << 20 };

static bool write_at(int fd, const uint8_t *data, uint64_t size, uint64_t offset)
{
    for (uint64_t done = 0; done < size;) {
        const ssize_t written = pwrite(fd, data + done, size - done, (off_t)(offset + done));
        if (written <= 0) {
            return false;
        }
        done += (uint64_t)written;
    }
    return true;
}

static bool write_zeros(int fd, bool reserved, uint64_t offset, uint64_t size)
{
    static const uint8_t zeros[65536];
    const int mode = FALLOC_FL_KEEP_SIZE | (reserved ? FALLOC_FL_ZERO_RANGE : FALLOC_FL_PUNCH_HOLE);

    if (size == 0 || fallocate(fd, mode, (off_t)offset, (off_t)size) == 0) {
        return true;
    }
    for (uint64_t done = 0; done < size; done += sizeof zeros) {
        if (!write_at(fd, zeros, size - done < sizeof zeros ? size - done : sizeof zeros,
                      offset + done)) {
            return false;
        }
    }
    return true;
}

bool apply_write_extent(void *user, const struct round_extent *e)
{
    struct apply_images *images = user;
    const int fd = images->fds[e->volume];

    images->written[e->volume] = true;
    return e->data != NULL
               ? write_at(fd, e->data, e->size, e->offset)
               : write_zeros(fd, images->round->reserved[e->volume], e->offset, e->size);
}

static bool count_extent(void *user, const struct round_extent *e)
{
    struct apply_images *images = user;

    images->thin_bytes += e->data != NULL && !images->round->reserved[e->volume] ? e->size : 0;
    return true;
}

/* Space is taken before the round counts as stored, so that applying it does not run out. A larger
 * file with the same file system in it is still the previous round. */
void apply_open_images(const struct group *g, struct apply_images *images)
{
    const Fly__V1__StandbyRound *round = images->round;
    char path[PATH_MAX];
    struct stat info;

    require(mkdir("volumes", 0700) == 0 || errno == EEXIST, "create the standby's directory");
    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        const bool first = round->base_round == 0;
        require(!first || mkdir(group_path(g, i, PLACE_PARKED, "", path), 0700) == 0 ||
                    errno == EEXIST,
                "create the standby's directory");
        const int fd = open(group_path(g, i, PLACE_PARKED, "disk", path),
                            O_RDWR | O_CLOEXEC | (first ? O_CREAT : 0), 0600);
        require(fd >= 0 && fstat(fd, &info) == 0, "open the standby's image");
        images->fds[i] = fd;
        const uint64_t size = round->sizes[i];
        const uint64_t allocated = (uint64_t)info.st_blocks * STAT_BLOCK;
        if (size <= (uint64_t)info.st_size) {
            continue;
        }
        if (info.st_size == 0) {
            image_overwrite_in_place(fd);
        }
        if (round->reserved[i]) {
            require_space(size > allocated ? size - allocated : 0);
            require(fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)size) == 0 || errno == EOPNOTSUPP,
                    "reserve space for the standby");
        }
        require(ftruncate(fd, (off_t)size) == 0 && (first ? syncfs(fd) : fsync(fd)) == 0,
                "extend the standby's image");
    }
}

static void write_images(const struct group *g, struct apply_images *images)
{
    const Fly__V1__StandbyRound *round = images->round;
    const int fd = open("round", O_RDONLY | O_CLOEXEC);

    require(fd >= 0 &&
                round_file_each(fd, round->sizes, round->n_sizes, apply_write_extent, images),
            "apply the round");
    (void)close(fd);
    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        require(!images->written[i] || fdatasync(images->fds[i]) == 0, "sync the standby's image");
        (void)close(images->fds[i]);
    }
    g->copy->applying = false;
    group_store(g);
    (void)unlink("round");
}

void apply_recover(const struct group *g)
{
    static struct apply_images images;

    if (g->copy->applying) {
        images.round = g->copy->round;
        apply_open_images(g, &images);
        write_images(g, &images);
    }
}

void apply_require_space(uint64_t thin_bytes)
{
    if (thin_bytes > 0) {
        require_minimal_space();
    }
    require_space(thin_bytes > SMALL_ROUND_BYTES ? thin_bytes : 0);
}

static void remove_round(void)
{
    (void)unlink("round");
}

void apply_round(const struct group *g, Fly__V1__StandbyRound *round)
{
    static struct apply_images images;
    uint8_t digest[ROUND_DIGEST_SIZE];
    char name[LAYOUT_NAME_SIZE];
    uint64_t size = 0;

    if (round->n_sizes != g->copy->n_volumes || round->n_reserved != round->n_sizes ||
        round->digest.len != sizeof digest) {
        fail("the round does not match the copy's volumes");
    }
    require(rename(layout_name(LAYOUT_IN, round->id, name), "round") == 0, "find the round");
    on_failure(remove_round);
    const int fd = open("round", O_RDONLY | O_CLOEXEC);
    require(fd >= 0 && round_file_digest(fd, digest, &size), "read the round");
    if (size != round->file_bytes || memcmp(digest, round->digest.data, sizeof digest) != 0) {
        fail("the round was damaged in transit");
    }
    images.round = round;
    require(round_file_each(fd, round->sizes, round->n_sizes, count_extent, &images) &&
                fsync(fd) == 0,
            "store the round");
    (void)close(fd);
    apply_open_images(g, &images);
    apply_require_space(images.thin_bytes);
    on_failure(NULL);
    copy_store(g->copy, round);
    group_store(g);
    write_images(g, &images);
    layout_remove(AT_FDCWD, LAYOUT_OUT);
}

#include "node/platform/runtime/standby/tool/hashes.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/bytes.h"

enum { HASH_AT = 12, ENTRY_SIZE = HASH_AT + HASH_SIZE };

struct listing {
    FILE *file;
    crypto_generichash_state all;
};

bool bytes_are_zero(const uint8_t *data, size_t size)
{
    return size == 0 || (data[0] == 0 && memcmp(data, data + 1, size - 1) == 0);
}

void hashes_of_chunk(const uint8_t *data, size_t size, uint8_t out[static HASH_SIZE])
{
    (void)crypto_generichash(out, HASH_SIZE, data, size, NULL, 0);
}

static void add(struct listing *listing, uint32_t volume, uint64_t offset,
                uint8_t entry[static ENTRY_SIZE])
{
    fly_store_u32(entry, volume);
    fly_store_u64(entry + sizeof volume, offset);
    require(fwrite(entry, ENTRY_SIZE, 1, listing->file) == 1, "write the hashes");
}

static void add_volume(const struct group *g, uint32_t volume, struct listing *listing)
{
    static uint8_t chunk[HASH_CHUNK];
    uint8_t entry[ENTRY_SIZE];
    char path[PATH_MAX];
    const int fd = open(group_path(g, volume, PLACE_PARKED, "disk", path), O_RDONLY | O_CLOEXEC);

    require(fd >= 0, "open the standby's image");
    for (off_t at = lseek(fd, 0, SEEK_DATA); at >= 0; at = lseek(fd, at + HASH_CHUNK, SEEK_DATA)) {
        at -= at % HASH_CHUNK;
        const ssize_t size = pread(fd, chunk, sizeof chunk, at);
        require(size >= 0, "read the standby's image");
        if (!bytes_are_zero(chunk, (size_t)size)) {
            hashes_of_chunk(chunk, (size_t)size, entry + HASH_AT);
            add(listing, volume, (uint64_t)at, entry);
            (void)crypto_generichash_update(&listing->all, entry, sizeof entry);
        }
    }
    require(errno == ENXIO, "read the standby's image");
    (void)close(fd);
}

void hashes_write(const struct group *g)
{
    struct listing listing = {.file = fopen("hashes.new", "we")};
    uint8_t entry[ENTRY_SIZE];
    char name[LAYOUT_NAME_SIZE];

    require(listing.file != NULL, "write the hashes");
    (void)crypto_generichash_init(&listing.all, NULL, 0, HASH_SIZE);
    for (uint32_t i = 0; i < g->copy->n_volumes; i++) {
        add_volume(g, i, &listing);
    }
    (void)crypto_generichash_final(&listing.all, entry + HASH_AT, HASH_SIZE);
    add(&listing, UINT32_MAX, copy_round(g->copy), entry);
    require(fflush(listing.file) == 0 && fsync(fileno(listing.file)) == 0 &&
                fclose(listing.file) == 0 &&
                rename("hashes.new", layout_name(LAYOUT_OUT, copy_round(g->copy), name)) == 0,
            "write the hashes");
}

static struct chunk_hash entry_at(const struct hashes *hashes, size_t index)
{
    const uint8_t *entry = hashes->entries + index * ENTRY_SIZE;

    return (struct chunk_hash){fly_load_u32(entry), fly_load_u64(entry + sizeof(uint32_t)),
                               entry + HASH_AT};
}

bool hashes_open(struct hashes *hashes, uint64_t round)
{
    char name[LAYOUT_NAME_SIZE];
    uint8_t all[HASH_SIZE];
    struct stat info;
    const int fd = open(layout_name(LAYOUT_IN, round, name), O_RDONLY | O_CLOEXEC);

    if (fd < 0) {
        return false;
    }
    const bool whole = fstat(fd, &info) == 0 && info.st_size > 0 && info.st_size % ENTRY_SIZE == 0;
    const void *map =
        whole ? mmap(NULL, (size_t)info.st_size, PROT_READ, MAP_PRIVATE, fd, 0) : NULL;
    (void)close(fd);
    if (map == NULL || map == MAP_FAILED) {
        return false;
    }
    *hashes = (struct hashes){.entries = map, .count = (size_t)info.st_size / ENTRY_SIZE - 1};
    const struct chunk_hash last = entry_at(hashes, hashes->count);
    hashes_of_chunk(hashes->entries, hashes->count * ENTRY_SIZE, all);
    return last.volume == UINT32_MAX && last.offset == round &&
           memcmp(last.hash, all, sizeof all) == 0;
}

struct chunk_hash hashes_peek(const struct hashes *hashes)
{
    return entry_at(hashes, hashes->next < hashes->count ? hashes->next : hashes->count);
}

#include "node/platform/runtime/keeper/fs/unseal.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/guest/env.h"

enum {
    MAGIC_SIZE = sizeof GUEST_SEALED_MAGIC - 1,
    HEAD_SIZE = MAGIC_SIZE + crypto_secretbox_NONCEBYTES,
    OVERHEAD = HEAD_SIZE + crypto_secretbox_MACBYTES,
};

bool unseal_is_needed(int file)
{
    char head[OVERHEAD];

    return pread(file, head, sizeof head, 0) == (ssize_t)sizeof head &&
           memcmp(head, GUEST_SEALED_MAGIC, MAGIC_SIZE) == 0;
}

static bool read_key(const char *env_file, uint8_t key[static crypto_secretbox_KEYBYTES])
{
    static const char name[] = GUEST_SEALED_KEY "=";
    FILE *file = env_file != NULL ? fopen(env_file, "re") : NULL;
    char *variable = NULL;
    size_t room = 0;
    size_t size = 0;

    while (file != NULL && size == 0 && getdelim(&variable, &room, '\0', file) > 0) {
        if (strncmp(variable, name, strlen(name)) == 0) {
            const char *hex = variable + strlen(name);
            (void)sodium_hex2bin(key, crypto_secretbox_KEYBYTES, hex, strlen(hex), NULL, &size,
                                 NULL);
        }
    }
    free(variable);
    if (file != NULL) {
        (void)fclose(file);
    }
    errno = ENOKEY;
    return size == crypto_secretbox_KEYBYTES;
}

/* The output is allocated first, because a write to a mapping cannot report a full file system. */
static bool decrypt(const uint8_t *sealed, size_t size, int to, const uint8_t *key)
{
    uint8_t nothing[1];

    if (size > 0 && fallocate(to, 0, 0, (off_t)size) != 0) {
        return false;
    }
    uint8_t *plain =
        size > 0 ? mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, to, 0) : nothing;
    if (plain == MAP_FAILED) {
        return false;
    }
    const bool ok =
        crypto_secretbox_open_easy(plain, sealed + HEAD_SIZE, crypto_secretbox_MACBYTES + size,
                                   sealed + MAGIC_SIZE, key) == 0;
    if (size > 0) {
        (void)munmap(plain, size);
    }
    errno = EBADMSG;
    return ok;
}

bool unseal_copy(const char *env_file, int from, int to)
{
    uint8_t key[crypto_secretbox_KEYBYTES];
    struct stat info;

    if (sodium_init() < 0 || fstat(from, &info) != 0 || info.st_size < OVERHEAD ||
        !read_key(env_file, key)) {
        return false;
    }
    const size_t size = (size_t)info.st_size;
    uint8_t *sealed = mmap(NULL, size, PROT_READ, MAP_PRIVATE, from, 0);
    const bool ok = sealed != MAP_FAILED && decrypt(sealed, size - OVERHEAD, to, key);
    if (sealed != MAP_FAILED) {
        (void)munmap(sealed, size);
    }
    sodium_memzero(key, sizeof key);
    return ok;
}

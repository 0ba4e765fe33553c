/* The stream of `flyrpc cp`: no input creates anything beside the destination. */
#include <ftw.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/exec/copy.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool read_input(void *user, void *out, size_t size)
{
    struct fly_bytes *rest = user;

    if (size > rest->size) {
        return false;
    }
    memcpy(out, rest->data, size);
    *rest = (struct fly_bytes){rest->data + size, rest->size - size};
    return true;
}

static int allow_entry(const char *path, const struct stat *info, int kind, struct FTW *at)
{
    (void)kind;
    (void)at;
    return S_ISDIR(info->st_mode) ? chmod(path, S_IRWXU) : 0;
}

static int remove_entry(const char *path, const struct stat *info, int kind, struct FTW *at)
{
    (void)info;
    (void)kind;
    (void)at;
    return remove(path);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct copy copy = {.read = read_input};
    static struct fly_bytes rest;
    char directory[] = "/tmp/fuzz-copy-XXXXXX";
    char path[sizeof directory + sizeof "/to"];

    if (size == 0 || size > COPY_PATH_SIZE / 2) { /* nftw needs whole paths */
        return 0;
    }
    rest = (struct fly_bytes){data, size};
    copy.user = &rest;
    FLY_CHECK(mkdtemp(directory) != NULL);
    (void)snprintf(path, sizeof path, "%s/to", directory);
    (void)copy_receive(&copy, &(struct copy_destination){.path = path, .name = "source"});
    for (int i = 0; geteuid() != 0 && i < COPY_DEPTH_MAX; i++) {
        (void)nftw(path, allow_entry, 16, FTW_PHYS); /* each pass opens one more level */
    }
    (void)nftw(path, remove_entry, 16, FTW_PHYS | FTW_DEPTH);
    FLY_CHECK(rmdir(directory) == 0);
    return 0;
}

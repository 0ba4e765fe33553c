/*
 * release_files - the directory in which `flyrpc machines add` leaves a release, and the tar
 * archive of it. Only SHA256SUMS and the files that it lists belong to the release, and only if
 * they are regular files that everybody may read. Shell.
 */
#ifndef FLY_DASH_API_RELEASE_FILES_H
#define FLY_DASH_API_RELEASE_FILES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    RELEASE_FILES_MAX = 64,
    RELEASE_NAME_SIZE = 100, /* as in a tar header */
    RELEASE_VERSION_SIZE = 80,
    RELEASE_TAR_BLOCK = 512,
    RELEASE_TAR_END = 2 * RELEASE_TAR_BLOCK,
};

struct release_file {
    char name[RELEASE_NAME_SIZE];
    char sha256[65]; /* as listed; "" for SHA256SUMS */
    uint64_t size;
    int64_t changed_s;
    bool executable;
};

struct release_files {
    struct release_file files[RELEASE_FILES_MAX];
    size_t count;                       /* 0: there is no release */
    char problem[640];                  /* why there is none */
    char version[RELEASE_VERSION_SIZE]; /* from a package's name; "": unknown */
    char directory[RELEASE_NAME_SIZE];  /* in the archive: flylight-VERSION */
};

/* `dir` may be NULL. Omits a listed file that is absent. */
void release_files_read(const char *dir, struct release_files *out);
/* Whether the release is `version`, with or without a suffix such as +20261230. */
bool release_files_match(const struct release_files *release, const char *version);
/* -1: the file has gone or changed since release_files_read. */
int release_files_open(const char *dir, const struct release_file *file);

/* An archive has each file's header, content and padding, and then RELEASE_TAR_END zeros. */
void release_tar_header(const struct release_files *release, const struct release_file *file,
                        uint8_t out[static RELEASE_TAR_BLOCK]);
size_t release_tar_padding(uint64_t size);
uint64_t release_tar_size(const struct release_files *release);

#endif

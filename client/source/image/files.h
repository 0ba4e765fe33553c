/*
 * files - the files that an image is stored in, by name: those of a folder, or of a tar archive.
 *
 * An archive is not unpacked. Its files are read where they stand in it; one that is compressed as
 * a whole is first written out plain, to scratch (client/lib/scratch.h).
 */
#ifndef FLY_CLIENT_SOURCE_IMAGE_FILES_H
#define FLY_CLIENT_SOURCE_IMAGE_FILES_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/status.h"

struct files_entry;

struct files {
    int fd; /* the folder, or the archive as it is read */
    bool is_folder;
    bool inside; /* of a folder: nothing is found where a name or a link leads out of it */
    struct files_entry *entries; /* of an archive */
    size_t count;
};

struct files_part {
    int fd; /* the caller's to close */
    uint64_t offset;
    uint64_t size;
};

/* INVALID_ARGUMENT: what stands at this path is neither, and what it seems to be. UNAVAILABLE: it
 * cannot be read, or there is no room for a plain copy. Close it in every case. */
enum fly_status files_open(struct files *files, const char *path, struct fly_error *error);
void files_close(struct files *files);

/* False: there is none. */
bool files_find(const struct files *files, const char *name, struct files_part *out);
/* Replaces a compressed file of an archive with a plain temporary copy, even after an error. */
enum fly_status files_decompress(struct files_part *part, struct fly_error *error);
/* A file as JSON; NULL: `error` says why. */
json_t *files_json(const struct files *files, const char *name, struct fly_error *error);

#endif

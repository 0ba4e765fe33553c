/* release - a directory that deploy/release wrote, on this computer. */
#ifndef FLY_CLIENT_MACHINES_RELEASE_H
#define FLY_CLIENT_MACHINES_RELEASE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/status.h"

/* Where an installed machine keeps its release. */
#define RELEASE_KEPT "/var/cache/flylight/release"

enum { RELEASE_FILES_MAX = 64, RELEASE_NAME_SIZE = 128, RELEASE_PATH_SIZE = 4096 };

struct release_file {
    char name[RELEASE_NAME_SIZE];
    char sha256[65];
    uint64_t size;
};

struct release {
    char directory[RELEASE_PATH_SIZE];
    char version[RELEASE_NAME_SIZE]; /* of its packages, such as 0.20.0+20270101120000-1 */
    struct release_file files[RELEASE_FILES_MAX]; /* those of SHA256SUMS that are present */
    size_t count;
};

/* Reads the text of SHA256SUMS. Pure. */
enum fly_status release_parse(const char *sums, struct release *out, struct fly_error *error);
/* Finds the release, and checks its files and that it has the version of this program. `directory`
 * NULL: $FLYRPC_RELEASE, the directory of this program, or RELEASE_KEPT. */
enum fly_status release_open(const char *directory, struct release *out, struct fly_error *error);
/* Whether the release has all that a machine of this architecture needs. */
enum fly_status release_fits(const struct release *release, const char *arch,
                             struct fly_error *error);
/* These three return NULL if the release lacks the file. */
const struct release_file *release_client(const struct release *release, const char *arch);
const struct release_file *release_package(const struct release *release, const char *arch);
const struct release_file *release_installer(const struct release *release);

#endif

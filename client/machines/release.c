#include "client/machines/release.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "proto/base/bytes.h"
#include "proto/base/id.h"
#include "proto/base/small_file.h"

enum { SUM_SIZE = 64, PATH_SIZE = RELEASE_PATH_SIZE + RELEASE_NAME_SIZE };

#define PACKAGE_PREFIX "flylight_"

static bool name_ok(const char *name)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._+~-/";

    return name[0] != '\0' && strspn(name, allowed) == strlen(name) &&
           strchr("./-", name[0]) == NULL && strstr(name, "..") == NULL;
}

/* flylight_VERSION_ARCH.deb */
static enum fly_status take_version(struct release *release, const char *name,
                                    struct fly_error *error)
{
    char version[RELEASE_NAME_SIZE];
    const size_t size = strlen(name);

    if (strncmp(name, PACKAGE_PREFIX, strlen(PACKAGE_PREFIX)) != 0 ||
        strcmp(name + size - strlen(".deb"), ".deb") != 0) {
        return FLY_OK;
    }
    name += strlen(PACKAGE_PREFIX);
    (void)snprintf(version, sizeof version, "%.*s", (int)strcspn(name, "_"), name);
    if (release->version[0] != '\0' && strcmp(release->version, version) != 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "SHA256SUMS lists packages of two versions, %s and %s",
                             release->version, version);
    }
    memcpy(release->version, version, sizeof version);
    return FLY_OK;
}

enum fly_status release_parse(const char *sums, struct release *out, struct fly_error *error)
{
    out->count = 0;
    out->version[0] = '\0';
    for (const char *at = sums; *at != '\0'; at += strspn(at, "\r\n")) {
        const size_t size = strcspn(at, "\r\n");
        if (out->count == RELEASE_FILES_MAX) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT, "SHA256SUMS lists more than %d files",
                                 RELEASE_FILES_MAX);
        }
        struct release_file *file = &out->files[out->count++];
        *file = (struct release_file){.size = 0};
        if (strspn(at, "0123456789abcdef") == SUM_SIZE && size > SUM_SIZE + 2 &&
            size < SUM_SIZE + 2 + RELEASE_NAME_SIZE && at[SUM_SIZE] == ' ') {
            memcpy(file->sha256, at, SUM_SIZE);
            memcpy(file->name, at + SUM_SIZE + 2, size - SUM_SIZE - 2);
        }
        if (!name_ok(file->name)) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "line %zu of SHA256SUMS is not a checksum and a file name",
                                 out->count);
        }
        if (take_version(out, file->name, error) != FLY_OK) {
            return error->status;
        }
        at += size;
    }
    return out->version[0] != '\0'
               ? FLY_OK
               : fly_error_set(error, FLY_INVALID_ARGUMENT, "SHA256SUMS lists no flylight package");
}

static enum fly_status verify(const char *directory, struct release_file *file,
                              struct fly_error *error)
{
    char path[PATH_SIZE];
    char text[SUM_SIZE + 1];
    unsigned char block[1 << 16];
    unsigned char sum[crypto_hash_sha256_BYTES];
    crypto_hash_sha256_state state;

    (void)snprintf(path, sizeof path, "%s/%s", directory, file->name);
    FILE *in = fopen(path, "re");
    if (in == NULL) {
        return fly_error_set(error, errno == ENOENT ? FLY_NOT_FOUND : FLY_FAILED_PRECONDITION,
                             "cannot read %.200s: %s", path, strerror(errno));
    }
    (void)crypto_hash_sha256_init(&state);
    while (!feof(in) && !ferror(in)) {
        const size_t got = fread(block, 1, sizeof block, in);
        (void)crypto_hash_sha256_update(&state, block, got);
        file->size += got;
    }
    (void)fclose(in);
    (void)crypto_hash_sha256_final(&state, sum);
    fly_hex_encode(sum, sizeof sum, text);
    return strcmp(text, file->sha256) == 0
               ? FLY_OK
               : fly_error_set(error, FLY_DATA_LOSS,
                               "%.200s does not match its checksum: download or build the release "
                               "again",
                               path);
}

static bool has_sums(const char *directory)
{
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/SHA256SUMS", directory);
    return access(path, F_OK) == 0;
}

static enum fly_status find(const char *given, char out[static RELEASE_PATH_SIZE],
                            struct fly_error *error)
{
    const char *variable = getenv("FLYRPC_RELEASE");

    if (given == NULL && variable != NULL && variable[0] != '\0') {
        given = variable;
    }
    if (given != NULL) {
        return fly_copy_string(out, RELEASE_PATH_SIZE, given) && has_sums(out)
                   ? FLY_OK
                   : fly_error_set(error, FLY_NOT_FOUND,
                                   "%.200s is not a release: it has no file SHA256SUMS", given);
    }
    const ssize_t size = readlink("/proc/self/exe", out, RELEASE_PATH_SIZE - 1);
    out[size > 0 ? size : 0] = '\0';
    char *slash = strrchr(out, '/');
    if (slash != NULL) {
        *slash = '\0';
    }
    if ((slash != NULL && has_sums(out)) ||
        (fly_copy_string(out, RELEASE_PATH_SIZE, RELEASE_KEPT) && has_sums(out))) {
        return FLY_OK;
    }
    return fly_error_set(error, FLY_NOT_FOUND,
                         "there is no release beside this flyrpc: name its directory with "
                         "--release DIR. ./deploy/release builds a release, and a cluster's "
                         "dashboard offers its own for download");
}

enum fly_status release_open(const char *directory, struct release *out, struct fly_error *error)
{
    char path[PATH_SIZE];
    char sums[RELEASE_FILES_MAX * 256];
    size_t present = 0;

    if (find(directory, out->directory, error) != FLY_OK) {
        return error->status;
    }
    (void)snprintf(path, sizeof path, "%s/SHA256SUMS", out->directory);
    if (small_file_read(path, SMALL_FILE_PUBLIC, sums, sizeof sums, error) != FLY_OK ||
        release_parse(sums, out, error) != FLY_OK) {
        return fly_error_wrap(error, "%.200s", out->directory);
    }
    if (strncmp(out->version, FLY_VERSION "+", strlen(FLY_VERSION "+")) != 0) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "%.150s holds version %s, but this flyrpc is " FLY_VERSION
                             ": run the flyrpc of that release, or name another with --release",
                             out->directory, out->version);
    }
    for (size_t i = 0; i < out->count; i++) {
        const enum fly_status status = verify(out->directory, &out->files[i], error);
        if (status == FLY_OK) {
            out->files[present++] = out->files[i];
        } else if (status != FLY_NOT_FOUND) {
            return status;
        }
    }
    out->count = present;
    return FLY_OK;
}

static const struct release_file *file_named(const struct release *release, const char *name)
{
    for (size_t i = 0; i < release->count; i++) {
        if (strcmp(release->files[i].name, name) == 0) {
            return &release->files[i];
        }
    }
    return NULL;
}

const struct release_file *release_client(const struct release *release, const char *arch)
{
    char name[RELEASE_NAME_SIZE];

    (void)snprintf(name, sizeof name, "flyrpc-linux-%s", arch);
    return file_named(release, name);
}

const struct release_file *release_package(const struct release *release, const char *arch)
{
    char name[2 * RELEASE_NAME_SIZE];

    (void)snprintf(name, sizeof name, PACKAGE_PREFIX "%s_%s.deb", release->version, arch);
    return file_named(release, name);
}

const struct release_file *release_installer(const struct release *release)
{
    return file_named(release, "install");
}

enum fly_status release_fits(const struct release *release, const char *arch,
                             struct fly_error *error)
{
    char client[RELEASE_NAME_SIZE];
    char package[2 * RELEASE_NAME_SIZE];

    if (arch[0] == '\0') {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "the machine has no apt: Flylight's package needs Debian or a system "
                             "that is based on Debian");
    }
    if (strcmp(arch, "amd64") != 0 && strcmp(arch, "arm64") != 0) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "the machine's system is %s, but Flylight needs amd64 or arm64: "
                             "install a 64-bit system",
                             arch);
    }
    (void)snprintf(client, sizeof client, "flyrpc-linux-%s", arch);
    (void)snprintf(package, sizeof package, PACKAGE_PREFIX "%s_%s.deb", release->version, arch);
    const char *const needed[] = {package, client, "install", "dependencies"};
    for (size_t i = 0; i < sizeof needed / sizeof needed[0]; i++) {
        if (file_named(release, needed[i]) == NULL) {
            return fly_error_set(error, FLY_NOT_FOUND,
                                 "the machine is %s, and %.120s lacks %s: download that file, or "
                                 "run ./deploy/release",
                                 arch, release->directory, needed[i]);
        }
    }
    return FLY_OK;
}

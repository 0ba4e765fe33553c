#include "node/platform/runtime/keeper/oci/seccomp_cache.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/oci/process.h"
#include "node/platform/runtime/keeper/oci/seccomp.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/base/fnv.h"

#define CACHE "/run/flylight-seccomp"
#define CONFIG "bundle/config.json"
#define ANNOTATION "{\"annotations\": {\"run.oci.seccomp_bpf_data\": \""

enum { PATH_SIZE = 96, INSTRUCTION_SIZE = 8 };

/* The name is an FNV-1a hash of the profile. Users choose only among a few thousand profiles.
 * False: the VM has no filter that crun compiles. */
static bool name_entry(const struct vm *vm, char out[static PATH_SIZE])
{
    if (vm->container.privileged || !vm_uses_crun(vm)) {
        return false;
    }
    json_t *capabilities = process_capabilities(vm);
    json_t *profile = seccomp_profile(capabilities, vm->builder);
    char *text = json_dumps(profile, JSON_COMPACT);
    FLY_CHECK(text != NULL);
    (void)snprintf(out, PATH_SIZE, CACHE "/%016" PRIx64, fly_fnv64_text(FLY_FNV64_BASIS, text));
    free(text);
    json_decref(profile);
    json_decref(capabilities);
    return true;
}

/* The whole file and a terminator, to be freed; NULL: it is missing or empty. */
static char *read_all(const char *path, size_t *size)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct stat info;

    if (fd < 0) {
        return NULL;
    }
    *size = fstat(fd, &info) == 0 ? (size_t)info.st_size : 0;
    char *data = *size > 0 ? calloc(1, *size + 1) : NULL;
    if (data != NULL && fly_read_all(fd, data, *size) != (ssize_t)*size) {
        free(data);
        data = NULL;
    }
    (void)close(fd);
    return data;
}

static void put_base64(FILE *file, const unsigned char *data, size_t size)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

    for (size_t i = 0; i < size; i += 3) {
        const size_t count = size - i < 3 ? size - i : 3;
        uint32_t group = 0;
        for (size_t k = 0; k < count; k++) {
            group |= (uint32_t)data[i + k] << (16 - 8 * k);
        }
        for (size_t k = 0; k < 4; k++) {
            (void)fputc(k <= count ? digits[group >> (18 - 6 * k) & 63] : '=', file);
        }
    }
}

void seccomp_cache_use(const struct vm *vm)
{
    char entry[PATH_SIZE];
    size_t size = 0;
    char *config = read_all(CONFIG, &size);
    const bool wanted = config != NULL && strncmp(config, ANNOTATION, strlen(ANNOTATION)) != 0;
    char *filter = wanted && name_entry(vm, entry) ? read_all(entry, &size) : NULL;
    char *text = NULL;

    if (filter != NULL && asprintf(&text, ANNOTATION "%s\"},%s", filter, config + 1) >= 0) {
        const struct fly_replacement how = {
            .temporary = CONFIG ".new", .mode = 0666, .durability = FILE_SYNC_NONE};
        (void)fly_file_replace(AT_FDCWD, CONFIG, text, strlen(text), &how);
        free(text);
    }
    free(filter);
    free(config);
}

/* The file has no name until it is complete, so a killed keeper leaves nothing behind. */
static void store(const char *entry, const unsigned char *filter, size_t size)
{
    const int fd = open(CACHE, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    FILE *file = fd >= 0 ? fdopen(fd, "w") : NULL;
    char unnamed[PATH_SIZE];

    if (file == NULL) {
        if (fd >= 0) {
            (void)close(fd);
        }
        return;
    }
    put_base64(file, filter, size);
    (void)snprintf(unnamed, sizeof unnamed, "/proc/self/fd/%d", fd);
    if (fflush(file) == 0 && ferror(file) == 0 && fsync(fd) == 0) {
        const int linked = linkat(AT_FDCWD, unnamed, AT_FDCWD, entry, AT_SYMLINK_FOLLOW);
        (void)linked; /* another keeper may have stored the same filter */
    }
    (void)fclose(file);
}

void seccomp_cache_fill(const struct vm *vm, const char *root)
{
    char entry[PATH_SIZE];
    char compiled[PATH_MAX + 128];
    size_t size = 0;

    if (!name_entry(vm, entry) || access(entry, F_OK) == 0) {
        return;
    }
    (void)mkdir(CACHE, 0700);
    (void)snprintf(compiled, sizeof compiled, "%s/%s/seccomp.bpf", root, vm->id);
    char *filter = read_all(compiled, &size);
    if (filter != NULL && size % INSTRUCTION_SIZE == 0) {
        store(entry, (const unsigned char *)filter, size);
    }
    free(filter);
}

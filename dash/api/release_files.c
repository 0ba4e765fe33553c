#include "dash/api/release_files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/bytes.h"

#define SUMS "SHA256SUMS"

enum { HASH_DIGITS = 64, SUMS_SIZE_MAX = 16 * 1024 };

static const uint64_t tar_file_max = (UINT64_C(1) << 33) - 1; /* 11 octal digits */

/* Fills in *file from its name. -1: errno. */
static int open_public(const char *dir, struct release_file *file)
{
    char path[PATH_MAX];
    struct stat about;

    (void)snprintf(path, sizeof path, "%s/%s", dir, file->name);
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0) {
        return -1;
    }
    if (fstat(fd, &about) != 0 || !S_ISREG(about.st_mode) || (about.st_mode & S_IROTH) == 0 ||
        (uint64_t)about.st_size > tar_file_max) {
        (void)close(fd);
        errno = EACCES;
        return -1;
    }
    file->size = (uint64_t)about.st_size;
    file->changed_s = about.st_mtime;
    file->executable = (about.st_mode & S_IXUSR) != 0 ||
                       strncmp(file->name, "flyrpc-", strlen("flyrpc-")) == 0 ||
                       strcmp(file->name, "dependencies") == 0;
    return fd;
}

int release_files_open(const char *dir, const struct release_file *file)
{
    struct release_file now = *file;
    const int fd = open_public(dir, &now);

    if (fd >= 0 && (now.size != file->size || now.changed_s != file->changed_s)) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

/* A line of sha256sum. The name stays in the directory, and is safe in an HTTP header. */
static bool parse_line(const char *line, struct release_file *out)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._+~-";

    if (strspn(line, "0123456789abcdef") != HASH_DIGITS || line[HASH_DIGITS] != ' ' ||
        (line[HASH_DIGITS + 1] != ' ' && line[HASH_DIGITS + 1] != '*')) {
        return false;
    }
    const char *name = line + HASH_DIGITS + 2;
    *out = (struct release_file){.size = 0};
    memcpy(out->sha256, line, HASH_DIGITS);
    return name[0] != '\0' && name[0] != '.' && name[strspn(name, letters)] == '\0' &&
           fly_copy_string(out->name, sizeof out->name, name);
}

/* flylight_VERSION_ARCH.deb */
static void take_version(const char *name, struct release_files *out)
{
    static const char prefix[] = "flylight_";
    const char *last = strrchr(name, '_');

    if (strncmp(name, prefix, strlen(prefix)) == 0 && last > name + strlen(prefix) &&
        strstr(last, ".deb") != NULL) {
        const char *version = name + strlen(prefix);
        (void)snprintf(out->version, sizeof out->version, "%.*s", (int)(last - version), version);
    }
}

static void take_files(const char *dir, char *sums, struct release_files *out)
{
    char *rest = NULL;

    for (const char *line = strtok_r(sums, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        struct release_file *file = &out->files[out->count];
        if (out->count == RELEASE_FILES_MAX - 1 || !parse_line(line, file)) {
            (void)snprintf(out->problem, sizeof out->problem, "%.512s/" SUMS " is invalid", dir);
            out->count = 0;
            return;
        }
        take_version(file->name, out);
        const int fd = open_public(dir, file);
        if (fd >= 0) {
            (void)close(fd);
            out->count++;
        }
    }
    if (out->count == 0) {
        (void)snprintf(out->problem, sizeof out->problem,
                       "%.512s has none of the files that " SUMS " lists", dir);
    }
}

void release_files_read(const char *dir, struct release_files *out)
{
    struct release_file list = {.name = SUMS};
    char sums[SUMS_SIZE_MAX + 1] = "";

    *out = (struct release_files){.count = 0};
    if (dir == NULL) {
        (void)snprintf(out->problem, sizeof out->problem, "the setting release-dir is off");
        return;
    }
    const int fd = open_public(dir, &list);
    errno = fd < 0 ? errno : EFBIG;
    if (fd < 0 || read(fd, sums, SUMS_SIZE_MAX) != (ssize_t)list.size) {
        (void)snprintf(out->problem, sizeof out->problem, "%.512s/" SUMS ": %s", dir,
                       strerror(errno));
    } else {
        take_files(dir, sums, out);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    if (out->count > 0) {
        out->files[out->count++] = list;
    } else {
        out->version[0] = '\0';
    }
    (void)snprintf(out->directory, sizeof out->directory, "flylight-%s",
                   out->version[0] != '\0' ? out->version : "release");
}

bool release_files_match(const struct release_files *release, const char *version)
{
    const size_t size = strlen(version);

    return strncmp(release->version, version, size) == 0 &&
           strchr("+~-", release->version[size]) != NULL; /* which also finds the NUL */
}

/* --- tar: the ustar format of POSIX.1, pax(1) --- */

enum {
    TAR_MODE = 100,
    TAR_UID = 108,
    TAR_GID = 116,
    TAR_SIZE = 124,
    TAR_MTIME = 136,
    TAR_CHECKSUM = 148,
    TAR_TYPE = 156,
    TAR_MAGIC = 257,
    TAR_VERSION = 263,
    TAR_PREFIX = 345,
};

static void put_octal(uint8_t *out, size_t digits, uint64_t value)
{
    for (size_t i = digits; i-- > 0; value >>= 3) {
        out[i] = (uint8_t)('0' + (value & 7));
    }
    out[digits] = '\0';
}

void release_tar_header(const struct release_files *release, const struct release_file *file,
                        uint8_t out[static RELEASE_TAR_BLOCK])
{
    uint64_t sum = 0;

    memset(out, 0, RELEASE_TAR_BLOCK);
    memcpy(out, file->name, strlen(file->name) + 1);
    put_octal(out + TAR_MODE, 7, file->executable ? 0755 : 0644);
    put_octal(out + TAR_UID, 7, 0);
    put_octal(out + TAR_GID, 7, 0);
    put_octal(out + TAR_SIZE, 11, file->size);
    put_octal(out + TAR_MTIME, 11, file->changed_s > 0 ? (uint64_t)file->changed_s : 0);
    memset(out + TAR_CHECKSUM, ' ', TAR_TYPE - TAR_CHECKSUM);
    out[TAR_TYPE] = '0';
    memcpy(out + TAR_MAGIC, "ustar", sizeof "ustar");
    memset(out + TAR_VERSION, '0', 2);
    memcpy(out + TAR_PREFIX, release->directory, strlen(release->directory) + 1);
    for (size_t i = 0; i < RELEASE_TAR_BLOCK; i++) {
        sum += out[i];
    }
    put_octal(out + TAR_CHECKSUM, 6, sum);
}

size_t release_tar_padding(uint64_t size)
{
    return (size_t)((RELEASE_TAR_BLOCK - size % RELEASE_TAR_BLOCK) % RELEASE_TAR_BLOCK);
}

uint64_t release_tar_size(const struct release_files *release)
{
    uint64_t size = RELEASE_TAR_END;

    for (size_t i = 0; i < release->count; i++) {
        const uint64_t content = release->files[i].size;
        size += RELEASE_TAR_BLOCK + content + release_tar_padding(content);
    }
    return size;
}

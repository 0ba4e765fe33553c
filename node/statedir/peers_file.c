#include "node/statedir/peers_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/statedir/late_file.h"
#include "proto/base/check.h"
#include "proto/base/file.h"

static const char name[] = "peers";

struct peers_file {
    struct late_file *file;
    uint64_t loaded; /* the version that was read at the start */
    uint64_t handed; /* the version last handed over */
    int64_t next_ms;
    char text[PEERS_TEXT_SIZE_MAX]; /* touched only as far as it is filled */
};

static uint64_t version_of(const struct peers *p, const struct seen *s)
{
    return peers_version(p) + seen_version(s); /* both only grow */
}

/* --- reading --- */

static enum fly_status read_whole(int fd, char *out, size_t *size, struct fly_error *error)
{
    const ssize_t got = fly_read_all(fd, out, PEERS_TEXT_SIZE_MAX + 1);

    if (got < 0) {
        return fly_error_set(error, FLY_UNAVAILABLE, "%s", strerror(errno));
    }
    *size = (size_t)got;
    return got > PEERS_TEXT_SIZE_MAX ? fly_error_set(error, FLY_DATA_LOSS, "file is too long")
                                     : FLY_OK;
}

static enum fly_status check_file(int fd, struct fly_error *error)
{
    struct stat info;

    if (fstat(fd, &info) != 0) {
        return fly_error_set(error, FLY_UNAVAILABLE, "%s", strerror(errno));
    }
    if (!S_ISREG(info.st_mode)) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION, "not a file");
    }
    if (info.st_uid != geteuid() || (info.st_mode & 022) != 0) {
        return fly_error_set(
            error, FLY_FAILED_PRECONDITION,
            "writable by other users; the file must be owned by you, with mode 600");
    }
    return FLY_OK;
}

enum fly_status peers_file_load(const char *dir, struct peers *p, struct seen *s,
                                struct fly_error *error)
{
    char path[4096];
    size_t size = 0;

    (void)snprintf(path, sizeof path, "%s/%s", dir, name);
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0) {
        return errno == ENOENT
                   ? FLY_OK
                   : fly_error_set(error, FLY_UNAVAILABLE, "%s: %s", path, strerror(errno));
    }
    char *text = malloc(PEERS_TEXT_SIZE_MAX + 1);
    enum fly_status status = text != NULL
                                 ? check_file(fd, error)
                                 : fly_error_set(error, FLY_RESOURCE_EXHAUSTED, "out of memory");
    if (status == FLY_OK) {
        status = read_whole(fd, text, &size, error);
    }
    if (status == FLY_OK && peers_decode(text, size, p, s, error) != FLY_OK) {
        (void)fly_error_wrap(error, "damaged");
        status = FLY_DATA_LOSS;
    }
    free(text);
    (void)close(fd);
    if (status == FLY_DATA_LOSS && error != NULL) {
        char why[FLY_ERROR_TEXT_SIZE];
        (void)snprintf(why, sizeof why, "%s", error->text);
        (void)fly_error_set(error, FLY_DATA_LOSS,
                            "%.200s: %.200s; restore it from a backup, or remove it to discard "
                            "this node's record of other nodes' slices",
                            path, why);
        return FLY_DATA_LOSS;
    }
    return status == FLY_OK ? FLY_OK : fly_error_wrap(error, "%.200s", path);
}

/* --- writing --- */

enum fly_status peers_file_create(struct peers_file **out, const char *dir, const struct peers *p,
                                  const struct seen *s, struct fly_error *error)
{
    const struct late_file_options options = {
        .name = name, .failure_event = "peers.not_saved", .recovery_event = "peers.saved"};
    struct peers_file *f = calloc(1, sizeof *f);

    if (f == NULL) {
        return fly_error_set(error, FLY_RESOURCE_EXHAUSTED, "peers: out of memory");
    }
    f->file = late_file_open(dir, options);
    if (f->file == NULL) {
        const int cause = errno;
        free(f);
        return cause == EAGAIN
                   ? fly_error_set(error, FLY_RESOURCE_EXHAUSTED, "peers: cannot start a thread")
                   : fly_error_set(error, FLY_UNAVAILABLE, "%s: %s", dir, strerror(cause));
    }
    f->loaded = version_of(p, s);
    f->handed = f->loaded;
    *out = f;
    return FLY_OK;
}

void peers_file_tick(struct peers_file *f, const struct peers *p, const struct seen *s,
                     int64_t now_ms, bool urgent)
{
    const uint64_t version = version_of(p, s);

    if (version == f->handed || (now_ms < f->next_ms && !urgent)) {
        return;
    }
    const size_t size = peers_encode(p, s, f->text, sizeof f->text);
    FLY_CHECK(size > 0);
    char *copy = malloc(size);
    FLY_CHECK(copy != NULL);
    memcpy(copy, f->text, size);
    late_file_put(f->file, copy, size, version);
    f->handed = version;
    f->next_ms = now_ms + PEERS_FILE_INTERVAL_MS;
}

bool peers_file_saved(struct peers_file *f, const struct peers *p, const struct seen *s)
{
    const uint64_t version = version_of(p, s);

    return version == f->loaded || version == late_file_durable(f->file);
}

void peers_file_destroy(struct peers_file *f, const struct peers *p, const struct seen *s)
{
    peers_file_tick(f, p, s, 0, true);
    late_file_destroy(f->file);
    free(f);
}

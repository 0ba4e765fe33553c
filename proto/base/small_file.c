#include "proto/base/small_file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/file.h"
#include "proto/base/text.h"

static enum fly_status from_errno(const char *path, struct fly_error *error)
{
    enum fly_status status = errno == ENOENT || errno == ENOTDIR ? FLY_NOT_FOUND
                             : errno == EACCES                   ? FLY_PERMISSION_DENIED
                                                                 : FLY_UNAVAILABLE;

    return fly_error_set(error, status, "%s: %s", path, strerror(errno));
}

/* Opened without waiting, a pipe that nobody writes to is empty; it need not stay so. */
static enum fly_status check_kind(int fd, const char *path, enum small_file_secret secret,
                                  struct fly_error *error)
{
    struct stat st;

    if (fstat(fd, &st) != 0 || fcntl(fd, F_SETFL, 0) != 0) {
        return from_errno(path, error);
    }
    if (!S_ISREG(st.st_mode) && !S_ISFIFO(st.st_mode)) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION, "%s: not a file", path);
    }
    if ((st.st_mode & secret) != 0) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "%s contains a secret but is accessible to other users: chmod %s %s",
                             path, secret == SMALL_FILE_OWNER ? "600" : "o=", path);
    }
    return FLY_OK;
}

static enum fly_status read_all(int fd, const char *path, char *out, size_t max,
                                struct fly_error *error)
{
    const ssize_t got = fly_read_all(fd, out, max);

    if (got < 0) {
        return from_errno(path, error);
    }
    size_t size = (size_t)got;
    bool fits = size < max && fly_text_decode(out, &size, max - 1);
    if (size == 0 || !fits || memchr(out, '\0', size) != NULL) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "%s: %s", path,
                             size == 0 ? "is empty"
                             : !fits   ? "is too long"
                                       : "is not text");
    }
    out[size] = '\0';
    return FLY_OK;
}

enum fly_status small_file_read(const char *path, enum small_file_secret secret, char *out,
                                size_t max, struct fly_error *error)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

    if (fd < 0) {
        return from_errno(path, error);
    }
    enum fly_status status = check_kind(fd, path, secret, error);
    if (status == FLY_OK) {
        status = read_all(fd, path, out, max, error);
    }
    (void)close(fd);
    if (status != FLY_OK) {
        explicit_bzero(out, max);
    }
    return status;
}

enum fly_status small_file_read_stdin(char *out, size_t max, struct fly_error *error)
{
    const enum fly_status status = read_all(STDIN_FILENO, "stdin", out, max, error);

    if (status != FLY_OK) {
        explicit_bzero(out, max);
    }
    return status;
}

/* Leaves nothing but the blocks of PEM: `openssl x509 -text` and exports of PKCS #12 write more. */
static void bare_pem(char *text)
{
    static const char end_mark[] = "-----END ";
    char *to = text;
    char *from = text;

    while ((from = strstr(from, "-----BEGIN ")) != NULL) {
        char *end = strstr(from, end_mark);
        end = end != NULL ? end + strlen(end_mark) : from + strlen(from);
        end += strcspn(end, "\n");
        end += *end == '\n';
        memmove(to, from, (size_t)(end - from));
        to += end - from;
        from = end;
    }
    *to = '\0';
}

enum fly_status small_file_read_pem(const char *path, enum small_file_secret secret, char *out,
                                    size_t max, struct fly_error *error)
{
    enum fly_status status = small_file_read(path, secret, out, max, error);

    if (status != FLY_OK) {
        return status;
    }
    bare_pem(out);
    return out[0] != '\0' ? FLY_OK
                          : fly_error_set(error, FLY_INVALID_ARGUMENT,
                                          "%s: contains no PEM data (-----BEGIN ...)", path);
}

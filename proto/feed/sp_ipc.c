/* sp_ipc - the Unix socket of SP over IPC. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "proto/base/bytes.h"
#include "proto/feed/sp.h"

bool sp_address_parse_ipc(const char *url, struct sp_address *out)
{
    static const char scheme[] = "ipc://";
    struct sockaddr_un file = {.sun_family = AF_UNIX};

    if (strncmp(url, scheme, strlen(scheme)) != 0 ||
        !fly_copy_string(file.sun_path, sizeof file.sun_path, url + strlen(scheme))) {
        return false;
    }
    *out = (struct sp_address){.size = sizeof file};
    memcpy(&out->kernel, &file, sizeof file);
    return file.sun_path[0] != '\0';
}

/* A killed process leaves its socket behind. */
static void remove_if_stale(const struct sockaddr_un *file)
{
    struct stat status;

    if (lstat(file->sun_path, &status) != 0 || !S_ISSOCK(status.st_mode)) {
        return;
    }
    const int probe = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (probe < 0) {
        return;
    }
    if (connect(probe, (const struct sockaddr *)file, sizeof *file) != 0 && errno == ECONNREFUSED) {
        (void)unlink(file->sun_path);
    }
    (void)close(probe);
}

int sp_listen_ipc(const struct sp_address *at, int backlog)
{
    struct sockaddr_un file;

    memcpy(&file, &at->kernel, sizeof file);
    remove_if_stale(&file);
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return -1;
    }
    /* Nobody can connect before listen, so the umask's mode never counts. */
    const bool bound = bind(fd, (const struct sockaddr *)&file, sizeof file) == 0;
    if (bound && chmod(file.sun_path, 0660) == 0 && listen(fd, backlog) == 0) {
        return fd;
    }
    const int failure = errno;
    if (bound) {
        (void)unlink(file.sun_path);
    }
    (void)close(fd);
    errno = failure;
    return -1;
}

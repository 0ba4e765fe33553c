#include "node/platform/runtime/standby/stream/control.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/base/packet.h"

#define STATUS_NAME "fly-stream-%016" PRIx64

enum { PATH_SIZE = 64, READ_ATTEMPTS = 1000 };

_Static_assert(sizeof(struct stream_status) == 248 && offsetof(struct stream_status, state) == 40 &&
                   offsetof(struct stream_status, cause) == 46,
               "running relays write this layout");
_Static_assert(sizeof(struct relay_order) == 80 && offsetof(struct relay_order, id) == 8 &&
                   offsetof(struct relay_order, key) == 44 && RELAY_END == 5,
               "running relays read this layout");

/* The hash reveals a read that has overlapped a write. */
struct status_file {
    uint8_t status[sizeof(struct stream_status)];
    uint8_t hash[crypto_shorthash_BYTES];
};

static void hash_status(const struct status_file *file, uint8_t out[static crypto_shorthash_BYTES])
{
    static const uint8_t key[crypto_shorthash_KEYBYTES];

    (void)crypto_shorthash(out, file->status, sizeof file->status, key);
}

int stream_status_create(uint64_t group)
{
    char text[PATH_SIZE];

    (void)snprintf(text, sizeof text, STATUS_NAME, group);
    const int file = memfd_create(text, MFD_CLOEXEC);
    if (file < 0) {
        return -1;
    }
    stream_status_write(file, &(struct stream_status){.state = STREAM_STATE(NONE)});
    (void)snprintf(text, sizeof text, "/proc/%d/fd/%d", getpid(), file);
    (void)unlink(STREAM_STATUS_LINK);
    if (symlink(text, STREAM_STATUS_LINK) != 0) {
        (void)close(file);
        return -1;
    }
    return file;
}

void stream_status_write(int file, const struct stream_status *status)
{
    struct status_file content;

    memcpy(content.status, status, sizeof *status);
    hash_status(&content, content.hash);
    (void)!pwrite(file, &content, sizeof content, 0);
}

bool stream_status_read(int file, struct stream_status *out)
{
    struct status_file content;
    uint8_t hash[sizeof content.hash];

    for (int i = 0;
         i < READ_ATTEMPTS && pread(file, &content, sizeof content, 0) == (ssize_t)sizeof content;
         i++) {
        hash_status(&content, hash);
        if (memcmp(hash, content.hash, sizeof hash) == 0) {
            memcpy(out, content.status, sizeof *out);
            out->cause[sizeof out->cause - 1] = '\0';
            return true;
        }
        (void)poll(NULL, 0, 1);
    }
    return false;
}

/* The link outlives its process, so another process may have that id now. */
bool stream_status_find(int dir, uint64_t group, struct stream_status *out)
{
    char path[PATH_SIZE] = "";
    char name[PATH_SIZE] = "";
    char expected[PATH_SIZE];

    (void)snprintf(expected, sizeof expected, "/memfd:" STATUS_NAME, group);
    if (readlinkat(dir, STREAM_STATUS_LINK, path, sizeof path - 1) < 0 ||
        readlink(path, name, sizeof name - 1) < 0 ||
        strncmp(name, expected, strlen(expected)) != 0) {
        return false;
    }
    const int file = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (file < 0) {
        return false;
    }
    const bool found = stream_status_read(file, out);
    (void)close(file);
    return found;
}

int relay_connect(int dir, int flags)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX, .sun_path = RELAY_ORDERS_SOCKET};
    const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | flags, 0);

    if (dir != AT_FDCWD) {
        (void)snprintf(at.sun_path, sizeof at.sun_path, "/proc/self/fd/%d/" RELAY_ORDERS_SOCKET,
                       dir);
    }
    if (fd >= 0 && connect(fd, (const struct sockaddr *)&at, sizeof at) != 0) {
        const int error = errno;
        (void)close(fd);
        errno = error;
        return -1;
    }
    return fd;
}

static bool send_order(int relay, const struct relay_order *order, int fd)
{
    return packet_send(relay, (struct fly_bytes){(const uint8_t *)order, sizeof *order}, fd);
}

bool relay_ask(int relay, const struct relay_order *order, int fd)
{
    uint8_t succeeded = 0;

    return send_order(relay, order, fd) && recv(relay, &succeeded, 1, 0) == 1 && succeeded == 1;
}

bool relay_tell(int dir, const struct relay_order *order)
{
    const int relay = relay_connect(dir, SOCK_NONBLOCK);

    if (relay < 0) {
        return false;
    }
    const bool sent = send_order(relay, order, -1);
    (void)close(relay);
    return sent;
}

/* haproxy_write - writes one file in HAProxy's directory. */
#include <fcntl.h>
#include <unistd.h>

#include "node/platform/net/proxy/haproxy_parts.h"

FILE *haproxy_begin_file(int dir, const char *name)
{
    int fd = openat(dir, name, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    FILE *file = fd >= 0 ? fdopen(fd, "w") : NULL;

    if (file == NULL && fd >= 0) {
        (void)close(fd);
    }
    return file;
}

bool haproxy_end_file(FILE *file)
{
    bool written = file != NULL && ferror(file) == 0;

    return file != NULL && fclose(file) == 0 && written;
}

bool haproxy_write_text(int dir, const char *name, const char *text)
{
    FILE *file = haproxy_begin_file(dir, name);

    if (file != NULL) {
        (void)fputs(text, file);
    }
    return haproxy_end_file(file);
}

#include "client/command/lab/tend_reason.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "client/command/lab/tend_rules.h"

const char *tend_reason_path(const char *folder, size_t number,
                             char out[static TEND_REASON_PATH_SIZE])
{
    (void)snprintf(out, TEND_REASON_PATH_SIZE, "%s/reason-%zu", folder, number);
    return out;
}

void tend_reason_note(const char *path, const char *why, char out[static FLY_NOTE_SIZE])
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    struct tend_tail tail = {0};

    if (fd >= 0) {
        (void)lseek(fd, -(off_t)sizeof tail.text, SEEK_END); /* fails for a shorter file */
        const ssize_t size = read(fd, tail.text, sizeof tail.text);
        tail.size = size > 0 ? (size_t)size : 0;
        (void)close(fd);
    }
    tend_tail_note(&tail, why, out);
}

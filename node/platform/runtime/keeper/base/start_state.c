#include "node/platform/runtime/keeper/base/start_state.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/file.h"

#define STATE_FILE "start"

enum { PATH_SIZE = 64 };

void start_state_store(const struct start_state *state)
{
    const int fd = open(STATE_FILE, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    if (fd >= 0) {
        (void)!pwrite(fd, state, sizeof *state, 0);
        (void)close(fd);
    }
}

void start_state_drop(void)
{
    (void)unlink(STATE_FILE);
}

bool start_state_read(int vms_dir, const char *id, struct start_state *out)
{
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/" STATE_FILE, id);
    return fly_file_read(vms_dir, path, FILE_FOLLOW, out, sizeof *out) == (ssize_t)sizeof *out;
}

#include "node/platform/runtime/keeper/oci/orphans.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <unistd.h>

#include "proto/base/file.h"

enum { TURNS = 200, WAIT_MS = 10 };

/* Some of a command line, with a NUL after each argument. */
struct words {
    char text[PATH_MAX + 64];
    size_t size;
};

static bool has_words(const char *pid, const struct words *words)
{
    char path[300];
    char text[2 * PATH_MAX];

    (void)snprintf(path, sizeof path, "/proc/%s/cmdline", pid);
    const ssize_t size = fly_file_read(AT_FDCWD, path, FILE_FOLLOW, text, sizeof text);
    return size > 0 && memmem(text, (size_t)size, words->text, words->size) != NULL;
}

/* Whether there was one. */
static bool kill_all(const struct words *words)
{
    DIR *proc = opendir("/proc");
    bool found = false;

    for (const struct dirent *at = NULL; proc != NULL && (at = readdir(proc)) != NULL;) {
        long pid = strtol(at->d_name, NULL, 10);
        /* the descriptor first: then the number cannot become another's */
        int fd = pid > 0 ? pidfd_open((pid_t)pid, 0) : -1;
        if (fd >= 0) {
            found |= has_words(at->d_name, words) && pidfd_send_signal(fd, SIGKILL, NULL, 0) == 0;
            (void)close(fd);
        }
    }
    if (proc != NULL) {
        (void)closedir(proc);
    }
    return found;
}

void orphans_end(const char *root)
{
    struct words words;

    words.size =
        (size_t)snprintf(words.text, sizeof words.text, "--root%c%s%ccreate", '\0', root, '\0') + 1;
    /* one that was being forked is seen the next time */
    for (int turn = 0; turn < TURNS && kill_all(&words); turn++) {
        (void)poll(NULL, 0, WAIT_MS);
    }
}

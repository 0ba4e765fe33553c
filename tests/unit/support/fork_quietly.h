/* fork for a child that goes on without exec. A thread that runs may hold a lock of ASan's
 * allocator, which nobody would give back in the child; so this waits until all others sleep. */
#ifndef FLY_TESTS_FORK_QUIETLY_H
#define FLY_TESTS_FORK_QUIETLY_H

#include <glob.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/check.h"

/* The caller is one of them, and so is a thread that ended while they were counted. */
static inline size_t threads_awake(void)
{
    glob_t threads;
    size_t awake = 0;

    FLY_CHECK(glob("/proc/self/task/*/stat", 0, NULL, &threads) == 0);
    for (size_t i = 0; i < threads.gl_pathc; i++) {
        char line[128];
        FILE *file = fopen(threads.gl_pathv[i], "re");
        const char *read = file != NULL ? fgets(line, sizeof line, file) : NULL;
        awake += read == NULL || strstr(line, ") S ") == NULL;
        FLY_CHECK(file == NULL || fclose(file) == 0);
    }
    globfree(&threads);
    return awake;
}

static inline pid_t fork_quietly(void)
{
    while (threads_awake() > 1) {
        (void)poll(NULL, 0, 1);
    }
    return fork();
}

#endif

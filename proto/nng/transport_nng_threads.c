/*
 * transport_nng_threads - whether this process can afford libnng's threads.
 */
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "proto/base/file.h"
#include "proto/nng/transport_nng.h"

enum {
    TASK_THREADS_MAX = 16, /* two for each core, up to this */
    OTHER_THREADS = 7,     /* resolvers, poller, timer and reaper */
    SPARE_THREADS = 8,     /* for the program itself */
    AMPLE_TASKS = 2048,    /* so much room for processes and threads needs no trial */
};

static pthread_mutex_t gate = PTHREAD_MUTEX_INITIALIZER;
static bool available;

static bool rlimit_is_below(int resource, rlim_t ample)
{
    struct rlimit limit;

    return getrlimit(resource, &limit) != 0 || limit.rlim_cur < ample;
}

/* The number behind `marker` in a small file; 0: there is none. */
static long read_number(const char *path, char marker)
{
    char text[128] = "";

    if (fly_file_read_text(AT_FDCWD, path, FILE_FOLLOW, text, sizeof text) <= 0) {
        return 0;
    }
    const char *at = marker != '\0' ? strchr(text, marker) : NULL;
    return strtol(at != NULL ? at + 1 : text, NULL, 10);
}

static bool file_is_below(const char *path, long ample)
{
    const long limit = read_number(path, '\0'); /* 0: "max" */

    return limit > 0 && limit < ample;
}

/* Looks at the cgroup `path` below `root`, and at its parents. Shortens `path`. */
static bool pids_max_is_low(const char *root, char *path, long ample)
{
    for (;;) {
        char name[2 * PATH_MAX];
        (void)snprintf(name, sizeof name, "%s%s/pids.max", root, path);
        if (file_is_below(name, ample)) {
            return true;
        }
        char *slash = strrchr(path, '/');
        if (slash == NULL) {
            return false;
        }
        *slash = '\0';
    }
}

static bool cgroup_limit_is_low(long ample)
{
    FILE *file = fopen("/proc/self/cgroup", "re");
    char line[PATH_MAX];
    bool low = false;

    if (file == NULL) {
        return true; /* unknown */
    }
    while (!low && fgets(line, sizeof line, file) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        char *version_1 = strstr(line, ":pids:");
        if (strncmp(line, "0::", strlen("0::")) == 0) {
            low = pids_max_is_low("/sys/fs/cgroup", line + strlen("0::"), ample);
        } else if (version_1 != NULL) {
            low = pids_max_is_low("/sys/fs/cgroup/pids", version_1 + strlen(":pids:"), ample);
        }
    }
    (void)fclose(file);
    return low;
}

static void *wait_at_gate(void *unused)
{
    (void)unused;
    (void)pthread_mutex_lock(&gate);
    (void)pthread_mutex_unlock(&gate);
    return NULL;
}

/* Other processes count against the same limits, so only a trial tells what is left. */
static bool try_threads(void)
{
    const long online = sysconf(_SC_NPROCESSORS_ONLN);
    const size_t cores = online > 0 ? (size_t)online : 1;
    const size_t task_threads = 2 * cores < TASK_THREADS_MAX ? 2 * cores : TASK_THREADS_MAX;
    const size_t expiry_threads = cores;
    const size_t wanted = task_threads + expiry_threads + OTHER_THREADS + SPARE_THREADS;
    pthread_t *threads = calloc(wanted, sizeof *threads);
    size_t started = 0;

    (void)pthread_mutex_lock(&gate);
    while (threads != NULL && started < wanted &&
           pthread_create(&threads[started], NULL, wait_at_gate, NULL) == 0) {
        started++;
    }
    (void)pthread_mutex_unlock(&gate);
    for (size_t i = 0; i < started; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    free(threads);
    return started == wanted;
}

/* The trial takes longer than libnng's own start, so it runs only under a low limit. */
static void check_limits(void)
{
    /* All of the computer's tasks may count against a limit, as with thousands of waiters. */
    const long ample = read_number("/proc/loadavg", '/') + AMPLE_TASKS;
    const bool limited = rlimit_is_below(RLIMIT_NPROC, (rlim_t)ample) ||
                         file_is_below("/proc/sys/kernel/pid_max", ample) ||
                         file_is_below("/proc/sys/kernel/threads-max", ample) ||
                         rlimit_is_below(RLIMIT_AS, RLIM_INFINITY) ||
                         rlimit_is_below(RLIMIT_DATA, RLIM_INFINITY) || cgroup_limit_is_low(ample);

    available = !limited || try_threads();
}

bool transport_nng_threads_available(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, check_limits);
    return available;
}

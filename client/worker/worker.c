#include "client/worker/worker.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/lib/output/exits.h"
#include "client/lib/scratch.h"
#include "client/source/image/image.h"
#include "client/worker/push.h"
#include "client/worker/sandbox.h"
#include "client/worker/unpack.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/parent_death.h"
#include "proto/base/program.h"
#include "proto/model/edge_worker.h"

enum { LOOK_MS = 50, GRACE_MS = 20000, FREE_BYTES_MIN = 256 << 20, FREE_FILES_MIN = 20000 };

static _Noreturn void fail(const char *action)
{
    fly_program_say("the edge cannot %s: %s", action, strerror(errno));
    exit(EXIT_TRY_AGAIN);
}

/* --- the child --- */

static void unpack_source(const char *pushed_branch)
{
    struct fly_error error = {0};
    enum fly_status status = FLY_OK;
    struct stat info;

    if (pushed_branch[0] != '\0') {
        status = push_unpack(EDGE_WORKER_ARCHIVE_FD, pushed_branch, EDGE_WORKER_SOURCE, &error);
    } else if (fstat(EDGE_WORKER_ARCHIVE_FD, &info) == 0 && info.st_size > 0) {
        status = unpack_archive(EDGE_WORKER_ARCHIVE_FD, EDGE_WORKER_SOURCE, &error);
    }
    if (status != FLY_OK) {
        fly_program_say("%s", error.text);
        exit(error.status == FLY_INVALID_ARGUMENT ? EXIT_USAGE : EXIT_TRY_AGAIN);
    }
    (void)close(EDGE_WORKER_ARCHIVE_FD);
}

/* The working directory stays empty, so that no relative path names a file. git and skopeo find no
 * credentials in their usual places. */
static void isolate(const char *directory)
{
    static const char *const homes[] = {"HOME", "TMPDIR", "XDG_RUNTIME_DIR"};
    const int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);

    if (nothing < 0 || dup2(nothing, STDIN_FILENO) < 0 || chdir(directory) != 0 ||
        mkdir("empty", 0700) != 0 || chdir("empty") != 0) {
        fail("prepare a temporary directory");
    }
    (void)close(nothing);
    (void)umask(022);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(homes); i++) {
        FLY_CHECK(setenv(homes[i], directory, 1) == 0);
    }
    FLY_CHECK(setenv("GIT_CONFIG_NOSYSTEM", "1", 1) == 0 &&
              setenv("GIT_TERMINAL_PROMPT", "0", 1) == 0 &&
              setenv("GIT_CEILING_DIRECTORIES", directory, 1) == 0);
    image_forbid_files();
    if (!sandbox_enter(directory)) {
        fail("enter its sandbox");
    }
}

/* --- the supervisor --- */

/* What a VM built may have directories that their owner cannot write. */
static void remove_directory(char *directory)
{
    char *const paths[] = {directory, NULL};
    FTS *walk = fts_open(paths, FTS_PHYSICAL, NULL);

    for (const FTSENT *entry = walk != NULL ? fts_read(walk) : NULL; entry != NULL;
         entry = fts_read(walk)) {
        if (entry->fts_info == FTS_D) {
            (void)chmod(entry->fts_accpath, 0700);
        } else {
            (void)remove(entry->fts_accpath);
        }
    }
    if (walk != NULL) {
        (void)fts_close(walk);
    }
}

static bool disk_is_full(const char *directory)
{
    struct statvfs disk;

    return statvfs(directory, &disk) == 0 && disk.f_blocks != 0 &&
           ((uint64_t)disk.f_bavail * disk.f_frsize < FREE_BYTES_MIN ||
            (disk.f_files != 0 && disk.f_favail < FREE_FILES_MIN));
}

/* Leaves the child a zombie, whose process group id cannot be reused. */
static bool has_ended(pid_t child, siginfo_t *info)
{
    info->si_pid = 0;
    return waitid(P_PID, (id_t)child, info, WEXITED | WNOHANG | WNOWAIT) != 0 || info->si_pid != 0;
}

static void wake(int number)
{
    (void)number;
}

static int supervise(pid_t child, const char *directory)
{
    const struct sigaction on_child = {.sa_handler = wake};
    struct pollfd control = {.fd = STDIN_FILENO, .events = POLLIN};
    int64_t kill_ms = INT64_MAX;
    siginfo_t info = {0};
    bool full = false;

    (void)sigaction(SIGCHLD, &on_child, NULL);
    while (!has_ended(child, &info) && fly_clock_boot_ms() < kill_ms) {
        const bool closed = poll(&control, 1, LOOK_MS) > 0;
        full = full || (control.fd >= 0 && disk_is_full(directory));
        if (control.fd >= 0 && (closed || full)) {
            control.fd = -1;
            kill_ms = fly_clock_boot_ms() + (full ? GRACE_MS / 10 : GRACE_MS);
            (void)kill(-child, (control.revents & POLLIN) != 0 ? SIGINT : SIGTERM);
        }
    }
    (void)kill(-child, SIGKILL);
    while (waitpid(-child, NULL, 0) > 0 || errno == EINTR) {
    }
    if (info.si_pid != 0 && info.si_code == CLD_EXITED && (info.si_status == 0 || !full)) {
        return info.si_status;
    }
    if (control.fd < 0 && !full) {
        return EXIT_INTERRUPTED;
    }
    fly_program_say("%s", full ? "the edge has too little free disk space" : "flyrpc was killed");
    return EXIT_TRY_AGAIN;
}

void worker_enter(const char *pushed_branch)
{
    static char directory[SCRATCH_PATH_SIZE];
    const struct sigaction ignore = {.sa_handler = SIG_IGN};
    const char *temporary = getenv("TMPDIR");
    const pid_t parent = getpid();

    if (temporary != NULL && temporary[0] != '/') {
        (void)unsetenv("TMPDIR");
    }
    if (!scratch_folder(directory)) {
        fail("create a temporary directory");
    }
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
    const pid_t child = fork();
    if (child == 0) {
        if (setpgid(0, 0) != 0 || !parent_death_signal(parent, SIGKILL)) {
            fail("start a process");
        }
        isolate(directory);
        unpack_source(pushed_branch);
        return;
    }
    if (child < 0) {
        (void)rmdir(directory);
        fail("start a process");
    }
    (void)setpgid(child, child);
    (void)close(EDGE_WORKER_ARCHIVE_FD);
    (void)sigaction(SIGPIPE, &ignore, NULL); /* the node may be gone */
    const int code = supervise(child, directory);
    remove_directory(directory);
    _exit(code);
}

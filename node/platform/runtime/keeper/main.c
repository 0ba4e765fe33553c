/*
 * flykeeper DIR - checks its folder, says what is wrong with it, and goes to the background.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/visit.h"
#include "node/platform/runtime/keeper/keeper.h"
#include "proto/base/program.h"

enum { EXIT_USAGE = 64, EXIT_AGAIN = 75, LOCK_TRIES = 100, LOCK_WAIT_MS = 20 };

static const char usage[] =
    "Usage: flykeeper [--clean] DIR\n"
    "       flykeeper --clean|--inspect DIR PROGRAM [ARGUMENT...]\n\n"
    "Supervises the VM described in DIR/vm.json: runs the container with an OCI\n"
    "runtime, restarts it, stores its log, and accepts commands on the socket\n"
    "DIR/ctl. flynode starts one keeper for each VM.\n\n"
    "flykeeper returns once the socket is ready. With --clean, flykeeper starts\n"
    "nothing and removes all that a killed keeper left, except the files in DIR.\n"
    "PROGRAM then runs with the VM's disk at DIR/data. With --inspect, it does so\n"
    "while the VM may be running.\n\n"
    "Exit codes: 64: invalid DIR or vm.json; 75: a keeper is already running in DIR;\n"
    "1: system error.\n";

static _Noreturn void give_up(int code, const char *text)
{
    (void)fprintf(stderr, "flykeeper: %s\n", text);
    exit(code);
}

/* Who holds it is alive; the kernel frees it when the last process that has it ends. A keeper that
 * was killed while it started a program leaves one that ends a moment later: it may still have the
 * keeper's port, too. */
static void lock_folder(void)
{
    struct flock all = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int fd = open("lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0) {
        give_up(EXIT_FAILURE, strerror(errno));
    }
    for (int tries = 0; fcntl(fd, F_OFD_SETLK, &all) != 0; tries++) {
        if (tries == LOCK_TRIES) {
            give_up(EXIT_AGAIN, "a keeper is already running in this directory");
        }
        (void)poll(NULL, 0, LOCK_WAIT_MS);
    }
    if (ftruncate(fd, 0) == 0) {
        (void)dprintf(fd, "%d\n", getpid());
    }
}

/* The caller's terminal, pipes and environment are none of a keeper's business: a pipe that it held
 * would keep its reader waiting. */
static void detach(void)
{
    int none = open("/dev/null", O_RDWR | O_CLOEXEC);
    int err = open("keeper.err", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);

    (void)dup2(none, STDIN_FILENO);
    (void)dup2(none, STDOUT_FILENO);
    (void)dup2(err >= 0 ? err : none, STDERR_FILENO);
    (void)close(none);
    (void)close(err);
}

static void open_folder(struct keeper *keeper)
{
    struct fly_error error;

    lock_folder();
    if (vm_load("vm.json", &keeper->vm, &error) != FLY_OK) {
        give_up(EXIT_USAGE, error.text);
    }
    if (keeper_open(keeper, &error) != FLY_OK) {
        give_up(EXIT_FAILURE, error.text);
    }
}

static _Noreturn void keep(struct keeper *keeper, int ready)
{
    (void)setsid();
    open_folder(keeper);
    detach();
    if (write(ready, "", 1) != 1) {
        exit(EXIT_FAILURE); /* who started it is gone before it could know */
    }
    (void)close(ready);
    keeper_run(keeper);
    if (keeper->vm.env_file != NULL) { /* --clean leaves it: the next keeper may have it already */
        (void)unlink(keeper->vm.env_file);
    }
    exit(EXIT_SUCCESS);
}

/* Waits until it is ready; its exit code if it never was. */
static int start_keeper(struct keeper *keeper)
{
    int ready[2];
    int status = 0;
    char byte = 0;

    if (pipe2(ready, O_CLOEXEC) != 0) {
        give_up(EXIT_FAILURE, strerror(errno));
    }
    pid_t pid = fork();
    if (pid == 0) {
        (void)close(ready[0]);
        keep(keeper, ready[1]);
    }
    (void)close(ready[1]);
    if (pid < 0) {
        give_up(EXIT_FAILURE, strerror(errno));
    }
    if (read(ready[0], &byte, 1) == 1) {
        return EXIT_SUCCESS;
    }
    return waitpid(pid, &status, 0) == pid && WIFEXITED(status) ? WEXITSTATUS(status)
                                                                : EXIT_FAILURE;
}

/* 0: no keeper holds the lock. */
static pid_t find_keeper(void)
{
    struct flock all = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    char text[16] = "";
    const int fd = open("lock", O_RDWR | O_CLOEXEC);

    if (fd < 0) {
        return 0;
    }
    const bool held = fcntl(fd, F_OFD_GETLK, &all) == 0 && all.l_type != F_UNLCK &&
                      read(fd, text, sizeof text - 1) > 0;
    (void)close(fd);
    return held ? (pid_t)strtol(text, NULL, 10) : 0;
}

static _Noreturn void visit(const struct vm *vm, pid_t keeper, char *const *argv)
{
    visit_disk(vm, keeper, argv);
    give_up(errno == EAGAIN ? EXIT_AGAIN : EXIT_FAILURE, strerror(errno));
}

static _Noreturn void inspect(struct vm *vm, char *const *argv)
{
    struct fly_error error;

    if (vm_load("vm.json", vm, &error) != FLY_OK) {
        give_up(EXIT_USAGE, error.text);
    }
    visit(vm, find_keeper(), argv);
}

/* What a caller may have changed and exec(2) keeps. */
static void forget_caller(void)
{
    const struct sigaction standard = {.sa_handler = SIG_DFL};

    (void)sigaction(SIGCHLD, &standard, NULL); /* ignored, it would hide how children end */
    (void)close_range(STDERR_FILENO + 1, ~0U, 0);
    (void)umask(022);
    (void)clearenv(); /* runtimes hand some of it on, such as systemd's sockets */
    (void)setenv("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", 1);
}

int main(int argc, char **argv)
{
    static struct keeper keeper;
    const bool clean = argc >= 3 && strcmp(argv[1], "--clean") == 0;
    const bool inspects = argc >= 4 && strcmp(argv[1], "--inspect") == 0;
    const char *folder = argv[clean || inspects ? 2 : argc - 1];

    fly_program_begin("flykeeper");
    if (argc == 2 && strcmp(folder, "--help") == 0) {
        (void)fputs(usage, stdout);
        return EXIT_SUCCESS;
    }
    if ((argc != 2 && !clean && !inspects) || folder[0] == '-') {
        (void)fputs(usage, stderr);
        return EXIT_USAGE;
    }
    if (geteuid() != 0) {
        give_up(EXIT_FAILURE, "only root can set up a VM's users and limits");
    }
    if (chdir(folder) != 0) {
        (void)fprintf(stderr, "flykeeper: %s: %s\n", folder, strerror(errno));
        return EXIT_USAGE;
    }
    forget_caller();
    if (inspects) {
        inspect(&keeper.vm, argv + 3);
    }
    if (!clean) {
        return start_keeper(&keeper);
    }
    keeper.ending = true;
    open_folder(&keeper);
    keeper_run(&keeper);
    (void)unlink("state.json"); /* nothing is left that it could be about */
    if (argc > 3) {
        visit(&keeper.vm, 0, argv + 3);
    }
    return EXIT_SUCCESS;
}

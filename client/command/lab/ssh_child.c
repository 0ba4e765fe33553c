#include "client/command/lab/ssh_child.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/command/lab/ssh_link.h"
#include "client/command/lab/ssh_remote.h"
#include "client/command/reserve/descendants.h"
#include "client/command/reserve/guard.h"
#include "client/lib/output/exits.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/parent_death.h"
#include "proto/base/program.h"

enum { STOP_MS = 1000, POLL_MAX_MS = 60000, LINGER_STEP_MS = 200, WAKE_EVERY_MS = 100 };

static const int passed[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};

/* Static, because signal handlers use it. */
static struct {
    volatile sig_atomic_t pid; /* 0: it has ended with `status` */
    volatile sig_atomic_t was_signalled;
    int wake[2];
    int status;
    bool is_suspended;
    char *program;      /* ssh's path, if `ssh` is the link; else NULL */
    char *proxy_option; /* may be NULL */
    char link_directory[SCRATCH_PATH_SIZE];
} child;

/* The second ssh, which brings SIGUSR1 to the remote command. */
static struct {
    volatile sig_atomic_t is_due;
    pid_t pid; /* 0: none is running */
    const char *const *argv;
} messenger;

static struct {
    pid_t pid;
    int socket; /* takes the order, and brings the code of `await_end` */
    void *order;
    size_t order_size;
} supervisor;

static void on_signal(int number)
{
    const int saved = errno;

    if (number == SIGUSR1) {
        messenger.is_due = 1;
    }
    if (number == SIGCHLD || number == SIGUSR1) {
        (void)!write(child.wake[1], "", 1);
    } else if (child.pid > 0) {
        child.was_signalled = 1;
        (void)kill(child.pid, number);
    }
    errno = saved;
}

static _Noreturn void become_ssh(const char *program, const char *const *argv, pid_t parent,
                                 const sigset_t *mask)
{
    static const int changed[] = {SIGINT, SIGTERM, SIGPIPE, SIGXFSZ}; /* by flyrpc's start */

    if (!parent_death_signal(parent, SIGTERM)) {
        _exit(GUARD_CANNOT_RUN);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(changed); i++) {
        const bool stays_ignored = changed[i] != SIGTERM && fly_program_was_ignored(changed[i]);
        (void)sigaction(changed[i],
                        &(struct sigaction){.sa_handler = stays_ignored ? SIG_IGN : SIG_DFL}, NULL);
    }
    (void)sigaction(SIGUSR1, &(struct sigaction){.sa_handler = SIG_IGN}, NULL); /* for the job */
    (void)sigprocmask(SIG_SETMASK, mask, NULL);
    (void)execvp(program, (char *const *)(uintptr_t)argv);
    const int error = errno;
    fly_program_say("cannot run OpenSSH's %s: %s", argv[0], strerror(error));
    _exit(error == ENOENT ? GUARD_NOT_FOUND : GUARD_CANNOT_RUN);
}

static void remove_link(void)
{
    if (child.program != NULL) {
        scratch_remove(child.link_directory);
    }
}

/* ssh keeps the first value of an option. */
static const char **with_first_option(const char *const *argv, const char *option)
{
    size_t count = 0;

    while (argv[count] != NULL) {
        count++;
    }
    const char **words = calloc(count + 2, sizeof *words);
    FLY_CHECK(words != NULL);
    words[0] = argv[0];
    words[1] = option;
    memcpy((void *)(words + 2), (const void *)(argv + 1), (count - 1) * sizeof *words);
    return words;
}

/* Call it with all signals blocked. `mask` is for ssh. */
static pid_t fork_ssh(const char *const *argv, const sigset_t *mask)
{
    const pid_t self = getpid();
    const pid_t pid = fork();

    if (pid == 0) {
        argv = child.proxy_option != NULL ? with_first_option(argv, child.proxy_option) : argv;
        become_ssh(child.program != NULL ? child.program : argv[0], argv, self, mask);
    }
    return pid;
}

void ssh_child_pass_warnings(const char *const *argv)
{
    messenger.argv = argv;
}

static void say_unwarned(void)
{
    fly_program_say("warning: SIGUSR1 has not reached the remote command: it has no handler, or a "
                    "second login needs a password");
}

static void tend_messenger(void)
{
    sigset_t all;
    sigset_t mask;
    int status = 0;

    if (messenger.pid > 0 && waitpid(messenger.pid, &status, WNOHANG) > 0) {
        messenger.pid = 0;
        if (status != 0 && child.was_signalled == 0) {
            say_unwarned();
        }
    }
    if (messenger.pid <= 0 && messenger.is_due != 0 && child.pid > 0) {
        messenger.is_due = 0;
        (void)sigfillset(&all);
        (void)pthread_sigmask(SIG_SETMASK, &all, &mask);
        messenger.pid = fork_ssh(messenger.argv, &mask);
        (void)pthread_sigmask(SIG_SETMASK, &mask, NULL);
        if (messenger.pid < 0) {
            fly_program_say("warning: cannot pass SIGUSR1 on: %s", strerror(errno));
        }
    }
}

int ssh_child_start(const char *const *argv, const struct ssh_settings *settings)
{
    const bool has_proxy = settings != NULL && settings->has_proxy;
    const struct sigaction ours = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
    const struct sigaction ignore = {.sa_handler = SIG_IGN}; /* as under nohup */
    struct sigaction before;
    sigset_t all;
    sigset_t mask;

    if (pipe2(child.wake, O_CLOEXEC | O_NONBLOCK) != 0) {
        return errno;
    }
    child.program = has_proxy ? ssh_link_enter_for_proxies(child.link_directory) : NULL;
    if (has_proxy && settings->proxy_option[0] != '\0') {
        child.proxy_option = strdup(settings->proxy_option);
        FLY_CHECK(child.proxy_option != NULL);
    }
    (void)sigaction(SIGCHLD, &ours, NULL);
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &mask);
    const pid_t pid = fork_ssh(argv, &mask);
    const int error = pid < 0 ? errno : 0;
    if (pid < 0) {
        remove_link();
    }
    child.pid = pid;
    (void)sigaction(SIGUSR1, messenger.argv != NULL ? &ours : &ignore, NULL);
    for (size_t i = 0; pid > 0 && i < FLY_ARRAY_COUNT(passed); i++) {
        (void)sigaction(passed[i], NULL, &before);
        const bool ignores = before.sa_handler == SIG_IGN || fly_program_was_ignored(passed[i]);
        (void)sigaction(passed[i], ignores ? &ignore : &ours, NULL);
    }
    (void)pthread_sigmask(SIG_SETMASK, &mask, NULL);
    return error;
}

/* Returns whether ssh has just been suspended from its terminal. */
static bool look_at_ssh(void)
{
    char unused[64];

    (void)!read(child.wake[0], unused, sizeof unused);
    if (child.pid <= 0 ||
        waitpid(child.pid, &child.status, WNOHANG | WUNTRACED | WCONTINUED) <= 0) {
        return false;
    }
    child.is_suspended = WIFSTOPPED(child.status);
    if (WIFEXITED(child.status) || WIFSIGNALED(child.status)) {
        child.pid = 0;
        remove_link();
    }
    return child.is_suspended && WSTOPSIG(child.status) == SIGTSTP;
}

/* Waits until ssh has ended, `fd` is readable, or this time of the boot clock has come. */
static void await_ssh(int fd, int64_t until_ms, bool suspends_too)
{
    struct pollfd fds[] = {{.fd = fd, .events = POLLIN}, {.fd = child.wake[0], .events = POLLIN}};

    while (fds[0].revents == 0) {
        /* ssh's ~^Z stops only ssh, and the shell sees only us. */
        if (look_at_ssh() && suspends_too && poll(fds, 1, 0) == 0) {
            (void)raise(SIGTSTP);
        }
        tend_messenger();
        const int64_t left_ms = until_ms - fly_clock_boot_ms();
        if (child.pid == 0 || left_ms <= 0) {
            return;
        }
        (void)poll(fds, FLY_ARRAY_COUNT(fds), left_ms < POLL_MAX_MS ? (int)left_ms : POLL_MAX_MS);
    }
}

static void stop_ssh(void)
{
    (void)look_at_ssh();
    if (!child.is_suspended) {
        on_signal(SIGTERM); /* ssh then restores the terminal */
        await_ssh(-1, fly_clock_boot_ms() + STOP_MS, false);
    }
    if (child.pid > 0) {
        /* A suspended proxy would keep the connection open. */
        (void)descendants_signal(SIGKILL, NULL);
        on_signal(SIGKILL);
        await_ssh(-1, INT64_MAX, false);
    }
}

static int code_of_ssh(void)
{
    return WIFSIGNALED(child.status) ? 128 + WTERMSIG(child.status) : WEXITSTATUS(child.status);
}

/* All signals stay blocked here, so only the parent ends this process. */
static _Noreturn void become_supervisor(int (*await_end)(void *user), void *user, pid_t parent,
                                        int socket)
{
    if (setsid() < 0 || !parent_death_signal(parent, SIGKILL) ||
        recv(socket, supervisor.order, supervisor.order_size, 0) !=
            (ssize_t)supervisor.order_size) {
        _exit(EXIT_ERROR);
    }
    const uint8_t code = (uint8_t)await_end(user);
    (void)send(socket, &code, 1, MSG_NOSIGNAL);
    while (kill(parent, SIGCONT) == 0) { /* only the parent, or a script around it would go on */
        (void)poll(NULL, 0, WAKE_EVERY_MS);
    }
    _exit(EXIT_ERROR);
}

void ssh_child_create_supervisor(int (*await_end)(void *user), void *user, void *order, size_t size)
{
    const pid_t self = getpid();
    int ends[2];
    sigset_t all;
    sigset_t mask;

    FLY_CHECK(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0);
    supervisor.socket = ends[0];
    supervisor.order = order;
    supervisor.order_size = size;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &mask);
    supervisor.pid = fork();
    if (supervisor.pid == 0) {
        (void)close(ends[0]);
        become_supervisor(await_end, user, self, ends[1]);
    }
    (void)pthread_sigmask(SIG_SETMASK, &mask, NULL);
    (void)close(ends[1]);
}

int ssh_child_supervise(bool *was_ended)
{
    uint8_t code = EXIT_ERROR; /* if the supervisor could not start, or is killed */

    (void)send(supervisor.socket, supervisor.order, supervisor.order_size, MSG_NOSIGNAL);
    await_ssh(supervisor.socket, INT64_MAX, true);
    *was_ended = child.pid > 0;
    if (*was_ended) {
        (void)recv(supervisor.socket, &code, 1, 0);
        stop_ssh();
    }
    if (supervisor.pid > 0) {
        (void)kill(supervisor.pid, SIGKILL);
        (void)waitpid(supervisor.pid, NULL, 0);
    }
    return *was_ended ? code : code_of_ssh();
}

/* The machine is released when the guarded command's last process has ended, so we stay until the
 * remote processes have. */
int ssh_child_follow(bool has_terminal)
{
    await_ssh(-1, INT64_MAX, true);
    const int64_t until_ms = fly_clock_boot_ms() + SSH_REMOTE_END_MS;
    while (child.was_signalled != 0 && !has_terminal && fly_clock_boot_ms() < until_ms) {
        (void)poll(NULL, 0, LINGER_STEP_MS);
    }
    return code_of_ssh();
}

#include "proto/base/program.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "proto/base/text.h"

enum { DID_SIZE = 2048, NOT_KNOWN = -1 };

static const char *program = "";
static char did[DID_SIZE];
static int wrong;        /* errno of the first output that was not taken; 0: all was */
static bool ended;       /* stdout is closed */
static unsigned ignored; /* at the start: a bit for each signal */

/* Each gets the lowest number that is free: its own. Opened the wrong way round, it fails as a
 * closed one does, so that nobody takes lost output for written. */
static void open_closed(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        int way = fd == STDIN_FILENO ? O_WRONLY : O_RDONLY;
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", way) < 0 && open("/", O_RDONLY) < 0) {
            _exit(EXIT_FAILURE);
        }
    }
}

static void on_exit_code(int code, void *unused)
{
    int told = fly_program_end(code);

    (void)unused;
    if (told != code) {
        _exit(told); /* exit() must not be called again */
    }
}

void fly_program_begin(const char *name)
{
    const struct sigaction ignore = {.sa_handler = SIG_IGN};
    static const int noted[] = {SIGINT, SIGTERM, SIGPIPE, SIGXFSZ, SIGCHLD};

    open_closed();
    program = name;
    for (size_t i = 0; i < sizeof noted / sizeof noted[0]; i++) {
        struct sigaction before = {.sa_handler = SIG_DFL};
        (void)sigaction(noted[i], NULL, &before);
        ignored |= before.sa_handler == SIG_IGN ? 1U << noted[i] : 0;
    }
    /* write() tells instead: a signal would end us before it is said what was done */
    (void)sigaction(SIGPIPE, &ignore, NULL);
    (void)sigaction(SIGXFSZ, &ignore, NULL);
    (void)on_exit(on_exit_code, NULL);
}

bool fly_program_was_ignored(int number)
{
    return (ignored >> number & 1) != 0;
}

void fly_program_did(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(did, sizeof did, format, args);
    va_end(args);
}

static bool reader_gone(void)
{
    struct pollfd out = {.fd = STDOUT_FILENO};

    return poll(&out, 1, 0) == 1 && (out.revents & (POLLERR | POLLHUP)) != 0;
}

void fly_program_say(const char *format, ...)
{
    char text[2048];
    char clean[sizeof text];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    fly_text_copy(text, clean, sizeof clean, FLY_TEXT_LINES);
    (void)fprintf(stderr, "%s: %s\n", program, clean);
}

bool fly_program_flush(void)
{
    errno = 0;
    if ((fflush(stdout) != 0 || ferror(stdout) != 0) && wrong == 0) {
        /* of an earlier write that failed, stdio keeps only that it did */
        wrong = errno != 0 ? errno : reader_gone() ? EPIPE : NOT_KNOWN;
    }
    return wrong == 0;
}

bool fly_program_unread(void)
{
    if (wrong == 0 && reader_gone()) {
        wrong = EPIPE;
    }
    return wrong == EPIPE;
}

int fly_program_end(int code)
{
    const struct sigaction standard = {.sa_handler = SIG_DFL};

    if (ended) {
        return code;
    }
    ended = true;
    (void)fly_program_flush();
    errno = 0;
    /* some file systems say only now that there is no room */
    if (fclose(stdout) != 0 && wrong == 0) {
        wrong = errno;
    }
    if (wrong == 0) {
        return code;
    }
    /* A caller that ignores SIGPIPE wants to be told of it. */
    bool quiet = wrong == EPIPE && !fly_program_was_ignored(SIGPIPE);
    if (!quiet) {
        (void)fprintf(stderr, "%s: cannot write the output: %s\n", program,
                      wrong == NOT_KNOWN ? "incomplete write" : strerror(wrong));
    }
    if (did[0] != '\0') {
        (void)fprintf(stderr, "%s: %s\n", program, did);
    }
    if (quiet && code == EXIT_SUCCESS) {
        (void)sigaction(SIGPIPE, &standard, NULL);
        (void)raise(SIGPIPE);
    }
    return code == EXIT_SUCCESS ? EXIT_FAILURE : code;
}

bool fly_program_notify(const char *text)
{
    const char *path = getenv("NOTIFY_SOCKET");
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    size_t length = path != NULL ? strlen(path) : 0;

    if (length < 2 || length >= sizeof to.sun_path) {
        return true; /* there is none */
    }
    memcpy(to.sun_path, path, length);
    if (path[0] == '@') {
        to.sun_path[0] = '\0'; /* an abstract one */
    }
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return false;
    }
    ssize_t sent =
        sendto(fd, text, strlen(text), MSG_DONTWAIT | MSG_NOSIGNAL, (struct sockaddr *)&to,
               (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length));
    bool full = sent < 0 && errno == EAGAIN;
    (void)close(fd);
    return !full;
}

#include "client/source/credentials/capture.h"

#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/lib/scratch.h"
#include "client/lib/session/session.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/process.h"

enum { LOOK_MS = 10 };

void secret_file_open(struct secret_file *file, const char *format, ...)
{
    char pid[16] = ""; /* as this /proc numbers it */
    va_list values;

    file->fd = memfd_create("secret", MFD_CLOEXEC);
    FLY_CHECK(file->fd >= 0 && fchmod(file->fd, 0600) == 0);
    va_start(values, format);
    const int written = vdprintf(file->fd, format, values);
    va_end(values);
    FLY_CHECK(written >= 0 && lseek(file->fd, 0, SEEK_SET) == 0);
    if (readlink("/proc/self", pid, sizeof pid - 1) <= 0) {
        (void)snprintf(pid, sizeof pid, "%d", (int)getpid());
    }
    (void)snprintf(file->path, sizeof file->path, "/proc/%s/fd/%d", pid, file->fd);
}

void secret_file_close(struct secret_file *file)
{
    if (file->fd >= 0) {
        (void)close(file->fd);
    }
    file->fd = -1;
}

void capture_scrub(char *text, const char *secret)
{
    const size_t size = strlen(secret);

    for (char *at = text; size > 0 && (at = strstr(at, secret)) != NULL; at += size) {
        memset(at, '*', size);
    }
}

static int wait_until(pid_t child, int64_t until_ms)
{
    int status = 0;
    pid_t ended = 0;

    while ((ended = waitpid(child, &status, WNOHANG)) == 0) {
        if (fly_clock_boot_ms() >= until_ms || !session_pause(LOOK_MS)) {
            (void)kill(child, SIGKILL);
            (void)fly_process_wait(child);
            return CAPTURE_STOPPED;
        }
    }
    return ended > 0 && WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

/* Closes the file. */
static void read_text(int fd, char out[static CAPTURE_TEXT_SIZE])
{
    const ssize_t size = fd >= 0 ? pread(fd, out, CAPTURE_TEXT_SIZE - 1, 0) : 0;

    out[size > 0 ? size : 0] = '\0';
    if (fd >= 0) {
        (void)close(fd);
    }
}

int capture_program(const char *const *argv, struct capture *capture)
{
    /* on the disk, which the worker's supervisor watches: a server decides how much is printed */
    const int errors = scratch_file();
    const int text = capture->output == 0 ? scratch_file() : -1;
    const int64_t until_ms =
        capture->timeout_ms != 0 ? fly_clock_boot_ms() + capture->timeout_ms : INT64_MAX;
    struct secret_file input;
    pid_t child = 0;

    secret_file_open(&input, "%s", capture->input != NULL ? capture->input : "");
    const int output = capture->output != 0 ? capture->output : text;
    const struct fly_process process = {
        .argv = argv,
        .files = {FLY_FILE_COPY(input.fd), FLY_FILE_COPY(output), FLY_FILE_COPY(errors)},
        .closes_others = true};
    const int code = errors < 0 || output < 0                   ? 1
                     : fly_process_start(&process, &child) != 0 ? CAPTURE_MISSING
                                                                : wait_until(child, until_ms);
    secret_file_close(&input);
    read_text(text, capture->text);
    read_text(errors, capture->errors);
    return code;
}

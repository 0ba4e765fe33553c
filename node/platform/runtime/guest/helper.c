#include "node/platform/runtime/guest/helper.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/exec/copy.h"

#define RELEASE_DIRECTORY "app"
#define OVERLAY_PREFIX "/data/flylight/"

enum { EXIT_NOT_RUN = 126, EXIT_NOT_FOUND = 127 };

static bool set_variables(void)
{
    char name[sizeof HELPER_VARIABLE_PREFIX + 16];

    for (unsigned i = 0;; i++) {
        (void)snprintf(name, sizeof name, HELPER_VARIABLE_PREFIX "%u", i);
        char *assignment = getenv(name);
        if (assignment == NULL) {
            return true;
        }
        if (unsetenv(name) != 0 || putenv(assignment) != 0) {
            return false;
        }
    }
}

int helper_exec(const char *directory, char **command)
{
    if (directory[0] != '\0' && (chdir(directory) != 0 || setenv("PWD", directory, 1) != 0)) {
        (void)fprintf(stderr, "cannot enter %s: %s\n", directory, strerror(errno));
        return EXIT_NOT_RUN;
    }
    if (set_variables()) {
        (void)execvp(command[0], command);
    }
    const int reason = errno;
    (void)fprintf(stderr, "%s: %s\n", command[0], strerror(reason));
    return reason == ENOENT ? EXIT_NOT_FOUND : EXIT_NOT_RUN;
}

/* --- copies --- */

static bool read_input(void *user, void *out, size_t size)
{
    (void)user;
    return fread(out, 1, size, stdin) == size;
}

static bool write_output(void *user, const void *data, size_t size)
{
    (void)user;
    return fwrite(data, 1, size, stdout) == size;
}

static void report_skipped(void *user, const char *path, const char *reason)
{
    (void)user;
    (void)fprintf(stderr, "skipped %s: %s\n", path, reason);
}

static bool is_durable(dev_t device, char *const *paths)
{
    struct stat info;

    while (*paths != NULL && (stat(*paths, &info) != 0 || info.st_dev != device)) {
        paths++;
    }
    return *paths != NULL;
}

/* Where the program has a kept file, which is in the overlay unless the app has an image. False:
 * the argument names no kept file. */
static bool locate_kept(const char *argument, char out[static COPY_PATH_SIZE])
{
    if (strncmp(argument, HELPER_KEPT_PREFIX "/", strlen(HELPER_KEPT_PREFIX "/")) != 0) {
        return false;
    }
    (void)snprintf(out, COPY_PATH_SIZE, "%s%s",
                   access(OVERLAY_PREFIX RELEASE_DIRECTORY, F_OK) == 0 ? OVERLAY_PREFIX : "/",
                   argument + strlen(HELPER_KEPT_PREFIX "/"));
    return true;
}

static bool is_kept(void *durable_paths, const struct stat *link)
{
    char path[COPY_PATH_SIZE];
    struct stat info;

    for (char *const *each = (char *const *)durable_paths; *each != NULL; each++) {
        if (locate_kept(*each, path) && lstat(path, &info) == 0 && info.st_dev == link->st_dev &&
            info.st_ino == link->st_ino) {
            return true;
        }
    }
    return false;
}

/* Whether the destination is a kept file, or the directory of a kept file called `name`. */
static bool find_kept(const char *path, const char *name, char *const *durable_paths,
                      char out[static COPY_PATH_SIZE])
{
    const size_t size = strlen(path) - (path[0] != '\0' && path[strlen(path) - 1] == '/');

    for (char *const *each = durable_paths; *each != NULL; each++) {
        const char *file = locate_kept(*each, out) ? *each + strlen(HELPER_KEPT_PREFIX) : NULL;
        if (file != NULL &&
            (strcmp(file, path) == 0 || (strncmp(file, path, size) == 0 && file[size] == '/' &&
                                         strcmp(file + size + 1, name) == 0))) {
            return true;
        }
    }
    return false;
}

/* An app without an image changes the files of its release in an overlay. A download has those
 * changes, as it does for an image. */
static const char *current_path(const char *path, char *const *durable_paths)
{
    static char in_overlay[sizeof OVERLAY_PREFIX + COPY_PATH_SIZE];
    const char *relative = path + strspn(path, "/");
    const size_t size = strcspn(relative, "/");
    struct stat info;

    if (size != strlen(RELEASE_DIRECTORY) || strncmp(relative, RELEASE_DIRECTORY, size) != 0 ||
        strlen(relative) >= COPY_PATH_SIZE || lstat(OVERLAY_PREFIX RELEASE_DIRECTORY, &info) != 0 ||
        !S_ISDIR(info.st_mode) || is_durable(info.st_dev, durable_paths) ||
        (stat(path, &info) == 0 && is_durable(info.st_dev, durable_paths))) {
        return path;
    }
    (void)snprintf(in_overlay, sizeof in_overlay, OVERLAY_PREFIX "%s", relative);
    return in_overlay;
}

static void name_writable_path(struct copy *c, const char *path, char *const *durable_paths)
{
    const char *current = current_path(path, durable_paths);
    const size_t used = strlen(c->error);

    if (c->is_read_only && current != path) {
        (void)snprintf(c->error + used, sizeof c->error - used,
                       "; the app's writable copy is %.200s", current);
    } else if (c->is_read_only && access("/data", W_OK) == 0) {
        (void)snprintf(c->error + used, sizeof c->error - used, "; /data is writable");
    }
}

static bool receive(struct copy *c, const char *path, const char *name, char *const *durable_paths)
{
    char kept[COPY_PATH_SIZE];
    const bool replaces_kept = find_kept(path, name, durable_paths, kept);
    const struct copy_destination to = {
        .path = replaces_kept ? kept : path, .name = name, .trusts_sender = true};

    if (!copy_receive(c, &to)) {
        name_writable_path(c, path, durable_paths);
        return false;
    }
    if (!is_durable(c->device, durable_paths) && !replaces_kept) {
        (void)fprintf(stderr,
                      "%s is not in a volume, so the copy is lost when this replica or VM "
                      "is replaced\n",
                      path);
    }
    return true;
}

int helper_copy(char *const *durable_paths)
{
    static struct copy c = {
        .read = read_input, .write = write_output, .skip = report_skipped, .follows_link = is_kept};
    static struct copy_record request;
    const struct sigaction ignore = {.sa_handler = SIG_IGN};

    c.user = (void *)(uintptr_t)durable_paths;
    /* When the session breaks, the input ends, and the unfinished file is removed. */
    (void)sigaction(SIGHUP, &ignore, NULL);
    (void)sigaction(SIGPIPE, &ignore, NULL);
    const bool has_request = copy_get(&c);
    request = c.record;
    const char *name = copy_second_text(&request);
    if (!has_request || request.kind != COPY_REQUEST || name == NULL ||
        (request.mode & ~(COPY_UPLOADS | COPY_FOLLOWS_SOURCE)) != 0) {
        (void)fputs("the VM does not understand the request: upgrade its host\n", stderr);
        return EXIT_FAILURE;
    }
    const bool ok = (request.mode & COPY_UPLOADS) != 0
                        ? receive(&c, request.data, name, durable_paths)
                        : copy_send(&c, current_path(request.data, durable_paths),
                                    (request.mode & COPY_FOLLOWS_SOURCE) != 0);
    if (fflush(stdout) != 0 || !ok) {
        (void)fprintf(stderr, "%s\n", c.error[0] != '\0' ? c.error : "the transfer ended early");
        return EXIT_FAILURE;
    }
    return EXIT_SUCCESS;
}

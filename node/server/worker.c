#include "node/server/worker.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/server/handler.h"
#include "node/server/worker_pass.h"
#include "proto/base/check.h"
#include "proto/base/host_features.h"
#include "proto/base/log.h"
#include "proto/base/process.h"
#include "proto/worker/notice_record.h"

enum { CHILD_FDS = EDGE_WORKER_ARCHIVE_FD + 1, READS_MAX = 16, EXIT_KILLED = 75 };

_Static_assert((int)CHILD_FDS <= (int)FLY_PROCESS_FILES_MAX, "the worker gets every descriptor");

static const char *const inherited[] = {
    "PATH",     "TMPDIR",       "https_proxy",   "HTTPS_PROXY",  "no_proxy",
    "NO_PROXY", "ASAN_OPTIONS", "UBSAN_OPTIONS", "LSAN_OPTIONS", EDGE_WORKER_TRUST_VARIABLES};

int deploy_archive_file(void)
{
    const char *directory = getenv("TMPDIR");
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/flylight-archive-XXXXXX",
                   directory != NULL && directory[0] == '/' ? directory : "/var/tmp");
    const int fd = mkostemp(path, O_CLOEXEC);
    if (fd >= 0) {
        (void)unlink(path);
    }
    return fd;
}

/* --- starting --- */

/* This node if it is an edge, or else any edge that serves. False: there is none. */
static bool find_edge(const struct front *f, char url[static DIRECTORY_URL_SIZE])
{
    const struct directory *d = f->config.directory;
    const struct gossip_member *edge = NULL;

    if (f->config.links == NULL) {
        return f->own_url != NULL && fly_copy_string(url, DIRECTORY_URL_SIZE, f->own_url);
    }
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if ((m->credential.roles & m->meta.roles & NODE_ROLE_EDGE) != 0 &&
            (m->self || (edge == NULL && directory_serves(m)))) {
            edge = m;
        }
    }
    if (edge != NULL) {
        directory_dial_url(d, edge, url);
    }
    return edge != NULL;
}

/* Beside this program, or else on the PATH. */
static const char *find_program(char out[static PATH_MAX])
{
    static const char name[] = "/flyrpc";
    const ssize_t size = readlink("/proc/self/exe", out, PATH_MAX - sizeof name);

    out[size > 0 ? size : 0] = '\0';
    char *slash = strrchr(out, '/');
    if (slash != NULL) {
        memcpy(slash, name, sizeof name);
    }
    return slash != NULL && access(out, X_OK) == 0 ? out : "flyrpc";
}

static void warn_if_unconfined(void)
{
    static bool checked;

    if (!checked && !host_has_landlock()) {
        fly_log_warn(
            "deploy.unconfined", F_STR("cause", "the kernel has no Landlock, or it is turned off"),
            F_STR("effect", "only flyrpc's own checks keep deploys from this node's files"));
    }
    checked = true;
}

static int memory_file(const void *text, size_t size)
{
    const int fd = memfd_create("deploy", MFD_CLOEXEC);

    if (fd >= 0 && pwrite(fd, text, size, 0) != (ssize_t)size) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

static bool acts_for_user(const Fly__Worker__Order *order)
{
    return order->job_case == FLY__WORKER__ORDER__JOB_DEPLOY ||
           order->job_case == FLY__WORKER__ORDER__JOB_FOLLOW ||
           order->job_case == FLY__WORKER__ORDER__JOB_CREDENTIAL;
}

static int order_file(const struct front *f, const Fly__Worker__Order *job, const char *token)
{
    Fly__Worker__Order order = *job;
    struct pool pool = {0};

    if (acts_for_user(job)) {
        order.pass = worker_pass_sign(f, token, DEPLOY_WORKER_LIFE_MS, &pool);
    }
    const size_t size = fly__worker__order__get_packed_size(&order);
    uint8_t *bytes = pool_take(&pool, size + 1, 1);
    const int fd = memory_file(bytes, fly__worker__order__pack(&order, bytes));
    explicit_bzero(bytes, size); /* an order may contain secrets */
    pool_free(&pool);
    return fd;
}

static size_t inherit_environment(char **out)
{
    size_t count = 0;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(inherited); i++) {
        const char *value = getenv(inherited[i]);
        if (value != NULL) { /* it points into NAME=VALUE */
            out[count++] = (char *)(uintptr_t)(value - strlen(inherited[i]) - 1);
        }
    }
    return count;
}

/* The child gets fds[i] as descriptor i, and no others. Returns an errno. */
static int spawn(struct deploy_worker *w, const int fds[static CHILD_FDS], const char *url,
                 const char *token)
{
    const char *const argv[] = {"flyrpc", WORKER_ORDER_OPTION, NULL};
    char *environment[FLY_ARRAY_COUNT(inherited) + 5] = {NULL};
    size_t count = inherit_environment(environment);
    char address[DIRECTORY_URL_SIZE + 16];
    char secret[TOKEN_TEXT_MAX + 16];
    char ca[32];
    char notices[] = NOTICE_RECORD_VARIABLE "=1";
    char path[PATH_MAX];
    struct fly_process flyrpc = {.argv = argv,
                                 .program = find_program(path),
                                 .environment = environment,
                                 .closes_others = true,
                                 .group = FLY_GROUP_OWN_SESSION,
                                 .signals = FLY_SIGNALS_RESET};

    (void)snprintf(address, sizeof address, "FLYRPC_ADDR=%s", url);
    (void)snprintf(secret, sizeof secret, "FLYRPC_TOKEN=%s", token);
    (void)snprintf(ca, sizeof ca, "FLYRPC_CA=/dev/fd/%d", EDGE_WORKER_CA_FD);
    environment[count++] = address;
    environment[count++] = secret;
    environment[count++] = notices;
    environment[count] = strncmp(url, "tls", 3) == 0 ? ca : NULL;
    for (int i = 0; i < CHILD_FDS; i++) {
        flyrpc.files[i] = FLY_FILE_COPY(fds[i]);
    }
    const int failed = fly_process_start(&flyrpc, &w->pid);
    explicit_bzero(secret, sizeof secret);
    return failed;
}

static void close_fd(int *fd)
{
    if (*fd >= 0) {
        (void)close(*fd);
    }
    *fd = -1;
}

/* The node's end never blocks. */
static bool open_pipe(int *child, int *own, bool child_reads)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) != 0) {
        return false;
    }
    *child = ends[!child_reads];
    *own = ends[child_reads];
    return fcntl(*own, F_SETFL, O_NONBLOCK) == 0;
}

enum fly_status worker_start(struct deploy_worker *w, const struct front *f,
                             const Fly__Worker__Order *order, const char *token, int file,
                             struct fly_error *error)
{
    const char *ca = f->config.identity->tls.ca;
    int fds[CHILD_FDS] = {-1, -1, -1, -1, -1, -1};
    char url[DIRECTORY_URL_SIZE];

    *w = (struct deploy_worker){.control = -1, .out = -1, .err = -1};
    if (!find_edge(f, url)) {
        return fly_error_set(error, FLY_UNAVAILABLE, "no edge is running");
    }
    if (acts_for_user(order)) {
        warn_if_unconfined();
    }
    bool opened = open_pipe(&fds[STDIN_FILENO], &w->control, true) &&
                  open_pipe(&fds[STDOUT_FILENO], &w->out, false) &&
                  open_pipe(&fds[STDERR_FILENO], &w->err, false);
    fds[EDGE_WORKER_CA_FD] = memory_file(ca, strlen(ca));
    fds[EDGE_WORKER_ARGUMENTS_FD] = order_file(f, order, token);
    fds[EDGE_WORKER_ARCHIVE_FD] =
        file >= 0 ? fcntl(file, F_DUPFD_CLOEXEC, CHILD_FDS) : memory_file("", 0);
    for (int i = 0; i < CHILD_FDS; i++) {
        opened = opened && fds[i] >= 0;
    }
    const int failed = opened ? spawn(w, fds, url, token) : EMFILE;
    for (int i = 0; i < CHILD_FDS; i++) {
        close_fd(&fds[i]);
    }
    if (failed == 0) {
        return FLY_OK;
    }
    deploy_worker_abandon(w);
    return failed == ENOENT
               ? fly_error_set(error, FLY_FAILED_PRECONDITION,
                               "flyrpc was not found on node %s: install flyrpc in the same "
                               "directory as flynode",
                               f->config.node_name)
               : fly_error_set(error, FLY_UNAVAILABLE, "node %s cannot start flyrpc: %s",
                               f->config.node_name, strerror(failed));
}

/* --- while it runs --- */

static void drain(int fd, struct deploy_output *output,
                  void (*add)(struct deploy_output *, const char *, size_t))
{
    char text[4096];

    for (int i = 0; i < READS_MAX; i++) { /* as much as a pipe holds */
        const ssize_t size = read(fd, text, sizeof text);
        if (size <= 0) {
            return;
        }
        add(output, text, (size_t)size);
    }
}

bool deploy_worker_poll(struct deploy_worker *w, struct deploy_output *output)
{
    int status = 0;
    const pid_t ended = waitpid(w->pid, &status, WNOHANG);

    drain(w->out, output, deploy_output_add_result);
    drain(w->err, output, deploy_output_add_text);
    if (ended == 0) {
        return false;
    }
    w->exit_code = ended > 0 && WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_KILLED;
    deploy_worker_abandon(w);
    return true;
}

void deploy_worker_interrupt(struct deploy_worker *w)
{
    if (w->control >= 0) {
        const ssize_t written = write(w->control, "", 1);
        (void)written; /* it fails only if the process has ended */
    }
    close_fd(&w->control);
}

void deploy_worker_terminate(struct deploy_worker *w)
{
    close_fd(&w->control);
}

void deploy_worker_abandon(struct deploy_worker *w)
{
    close_fd(&w->control);
    close_fd(&w->out);
    close_fd(&w->err);
    w->pid = 0;
}

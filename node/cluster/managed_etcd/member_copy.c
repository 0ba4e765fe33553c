#include "node/cluster/managed_etcd/member_copy.h"

#include <fcntl.h>
#include <glob.h>
#include <jansson.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/cluster/managed_etcd/council_name.h"
#include "node/cluster/managed_etcd/doors.h"
#include "node/cluster/managed_etcd/member_disk.h"
#include "node/cluster/managed_etcd/member_program.h"
#include "node/cluster/managed_etcd/roster.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/file.h"
#include "proto/base/process.h"

#define WORK "rescue"
#define COPY "rescue/copy"
#define STATUS WORK "/status"

enum { STEP_MS = 20000, POLL_MS = 10, ARGUMENTS_MAX = 32, PATH_SIZE = 96, STATUS_SIZE = 512 };

struct step {
    const char *arguments[ARGUMENTS_MAX];
    const char *directory; /* below STATE/etcd; NULL: that one */
    const char *output;    /* a file for stdout; NULL: the member's log */
    const int *ready;      /* the program is told to end once this socket has a message */
};

/* The exit code; -1 after a signal. */
static int await(const struct member_copy *c, pid_t pid, const int *ready)
{
    const int64_t until_ms = fly_clock_boot_ms() + STEP_MS;
    struct pollfd message = {.fd = ready != NULL ? *ready : -1, .events = POLLIN};
    int status = 0;
    pid_t ended = 0;

    while ((ended = waitpid(pid, &status, WNOHANG)) == 0) {
        if (atomic_load(&c->is_cancelled) || fly_clock_boot_ms() >= until_ms) {
            (void)kill(pid, SIGKILL);
        }
        if (poll(&message, 1, POLL_MS) > 0) {
            (void)kill(pid, SIGTERM);
            message.fd = -1;
        }
    }
    return ended == pid && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

/* The program ends with the node. etcd would obey ETCD_NAME and http_proxy. */
static int run(const struct member_copy *c, const struct step *step)
{
    const char *arguments[ARGUMENTS_MAX + 3] = {"setpriv", "--pdeathsig", "KILL"};
    const char *search = getenv("PATH");
    char path[PATH_MAX];
    char *environment[] = {path, (char *)"ETCDCTL_API=3", (char *)"NOTIFY_SOCKET=ready", NULL};
    const int log = member_disk_open_log(c->etcd->fd);
    const int dir = openat(c->etcd->fd, step->directory != NULL ? step->directory : ".",
                           O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    pid_t pid = 0;

    (void)snprintf(path, sizeof path, "PATH=%s", search != NULL ? search : "/usr/bin:/bin");
    memcpy(arguments + 3, step->arguments, sizeof step->arguments);
    const struct fly_process_file errors = log >= 0 ? FLY_FILE_COPY(log) : FLY_FILE_NULL(O_WRONLY);
    const struct fly_process process = {
        .argv = arguments,
        .environment = environment,
        .directory_fd = &dir,
        .files = {FLY_FILE_NULL(O_RDONLY),
                  step->output != NULL ? FLY_FILE_OPEN(step->output, O_WRONLY | O_CREAT | O_TRUNC)
                                       : errors,
                  errors},
        .closes_others = true,
        .group = FLY_GROUP_OWN_SESSION,
        .signals = FLY_SIGNALS_RESET};
    const bool has_started = dir >= 0 && fly_process_start(&process, &pid) == 0;
    if (log >= 0) {
        (void)close(log);
    }
    if (dir >= 0) {
        (void)close(dir);
    }
    return has_started ? await(c, pid, step->ready) : -1;
}

static void fail(struct member_copy *c, const char *what)
{
    (void)fly_error_set(&c->report.error, FLY_FAILED_PRECONDITION, "%s: %s", what,
                        member_disk_is_full(c->etcd->fd)
                            ? "the disk is full"
                            : "see etcd/log in the node's state directory");
}

/* --- the jobs --- */

static void remove_work(const struct member_copy *c)
{
    (void)run(c, &(struct step){.arguments = {"rm", "-rf", "--", WORK}});
}

static int64_t find_written_ms(const struct member_copy *c)
{
    char pattern[PATH_SIZE];
    glob_t found = {0};
    struct stat newest = {0};

    (void)snprintf(pattern, sizeof pattern, "/proc/self/fd/%d/%s/member/wal/*.wal", c->etcd->fd,
                   c->name);
    if (glob(pattern, 0, NULL, &found) == 0) {
        (void)stat(found.gl_pathv[found.gl_pathc - 1], &newest);
    }
    globfree(&found);
    return newest.st_mtim.tv_sec * INT64_C(1000) + newest.st_mtim.tv_nsec / 1000000;
}

static bool copy_data(struct member_copy *c)
{
    const struct step cp = {.arguments = {"cp", "-a", "--sparse=always", "--", c->name, COPY}};

    remove_work(c);
    c->report.written_ms = find_written_ms(c);
    return mkdirat(c->etcd->fd, WORK, 0700) == 0 && run(c, &cp) == 0;
}

/* The database lags behind the log after a crash. Alone, etcd applies all that the log calls
 * committed before it says that it is ready. If it fails instead, the database is as good as it
 * was. No other member has a socket in that directory. Returns whether etcd became ready. */
static bool apply_log(const struct member_copy *c)
{
    char program[PATH_MAX];
    const struct sockaddr_un at = doors_address(c->etcd->fd, WORK "/ready");
    const int ready = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    /* clang-format off */
    const struct step etcd = {.directory = WORK, .ready = &ready, .arguments = {
        member_program(c->is_packaged, program), "--name", "copy", "--data-dir", "copy",
        "--force-new-cluster", "--heartbeat-interval", "10", "--election-timeout", "100",
        "--listen-peer-urls", "unix://peer:1", "--initial-advertise-peer-urls", "unix://peer:1",
        "--listen-client-urls", "unix://client:1", "--advertise-client-urls", "unix://client:1",
        "--quota-backend-bytes", "-1", "--logger", "zap", "--log-level", "error"}};
    /* clang-format on */

    if (ready >= 0 && bind(ready, (const struct sockaddr *)&at, sizeof at) == 0) {
        (void)run(c, &etcd);
    }
    const bool was_ready = poll(&(struct pollfd){.fd = ready, .events = POLLIN}, 1, 0) > 0;
    if (ready >= 0) {
        (void)close(ready);
    }
    (void)unlinkat(c->etcd->fd, WORK "/ready", 0);
    return was_ready;
}

/* Of 3.MINOR; 0: the program does not say. */
static uint32_t ask_minor(const struct member_copy *c, const char *program)
{
    static const char before[] = "etcd Version: 3.";
    char text[STATUS_SIZE] = "";

    if (run(c, &(struct step){.arguments = {program, "--version"}, .output = STATUS}) == 0) {
        (void)fly_file_read_text(c->etcd->fd, STATUS, 0, text, sizeof text);
    }
    const char *version = strstr(text, before);
    return version != NULL ? (uint32_t)strtoul(version + strlen(before), NULL, 10) : 0;
}

/* Alone, a newer etcd would raise the store to a version that the package's can never join. */
static bool prefers_packaged(const struct member_copy *c)
{
    char program[PATH_MAX];
    const uint32_t minor = member_program_find_packaged(program) ? ask_minor(c, program) : 0;

    return minor != 0 && c->minor <= minor && ask_minor(c, "etcd") > minor;
}

/* The store's version may have risen since the member last heard it. */
static void choose_and_apply(struct member_copy *c)
{
    const bool tries = !c->is_packaged && prefers_packaged(c);

    c->is_packaged = c->is_packaged || tries;
    if (c->applies_log && !apply_log(c) && tries) {
        c->is_packaged = false;
        (void)apply_log(c);
    }
}

/* The tool also checks the database, and exits with an error if that is damaged. */
static void read_revision(struct member_copy *c, const char *tool)
{
    const struct step status = {.arguments = {tool, "snapshot", "status",
                                              "rescue/copy/member/snap/db", "--write-out", "json"},
                                .output = STATUS};
    const int code = run(c, &status);
    char text[STATUS_SIZE];

    (void)fly_file_read_text(c->etcd->fd, STATUS, 0, text, sizeof text);
    json_t *report = json_loads(text, 0, NULL);
    const json_t *revision = json_object_get(report, "revision");
    if (code == 0 && json_is_integer(revision)) {
        c->report.revision = (uint64_t)json_integer_value(revision) + 1;
    } else if (code <= 0 || code >= 126 || member_disk_is_full(c->etcd->fd)) {
        fail(c, "etcd's `snapshot status` has not run");
    }
    json_decref(report);
}

static void prepare(uv_work_t *work)
{
    struct member_copy *c = work->data;
    char database[PATH_SIZE];
    char tool[PATH_MAX];

    (void)snprintf(database, sizeof database, "%s/member/snap/db", c->name);
    const bool has_data = folder_has(c->etcd, database);
    const bool has_tool = member_program_find_tool(c->is_packaged, tool);
    const bool is_copied = has_data && has_tool && copy_data(c);
    if (c->paused != 0) {
        (void)kill(c->paused, SIGCONT);
    }
    if (is_copied) {
        choose_and_apply(c);
        (void)member_program_find_tool(c->is_packaged, tool);
        read_revision(c, tool);
    } else if (has_data && !has_tool) {
        (void)fly_error_set(&c->report.error, FLY_FAILED_PRECONDITION,
                            "it has neither etcdutl nor etcdctl: sudo apt install etcd-client");
    } else if (has_data) {
        fail(c, "it cannot copy its etcd data");
    }
}

/* The file comes from a member's directory, so it has no hash at its end. */
static void restore(uv_work_t *work)
{
    struct member_copy *c = work->data;
    char tool[PATH_MAX];
    char members[sizeof c->name + sizeof c->url];

    (void)snprintf(members, sizeof members, "%s=%s", c->name, c->url);
    /* clang-format off */
    const struct step step = {.directory = WORK, .arguments = {
        tool, "snapshot", "restore", "copy/member/snap/db", "--skip-hash-check",
        "--name", c->name, "--data-dir", c->name,
        "--initial-cluster", members, "--initial-advertise-peer-urls", c->url}};
    /* clang-format on */
    if (!member_program_find_tool(c->is_packaged, tool) || run(c, &step) != 0 ||
        syncfs(c->etcd->fd) != 0) {
        fail(c, "etcd's `snapshot restore` has failed");
    }
}

static void discard(uv_work_t *work)
{
    remove_work(work->data);
}

/* --- the loop's side --- */

static void on_done(uv_work_t *work, int status)
{
    struct member_copy *c = work->data;

    (void)status;
    c->runs = false;
    c->done(c);
}

static void begin(struct member_copy *c, uv_work_cb job)
{
    FLY_CHECK(!c->runs);
    c->runs = true;
    c->report = (struct copy_report){.revision = 0};
    c->work.data = c;
    FLY_CHECK(uv_queue_work(c->loop, &c->work, job, on_done) == 0);
}

void member_copy_prepare(struct member_copy *c, const char *data, pid_t process, bool applies_log,
                         uint32_t minor)
{
    (void)fly_copy_string(c->name, sizeof c->name, data);
    c->paused = process != 0 && kill(process, SIGSTOP) == 0 ? process : 0;
    c->applies_log = applies_log;
    c->minor = minor;
    c->is_packaged = member_program_is_packaged(c->etcd);
    begin(c, prepare);
}

void member_copy_restore(struct member_copy *c, const struct node_id *node, uint32_t seat)
{
    council_name(node, seat, c->name);
    roster_url(node, seat, c->url);
    begin(c, restore);
}

void member_copy_install(const struct folder *etcd, const char *data)
{
    char restored[PATH_SIZE];

    (void)snprintf(restored, sizeof restored, WORK "/%s", data);
    if (renameat(etcd->fd, restored, etcd->fd, data) == 0) {
        (void)fsync(etcd->fd);
    }
}

bool member_copy_exists(const struct folder *etcd)
{
    return folder_has(etcd, WORK);
}

void member_copy_discard(struct member_copy *c)
{
    begin(c, discard);
}

void member_copy_cancel(struct member_copy *c)
{
    atomic_store(&c->is_cancelled, true);
}

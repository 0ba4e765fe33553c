#include "node/platform/net/private/carrier_process.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/pidfd.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/cluster/peers/ends.h"
#include "node/platform/runtime/keeper/base/packet.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/process.h"
#include "proto/model/vmid.h"

enum { RESTART_MS = 500, PING_MS = 10000, ANSWER_MS = 10000 };

/* One carrier. */
struct channel {
    struct ends ends;
    struct end end;
    struct carrier_process *owner;
    pid_t pid;
    int pidfd;
    bool greeted;
    bool ready;
    bool outdated;
    bool has_device; /* the owner's */
    uint64_t orders;
    bool owes_answer;
    int64_t due_ms; /* of that answer, or else of the next ping */
};

struct carrier_process {
    struct carrier_process_config config;
    struct channel *channel; /* NULL: no carrier */
    int device;              /* -1: none */
    int64_t start_ms;        /* not before */
    bool postponed;          /* a start waits for start_ms */
    int start_error;
    struct carrier_report report;
};

static void on_channel_gone(struct ends *ends)
{
    free(FLY_CONTAINER(ends, struct channel, ends));
}

static void close_channel(struct carrier_process *p)
{
    struct channel *c = p->channel;

    p->channel = NULL;
    (void)close(c->pidfd);
    end_close(&c->end);
    ends_leave(&c->ends);
}

void carrier_process_end(struct carrier_process *p)
{
    siginfo_t status;

    if (p->channel != NULL) {
        if (pidfd_send_signal(p->channel->pidfd, SIGKILL, NULL, 0) == 0) {
            (void)waitid(P_PIDFD, (id_t)p->channel->pidfd, &status, WEXITED); /* if it is a child */
        }
        close_channel(p);
        p->config.ended(p->config.user);
    }
}

static void replace(struct carrier_process *p, const char *reason)
{
    fly_log_warn("carrier.ended", F_STR("reason", reason),
                 F_STR("effect", "traffic between hosts pauses until the next carrier connects"));
    carrier_process_end(p);
}

/* An update replaces a library's file, and the kernel then marks its mappings as deleted. */
static bool runs_deleted_code(pid_t pid)
{
    char path[64];
    char *line = NULL;
    size_t capacity = 0;
    bool found = false;

    (void)snprintf(path, sizeof path, "/proc/%d/maps", (int)pid);
    FILE *maps = fopen(path, "re");
    if (maps == NULL) {
        return true; /* connections survive a needless replacement */
    }
    while (!found && getline(&line, &capacity, maps) > 0) {
        found = strstr(line, " r-xp ") != NULL && strstr(line, " (deleted)\n") != NULL;
    }
    free(line);
    (void)fclose(maps);
    return found;
}

static void take_greeting(struct carrier_process *p, const struct carrier_greeting *greeting,
                          int device)
{
    struct stat own = {.st_ino = 0};

    if (p->device < 0) {
        p->device = device;
        p->channel->has_device = true;
    } else if (device >= 0) { /* the agent has made a new router */
        (void)close(device);
    }
    (void)stat("/proc/self/exe", &own);
    p->channel->greeted = true;
    p->channel->outdated = greeting->program_device != own.st_dev ||
                           greeting->program_inode != own.st_ino ||
                           runs_deleted_code(p->channel->pid);
    if (greeting->protocol != CARRIER_PROTOCOL) {
        replace(p, "it is of another version");
    }
}

static void take_report(struct carrier_process *p)
{
    struct channel *c = p->channel;

    c->ready = true;
    c->owes_answer = p->report.orders != c->orders;
    c->due_ms = fly_clock_boot_ms() + (c->owes_answer ? ANSWER_MS : PING_MS);
    if (!c->owes_answer) {
        p->config.reported(p->config.user, &p->report);
    }
}

static void hear(struct carrier_process *p)
{
    while (p->channel != NULL) {
        struct carrier_greeting greeting;
        const bool greeted = p->channel->greeted;
        const int from = p->channel->end.fd;
        int device = -1;
        const ssize_t size = greeted ? recv(from, &p->report, sizeof p->report, 0)
                                     : packet_receive(from, &greeting, sizeof greeting, &device);
        if (size < 0 && errno == EAGAIN) {
            return;
        }
        if (size <= 0) {
            replace(p, "it has exited");
        } else if (greeted) {
            take_report(p);
        } else {
            take_greeting(p, &greeting, device);
        }
    }
}

static void on_channel(struct end *end)
{
    hear(FLY_CONTAINER(end, struct channel, end)->owner);
}

/* Takes `fd` over. False: errno. */
static bool open_channel(struct carrier_process *p, int fd, pid_t pid)
{
    const int pidfd = pidfd_open(pid, 0);

    if (pidfd < 0) {
        const int error = errno;
        (void)close(fd);
        errno = error;
        return false;
    }
    struct channel *c = malloc(sizeof *c);
    FLY_CHECK(c != NULL);
    *c = (struct channel){.ends = {.loop = p->config.loop, .gone = on_channel_gone},
                          .end = {.of = &c->ends, .ready = on_channel, .fd = -1},
                          .owner = p,
                          .pid = pid,
                          .pidfd = pidfd,
                          .owes_answer = true,
                          .due_ms = fly_clock_boot_ms() + ANSWER_MS};
    p->channel = c;
    end_open(&c->end, fd);
    end_wait(&c->end, UV_READABLE);
    return true;
}

/* The directory's own path may be too long for an address. */
static void take_over(struct carrier_process *p)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    struct ucred carrier;
    socklen_t size = sizeof carrier;
    const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    (void)snprintf(at.sun_path, sizeof at.sun_path, "/proc/self/fd/%d/" CARRIER_SOCKET,
                   p->config.directory);
    if (fd >= 0 && connect(fd, (const struct sockaddr *)&at, sizeof at) == 0 &&
        getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &carrier, &size) == 0) {
        (void)open_channel(p, fd, carrier.pid);
    } else if (fd >= 0) {
        (void)close(fd);
    }
}

/* Returns 0, or an errno. The carrier has a session of its own, like HAProxy. */
static int spawn(struct carrier_process *p)
{
    int ends[2];
    pid_t pid = 0;

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0) {
        return errno;
    }
    const struct fly_process process = {
        .argv = (const char *const[]){CARRIER_PROCESS, CARRIER_COMMAND, NULL},
        .program = "/proc/self/exe",
        .directory_fd = &p->config.directory,
        .files = {FLY_FILE_COPY(ends[1]), FLY_FILE_NULL(O_WRONLY), FLY_FILE_NULL(O_WRONLY)},
        .closes_others = true,
        .group = FLY_GROUP_OWN_SESSION,
        .signals = FLY_SIGNALS_RESET};
    int error = fly_process_start(&process, &pid);
    (void)close(ends[1]);
    if (error != 0) {
        (void)close(ends[0]);
    } else if (open_channel(p, ends[0], pid)) {
        p->channel->greeted = p->channel->ready = true;
        p->channel->owes_answer = false;
        fly_log_info("carrier.started", F_U64("pid", (uint64_t)pid));
    } else {
        error = errno;
        (void)kill(pid, SIGKILL);
        (void)fly_process_wait(pid);
    }
    return error;
}

static void give_device(struct carrier_process *p)
{
    if (p->device >= 0 && p->channel != NULL && !p->channel->has_device) {
        p->channel->has_device =
            carrier_process_order(p, &(struct carrier_order){.kind = CARRIER_DEVICE}, p->device);
    }
}

bool carrier_process_start(struct carrier_process *p, int64_t now_ms)
{
    if (p->channel == NULL && now_ms >= p->start_ms) {
        const int error = spawn(p);
        if (error != 0 && error != p->start_error) {
            fly_log_warn("carrier.not_started", F_STR("error", strerror(error)),
                         F_STR("effect", "replicas on this host cannot reach other hosts"));
        }
        p->start_error = error;
        p->start_ms = now_ms + RESTART_MS;
        give_device(p);
    }
    p->postponed = p->channel == NULL;
    return carrier_process_is_ready(p);
}

void carrier_process_tick(struct carrier_process *p, int64_t now_ms)
{
    p->postponed = false;
    if (p->channel != NULL && now_ms >= p->channel->due_ms) {
        hear(p); /* it may be this node that has stalled */
    }
    if (p->channel != NULL && now_ms >= p->channel->due_ms &&
        (p->channel->owes_answer ||
         !carrier_process_order(p, &(struct carrier_order){.kind = CARRIER_PING}, -1))) {
        replace(p, "it does not answer");
    }
    give_device(p);
}

int64_t carrier_process_deadline(const struct carrier_process *p)
{
    if (p->channel != NULL) {
        return p->channel->due_ms;
    }
    return p->postponed ? p->start_ms : INT64_MAX;
}

bool carrier_process_order(struct carrier_process *p, const struct carrier_order *order, int fd)
{
    struct channel *c = p->channel;
    struct carrier_order own = *order;

    own.own_slice = p->config.slice;
    const bool sent = carrier_process_is_ready(p) &&
                      packet_send(c->end.fd, (struct fly_bytes){(uint8_t *)&own, sizeof own}, fd);
    explicit_bzero(&own, sizeof own);
    if (sent) {
        c->orders++;
        c->due_ms = c->owes_answer ? c->due_ms : fly_clock_boot_ms() + ANSWER_MS;
        c->owes_answer = true;
    }
    return sent;
}

bool carrier_process_route(struct carrier_process *p, const struct owners *owners, bool complete)
{
    const struct carrier_order order = {.kind =
                                            complete ? CARRIER_ALL_ROUTES : CARRIER_SOME_ROUTES};
    struct carrier_route *routes = calloc(owners->count + 1, sizeof *routes);
    const size_t size = owners->count * sizeof *routes;
    const int fd = memfd_create("routes", MFD_CLOEXEC);

    FLY_CHECK(routes != NULL);
    for (size_t i = 0; i < owners->count; i++) {
        routes[i].address = owners->list[i].address;
        routes[i].slice = vmid_tag(owners->list[i].vm.id);
        routes[i].lingers = owners->list[i].gone_ms != 0;
    }
    const bool sent =
        fd >= 0 && write(fd, routes, size) == (ssize_t)size && carrier_process_order(p, &order, fd);
    free(routes);
    if (fd >= 0) {
        (void)close(fd);
    }
    return sent;
}

bool carrier_process_is_ready(const struct carrier_process *p)
{
    return p->channel != NULL && p->channel->ready;
}

bool carrier_process_is_idle(const struct carrier_process *p)
{
    return carrier_process_is_ready(p) && !p->channel->owes_answer;
}

bool carrier_process_is_outdated(const struct carrier_process *p)
{
    return carrier_process_is_ready(p) && p->channel->outdated;
}

bool carrier_process_has_device(const struct carrier_process *p)
{
    return p->device >= 0;
}

void carrier_process_take_device(struct carrier_process *p, int fd)
{
    if (p->device >= 0) {
        (void)close(p->device);
    }
    p->device = fd;
    if (p->channel != NULL) {
        p->channel->has_device = false;
    }
    give_device(p);
}

struct carrier_process *carrier_process_create(const struct carrier_process_config *config)
{
    struct carrier_process *p = calloc(1, sizeof *p);

    FLY_CHECK(p != NULL);
    p->config = *config;
    p->device = -1;
    take_over(p);
    return p;
}

void carrier_process_destroy(struct carrier_process *p)
{
    if (p->channel != NULL) {
        close_channel(p);
    }
    if (p->device >= 0) {
        (void)close(p->device);
    }
    free(p);
}

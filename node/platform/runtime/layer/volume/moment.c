/*
 * moment - copies several volumes as they are at one moment, and then sends the copies.
 *
 * The busy volumes are frozen together. An idle volume is copied before the freeze, or not at all
 * if the client has its stamp. Its stamp, read again during the freeze, proves that the copy still
 * shows the volume. Otherwise it becomes a busy volume, and the attempt is repeated.
 */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/image_blocks.h"
#include "node/platform/runtime/layer/volume/source.h"
#include "node/platform/runtime/layer/volume/tool.h"
#include "node/platform/runtime/layer/volume/trackers.h"
#include "proto/base/clock.h"
#include "proto/base/descriptors.h"
#include "proto/base/disk_space.h"
#include "proto/base/id.h"
#include "proto/base/parent_death.h"

#define NO_DEADLINE INT64_MAX

enum { SETTLE_TRIES = 3, SETTLE_MS = 30, IDLE_ATTEMPTS = 3, FILES_PER_VOLUME = 8 };

enum method { BY_MIRROR, BY_REFLINK, BY_TRACKER };

struct member {
    struct source source;
    enum method method;
    struct stamp known; /* of the client's copy */
    struct stamp stamp; /* zeros: the volume is busy */
    bool prepared;      /* it has had its first pass */
    int64_t pass_ms;    /* of its last pass */
    int copy;
};

struct moment {
    struct member members[IMAGE_MOMENT_VOLUMES_MAX];
    size_t count;
    int64_t limit_ms;
};

static bool is_busy(const struct member *v)
{
    return tool_is_zero(v->stamp.bytes, sizeof v->stamp.bytes);
}

static bool is_needed(const struct member *v)
{
    return !stamp_matches(v->stamp, v->known);
}

static int open_file(const struct member *v, const char *name, int flags)
{
    const int fd = openat(v->source.directory, name, flags | O_CLOEXEC, 0600);

    tool_check(fd >= 0, "cannot copy a volume");
    return fd;
}

/* --- copies --- */

static bool reflink(const struct member *v, const char *name)
{
    const int from = open_file(v, name, O_RDONLY);
    const int to = open_file(v, "new", O_WRONLY | O_CREAT | O_TRUNC);
    const bool ok = image_clone(from, to);

    (void)close(from);
    (void)close(to);
    return ok;
}

static enum method choose_method(const struct member *v)
{
    if (v->source.group[0] != '\0') {
        return BY_TRACKER;
    }
    const int probe = open_file(v, "sums", O_WRONLY | O_CREAT);
    const bool links = write(probe, "\n", 1) == 1 && reflink(v, "sums");
    (void)close(probe);
    (void)unlinkat(v->source.directory, "sums", 0);
    (void)unlinkat(v->source.directory, "new", 0);
    return links && image_may_be_cloned(v->source.directory, "disk") ? BY_REFLINK : BY_MIRROR;
}

/* One pass, in a process that can be killed. False: the deadline has passed. */
static bool mirror(struct member *v, int64_t until_ms)
{
    const int64_t began_ms = fly_clock_boot_ms();
    const pid_t parent = getpid();
    const pid_t pid = fork();
    int status = -1;

    if (pid == 0) {
        char names[][sizeof "disk"] = {"disk", "new", "sums"};
        tool_check(parent_death_signal(parent, SIGKILL) && fchdir(v->source.directory) == 0,
                   "cannot copy a volume");
        volume_mirror((char *[]){names[0], names[1], names[2]});
        _exit(EXIT_SUCCESS);
    }
    struct pollfd end = {.fd = pid > 0 ? pidfd_open(pid, 0) : -1, .events = POLLIN};
    tool_check(end.fd >= 0, "cannot start a process");
    const int64_t left_ms = until_ms > began_ms ? until_ms - began_ms : 0;
    const bool ended = poll(&end, 1, left_ms < INT32_MAX ? (int)left_ms : -1) > 0;
    (void)close(end.fd);
    if (!ended) {
        (void)kill(pid, SIGKILL);
        return false;
    }
    if (waitpid(pid, &status, 0) != pid || status != 0) {
        tool_fail("cannot copy volume %s", v->source.name);
    }
    v->pass_ms = fly_clock_boot_ms() - began_ms;
    return true;
}

/* A single copy checks for itself, and may take the space of the trash. */
static void check_space(const struct moment *m)
{
    uint64_t bytes = 0;
    size_t copies = 0;
    struct statvfs fs;
    struct stat info;

    for (size_t i = 0; i < m->count; i++) {
        const struct member *v = &m->members[i];
        if (!is_needed(v) || v->method == BY_REFLINK) {
            continue;
        }
        const int image = open_file(v, "disk", O_RDONLY);
        tool_check(fstat(image, &info) == 0, "cannot copy a volume");
        bytes += v->prepared ? 0 : tool_count_data(image, (uint64_t)info.st_size);
        copies++;
        (void)close(image);
    }
    tool_check(statvfs(".", &fs) == 0, "cannot read the host's free space");
    const uint64_t reserve = disk_space_reserve((uint64_t)fs.f_blocks * fs.f_frsize);
    if (copies > 1 && bytes > 0 && (uint64_t)fs.f_bavail * fs.f_frsize < reserve + bytes) {
        tool_fail("their host lacks the disk space for a copy of all of them, which takes %llu MB",
                  (unsigned long long)bytes / 1000000 + 1);
    }
}

/* --- before the freeze --- */

/* Turns the idle volumes that have changed into busy ones. Returns whether none has. */
static bool confirm_idle(struct moment *m)
{
    bool confirmed = true;

    for (size_t i = 0; i < m->count; i++) {
        struct member *v = &m->members[i];
        if (!is_busy(v) && !stamp_matches(v->stamp, source_stamp(&v->source))) {
            v->stamp = (struct stamp){{0}};
            confirmed = false;
        }
    }
    return confirmed;
}

/* A flush can have late effects, such as the discard of the blocks that it has freed. */
static void take_stamps(struct moment *m)
{
    for (int tries = 0; tries < SETTLE_TRIES; tries++) {
        bool settled = true;
        for (size_t i = 0; i < m->count; i++) {
            struct member *v = &m->members[i];
            const struct stamp stamp = source_stamp(&v->source);
            settled = settled && stamp_matches(stamp, tries == 0 ? v->known : v->stamp);
            v->stamp = stamp;
        }
        if (settled) {
            return;
        }
        (void)poll(NULL, 0, SETTLE_MS);
    }
}

static void prepare(struct moment *m)
{
    check_space(m);
    for (size_t i = 0; i < m->count; i++) {
        struct member *v = &m->members[i];
        if (!is_needed(v) || v->prepared || v->method == BY_TRACKER) {
            continue;
        }
        if (v->method == BY_MIRROR) {
            trackers_end(); /* standbys go on meanwhile */
            (void)mirror(v, NO_DEADLINE);
        } else if (!is_busy(v)) {
            tool_check(reflink(v, "disk"), "cannot copy a volume");
        }
        v->prepared = true;
    }
}

/* One busy volume would pause just as long if it were copied alone. */
static bool has_limit(const struct moment *m)
{
    size_t busy = 0;

    for (size_t i = 0; i < m->count; i++) {
        busy += is_busy(&m->members[i]);
    }
    return m->limit_ms > 0 && busy > 1;
}

static _Noreturn void refuse_pause(const struct moment *m)
{
    tool_fail("one moment would pause their writes for more than %g s", (double)m->limit_ms / 1000);
}

/* With `again`, it makes one more pass, which takes as long as the pass under the freeze would. */
static int64_t predict_pause_ms(struct moment *m, bool again)
{
    int64_t sum_ms = 0;

    for (size_t i = 0; i < m->count; i++) {
        struct member *v = &m->members[i];
        if (is_busy(v) && v->method == BY_MIRROR) {
            if (again) {
                trackers_end();
                (void)mirror(v, NO_DEADLINE);
            }
            sum_ms += v->pass_ms;
        }
    }
    return sum_ms;
}

/* Does all that can be slow, so that the freeze neither waits for it nor competes with it. */
static void get_ready(struct moment *m)
{
    do {
        prepare(m);
    } while (!confirm_idle(m));
    if (has_limit(m) && predict_pause_ms(m, false) > m->limit_ms &&
        predict_pause_ms(m, true) > m->limit_ms) {
        refuse_pause(m);
    }
    for (size_t i = 0; i < m->count; i++) {
        const struct member *v = &m->members[i];
        if (is_busy(v) && v->method == BY_MIRROR) {
            const int copy = open_file(v, "new", O_RDONLY);
            (void)fsync(copy);
            (void)close(copy);
        }
    }
    for (size_t i = 0; i < m->count; i++) {
        (void)source_stamp(&m->members[i].source); /* flushes it, and starts its tracker */
    }
}

/* --- the freeze --- */

/* Once for each standby group that has a needed volume. */
static void snapshot_groups(const struct moment *m)
{
    for (size_t i = 0; i < m->count; i++) {
        const struct member *v = &m->members[i];
        bool first = v->method == BY_TRACKER && is_needed(v);
        for (size_t k = 0; first && k < i; k++) {
            const struct member *other = &m->members[k];
            first = !is_needed(other) || strcmp(other->source.group, v->source.group) != 0;
        }
        if (first) {
            trackers_ask(&v->source, "take", NULL, 0);
        }
    }
}

/* False: the deadline has passed. */
static bool copy_busy(struct moment *m, int64_t until_ms)
{
    for (size_t i = 0; i < m->count; i++) {
        struct member *v = &m->members[i];
        if (is_busy(v) && v->method == BY_REFLINK) {
            tool_check(reflink(v, "disk"), "cannot copy a volume");
        } else if (is_busy(v) && v->method == BY_MIRROR && !mirror(v, until_ms)) {
            return false;
        }
    }
    return true;
}

/* False: an idle volume has changed. */
static bool attempt(struct moment *m)
{
    const int64_t until_ms = has_limit(m) ? fly_clock_boot_ms() + m->limit_ms : NO_DEADLINE;
    bool in_time = true;

    for (size_t i = 0; in_time && i < m->count; i++) {
        if (is_busy(&m->members[i])) {
            in_time = fly_clock_boot_ms() < until_ms;
            source_hold(&m->members[i].source);
        }
    }
    snapshot_groups(m);
    const bool confirmed = confirm_idle(m);
    in_time = in_time && (!confirmed || copy_busy(m, until_ms));
    for (size_t i = 0; i < m->count; i++) {
        source_release(&m->members[i].source);
    }
    if (!in_time) {
        refuse_pause(m);
    }
    return confirmed;
}

static void capture(struct moment *m)
{
    take_stamps(m);
    get_ready(m);
    for (int attempts = 1; !attempt(m); attempts++) {
        trackers_end();
        for (size_t i = 0; attempts >= IDLE_ATTEMPTS && i < m->count; i++) {
            m->members[i].stamp = (struct stamp){{0}};
        }
        get_ready(m);
    }
    for (size_t i = 0; i < m->count; i++) {
        if (m->members[i].method == BY_TRACKER && is_needed(&m->members[i])) {
            trackers_ask(&m->members[i].source, "copy", NULL, 0);
        }
    }
    trackers_end();
}

/* --- the stream --- */

static void open_members(struct moment *m, char *list)
{
    char *rest = NULL;

    for (char *name = strtok_r(list, " ", &rest); name != NULL; name = strtok_r(NULL, " ", &rest)) {
        char *stamp = strchr(name, ':');
        if (stamp == NULL || m->count == IMAGE_MOMENT_VOLUMES_MAX) {
            tool_fail("invalid list of volumes");
        }
        struct member *v = &m->members[m->count++];
        *stamp++ = '\0';
        if (*stamp != '\0' &&
            !fly_hex_decode(stamp, strlen(stamp), v->known.bytes, sizeof v->known.bytes)) {
            tool_fail("invalid stamp");
        }
        source_open(&v->source, name);
        v->method = choose_method(v);
    }
}

void volume_moment(char **arguments)
{
    static struct moment m;

    (void)descriptors_raise(FILES_PER_VOLUME * IMAGE_MOMENT_VOLUMES_MAX);
    tool_check(chdir(arguments[0]) == 0, "cannot open the directory of the volumes");
    m.limit_ms = strtoll(arguments[2], NULL, 10);
    open_members(&m, arguments[1]);
    capture(&m);
    for (size_t i = 0; i < m.count; i++) { /* the copies now disappear with this process */
        struct member *v = &m.members[i];
        v->copy = is_needed(v) ? open_file(v, "new", O_RDONLY) : -1;
        (void)unlinkat(v->source.directory, "new", 0);
        (void)unlinkat(v->source.directory, "sums", 0);
        source_close(&v->source);
    }
    for (size_t i = 0; i < m.count; i++) {
        tool_write(STDOUT_FILENO, m.members[i].stamp.bytes, IMAGE_STAMP_SIZE);
    }
    for (size_t i = 0; i < m.count; i++) {
        if (m.members[i].copy >= 0) {
            volume_send_open_image(m.members[i].copy);
            (void)close(m.members[i].copy);
        }
    }
}

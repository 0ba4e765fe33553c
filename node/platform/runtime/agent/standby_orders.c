/* standby_orders - carries out the node's fly.v1.StandbyOrder: quick ones here, the others by
 * flyvolume. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <unistd.h>

#include "node/platform/runtime/agent/failed_syncs.h"
#include "node/platform/runtime/agent/renewals.h"
#include "node/platform/runtime/agent/standby_parts.h"
#include "node/platform/runtime/agent/standbys.h"
#include "node/platform/runtime/keeper/fs/volume.h"
#include "node/platform/runtime/standby/ballast.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/base/id.h"
#include "proto/base/sibling.h"
#include "proto/model/cause.h"

enum { PATH_SIZE = PATH_MAX + 256, PAGE_COPIES = 64, ANSWER_MAX = 16384, RUNS_MAX = 64 };
enum { SNAPSHOTS_MAX = 512 }; /* of a copy, so that it fits into a page */

struct run {
    struct fly_list link;
    struct agent *agent;
    struct child_run child;
    uint64_t ticket;
    uint64_t group;
    bool exclusive; /* no VM may start meanwhile */
    bool hashes;
    int answer; /* a file in memory, since the disk may be full */
    int output; /* likewise, for the round of a CUT or the key of a stream; -1: none */
};

static void tell_failure(struct agent *a, uint64_t ticket, Fly__V1__Cause cause, const char *what,
                         const char *why)
{
    Fly__V1__StandbyAnswer answer = FLY__V1__STANDBY_ANSWER__INIT;
    char text[AGENT_TEXT_SIZE];

    (void)snprintf(text, sizeof text, "%s: %s", what, why);
    answer.error_kind = cause;
    answer.error = text;
    standbys_tell(a, ticket, &answer);
}

static void tell_error(struct agent *a, uint64_t ticket, const char *what, const char *why)
{
    tell_failure(a, ticket, CAUSE(OTHER), what, why);
}

/* `name` "": the directory of all groups. */
static int open_directory(const struct agent *a, const char *name)
{
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/standby/%s", a->dir, name);
    return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* --- flyvolume --- */

static void free_run(struct run *run)
{
    fly_list_drop(&run->link);
    loop_close(&run->agent->loop, &run->child.watch);
    if (run->answer >= 0) {
        (void)close(run->answer);
    }
    if (run->output >= 0) {
        (void)close(run->output);
    }
    free(run);
}

static void keep_output(struct run *run, const Fly__V1__StandbyRound *round)
{
    if (run->output >= 0 && round != NULL && lseek(run->output, 0, SEEK_END) > 0) {
        pieces_keep(standbys_of(run->agent), run->group, round->id, run->output);
        run->output = -1;
    }
}

static void on_ended(struct child_run *child, int status)
{
    struct run *run = FLY_CONTAINER(child, struct run, child);
    uint8_t bytes[ANSWER_MAX];
    const ssize_t size = pread(run->answer, bytes, sizeof bytes, 0);
    Fly__V1__StandbyAnswer *answer =
        size >= 0 ? fly__v1__standby_answer__unpack(NULL, (size_t)size, bytes) : NULL;

    keep_output(run, answer != NULL ? answer->round : NULL);
    if (run->ticket != 0 && answer != NULL && (status == 0 || answer->error[0] != '\0')) {
        standbys_tell(run->agent, run->ticket, answer);
    } else if (run->ticket != 0) {
        tell_error(run->agent, run->ticket, "flyvolume", "it was killed, or crashed");
    }
    if (answer != NULL) {
        fly__v1__standby_answer__free_unpacked(answer, NULL);
    }
    if (run->exclusive) {
        permits_wake(run->agent); /* the group may be gone */
    }
    free_run(run);
}

/* `input` is NULL, or the first content of `output`. NULL: errno. */
static struct run *spawn(struct agent *a, const char *const *argv, const ProtobufCBinaryData *input)
{
    struct run *run = calloc(1, sizeof *run);
    char path[64];

    FLY_CHECK(run != NULL);
    run->agent = a;
    run->child = (struct child_run){.loop = &a->loop, .watch.fd = -1, .ended = on_ended};
    run->answer = memfd_create("answer", MFD_CLOEXEC);
    run->output = input != NULL ? memfd_create("round", MFD_CLOEXEC) : -1;
    fly_list_append(&standbys_of(a)->runs, &run->link);
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", run->answer);
    if (run->answer >= 0 &&
        (input == NULL || fly_write_all_at(run->output, input->data, input->len, 0)) &&
        child_run_stream(&run->child, argv, path, run->output)) {
        return run;
    }
    const int error = errno;
    free_run(run);
    errno = error;
    return NULL;
}

/* `group` 0: counts all runs. */
static size_t count_runs(const struct standbys *s, uint64_t group)
{
    size_t count = 0;

    for (struct fly_list *at = s->runs.next; at != &s->runs; at = at->next) {
        const struct run *run = FLY_CONTAINER(at, struct run, link);
        count += group == 0 || (run->group == group && run->exclusive);
    }
    return count;
}

/* Hashing reads the whole copy under its lock, and a promoted app must not wait for that. */
static void end_hashing(const struct standbys *s, uint64_t group)
{
    for (struct fly_list *at = s->runs.next; at != &s->runs; at = at->next) {
        const struct run *run = FLY_CONTAINER(at, struct run, link);
        if (run->hashes && run->group == group) {
            (void)kill(run->child.pid, SIGKILL);
        }
    }
}

/* Leaves out `data`, because any user can read an argument. The caller frees the result. */
static char *encode_argument(const Fly__V1__StandbyOrder *order)
{
    Fly__V1__StandbyOrder visible = *order;

    visible.data = (ProtobufCBinaryData){.len = 0};
    const size_t size = fly__v1__standby_order__get_packed_size(&visible);
    uint8_t *packed = malloc(size + 1);
    char *hex = malloc(2 * size + 1);
    FLY_CHECK(packed != NULL && hex != NULL);
    fly_hex_encode(packed, fly__v1__standby_order__pack(&visible, packed), hex);
    free(packed);
    return hex;
}

static void delegate(struct agent *a, const Fly__V1__StandbyOrder *order, uint64_t ticket)
{
    char program[PATH_MAX];

    if (!fly_find_sibling("flyvolume", program)) {
        tell_error(a, ticket, "flyvolume", "not found: install it beside flynode");
        return;
    }
    if (order->verb == STANDBY_VERB(TRACK) && host_is_stopping(a)) {
        tell_error(a, ticket, "cannot start the tracker", "the host is shutting down");
        return;
    }
    if (order->verb == STANDBY_VERB(ACTIVATE)) {
        end_hashing(standbys_of(a), order->copy->id);
    }
    if (count_runs(standbys_of(a), 0) >= RUNS_MAX) {
        tell_error(a, ticket, "flyvolume", "too many operations are in progress");
        return;
    }
    pieces_forget(standbys_of(a), order->copy->id);
    char *hex = encode_argument(order);
    struct run *run =
        spawn(a, (const char *const[]){program, a->dir, hex, NULL},
              order->verb == STANDBY_VERB(CUT) || order->data.len > 0 ? &order->data : NULL);
    if (run == NULL) {
        tell_error(a, ticket, "cannot run flyvolume", strerror(errno));
    } else {
        run->ticket = ticket;
        run->group = order->copy->id;
        run->hashes = order->verb == STANDBY_VERB(HASH);
        run->exclusive = order->verb != STANDBY_VERB(CUT) && order->verb != STANDBY_VERB(REMOVE) &&
                         order->verb != STANDBY_VERB(STREAM);
        if (run->exclusive) {
            permits_set(a, run->group, false);
            idle_rounds_end_checker(standbys_of(a), run->group);
        }
    }
    free(hex);
}

/* --- the list --- */

static void observe_snapshots(int dir, Fly__V1__StandbyCopy *copy, size_t volume)
{
    const size_t prefix = strlen(LAYOUT_SNAPSHOT);
    char path[PATH_SIZE];
    struct stat info;

    (void)snprintf(path, sizeof path, "volumes/%s", copy->volumes[volume]);
    DIR *list = store_list(dir, path);
    if (list == NULL) {
        return;
    }
    for (const struct dirent *e = readdir(list); e != NULL && copy->n_snapshots < SNAPSHOTS_MAX;
         e = readdir(list)) {
        if (strncmp(e->d_name, LAYOUT_SNAPSHOT, prefix) != 0 ||
            fstatat(dirfd(list), e->d_name, &info, 0) != 0) {
            continue;
        }
        Fly__V1__StandbySnapshot *snapshot = malloc(sizeof *snapshot);
        copy->snapshots = (Fly__V1__StandbySnapshot **)reallocarray(
            (void *)copy->snapshots, copy->n_snapshots + 1, sizeof(void *));
        FLY_CHECK(snapshot != NULL && copy->snapshots != NULL);
        fly__v1__standby_snapshot__init(snapshot);
        snapshot->volume = (uint32_t)volume;
        snapshot->number = (uint32_t)strtoul(e->d_name + prefix, NULL, 10);
        snapshot->time_ms = (int64_t)info.st_mtim.tv_sec * 1000;
        snapshot->bytes = (uint64_t)info.st_blocks * S_BLKSIZE;
        copy->snapshots[copy->n_snapshots++] = snapshot;
    }
    (void)closedir(list);
}

static void observe_volume(const struct agent *a, int dir, Fly__V1__StandbyCopy *copy, size_t i)
{
    char path[PATH_SIZE];
    struct stat info;

    (void)snprintf(path, sizeof path, "volumes/%s/disk", copy->volumes[i]);
    if (fstatat(dir, path, &info, 0) == 0) {
        copy->size_bytes += (uint64_t)info.st_blocks * S_BLKSIZE;
        const int64_t written_ms = ((int64_t)info.st_mtim.tv_sec + 1) * 1000; /* rounded up */
        if (copy->role == ROLE_OLD && written_ms > copy->written_ms) {
            copy->written_ms = written_ms;
        }
    }
    if (copy->role != ROLE_PRIMARY) {
        observe_snapshots(dir, copy, i);
    }
    /* Closing an export flushes it, and a relay may hold that flush until the stream has ended. */
    if (copy->tracked && !copy->relayed && !copy->sealed && !copy->permitted && !copy->in_use) {
        (void)snprintf(path, sizeof path, "%s/volumes/%s/%s/disk", a->dir, copy->owner,
                       copy->volumes[i]);
        const int fd = open(path, O_RDONLY | O_CLOEXEC);
        if (fd >= 0) {
            copy->in_use = flock(fd, LOCK_SH | LOCK_NB) != 0;
            (void)close(fd);
        }
    }
}

/* NULL: the directory has no state. */
static Fly__V1__StandbyCopy *observe(struct agent *a, const char *name)
{
    char path[PATH_SIZE];
    const int dir = open_directory(a, name);
    Fly__V1__StandbyCopy *copy = dir >= 0 ? layout_read(dir) : NULL;

    if (copy != NULL) {
        (void)snprintf(path, sizeof path, "%s/standby/%s", a->dir, name);
        copy->directory = strdup(path); /* the file never has one */
        FLY_CHECK(copy->directory != NULL);
        copy->tracked = layout_is_tracked(dir);
        copy->sealed = copy->tracked && faccessat(dir, "sealed", F_OK, 0) == 0;
        copy->permitted = permits_include(standbys_of(a), copy->id);
        standby_streams_observe(standbys_of(a), dir, copy);
        idle_rounds_observe(standbys_of(a), dir, copy);
        for (size_t i = 0; i < copy->n_volumes; i++) {
            observe_volume(a, dir, copy, i);
        }
    }
    if (dir >= 0) {
        (void)close(dir);
    }
    return copy;
}

/* A deletion that a crash interrupted continues. */
static void sweep(struct agent *a, const char *name)
{
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/standby/%s", a->dir, name);
    (void)spawn(a, (const char *const[]){"rm", "-rf", "--one-file-system", "--", path, NULL}, NULL);
}

static void list(struct agent *a, const Fly__V1__StandbyOrder *order, uint64_t ticket)
{
    Fly__V1__StandbyAnswer answer = FLY__V1__STANDBY_ANSWER__INIT;
    Fly__V1__StandbyCopy *copies[PAGE_COPIES];
    struct dirent **entries = NULL;
    struct failed_syncs syncs;
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/" VOLUME_WITNESSES, a->dir);
    if (access(path, F_OK) == 0) {
        ballast_fill(a->dir);
    }
    (void)snprintf(path, sizeof path, "%s/standby", a->dir);
    const int count = scandir(path, &entries, NULL, alphasort);
    if (count < 0 && errno != ENOENT) {
        tell_error(a, ticket, path, strerror(errno));
        return;
    }
    if (order->name[0] == '\0') {
        failed_syncs_list(a->dir, order, &syncs, &answer);
    }
    answer.copies = copies;
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        if (!standbys_of(a)->swept && strncmp(name, LAYOUT_GONE, strlen(LAYOUT_GONE)) == 0) {
            sweep(a, name);
        }
        answer.more = answer.n_copies == PAGE_COPIES ||
                      fly__v1__standby_answer__get_packed_size(&answer) > STANDBY_PIECE_BYTES / 2;
        if (!answer.more && name[0] != '.' && strcmp(name, order->name) > 0) {
            copies[answer.n_copies] = observe(a, name);
            answer.n_copies += copies[answer.n_copies] != NULL;
        }
        free(entries[i]);
    }
    free((void *)entries);
    standbys_of(a)->swept = true;
    standbys_tell(a, ticket, &answer);
    for (size_t i = 0; i < answer.n_copies; i++) {
        layout_free(copies[i]);
    }
}

/* --- quick orders. They return false with errno. --- */

static bool permit(struct agent *a, int dir, const Fly__V1__StandbyOrder *order,
                   Fly__V1__StandbyAnswer *answer)
{
    const uint64_t group = order->copy->id;
    const int64_t until_ms = renewals_tell_tracker(a->renewals, group);

    if (until_ms == 0) {
        permits_set(a, group, false);
        return false;
    }
    answer->present = until_ms > 1 && count_runs(standbys_of(a), group) == 0 &&
                      faccessat(dir, "sealed", F_OK, 0) != 0;
    permits_set(a, group, answer->present);
    return true;
}

static bool carry_out(struct agent *a, int dir, const Fly__V1__StandbyOrder *order,
                      Fly__V1__StandbyAnswer *answer)
{
    if (order->verb == STANDBY_VERB(PERMIT)) {
        return permit(a, dir, order, answer);
    }
    if (order->verb == STANDBY_VERB(CONFIRM)) {
        answer->unchanged = idle_rounds_confirm(standbys_of(a), dir, order->round);
        return true;
    }
    return order->verb == STANDBY_VERB(READ) ? pieces_read(standbys_of(a), dir, order, answer)
                                             : pieces_write(a, dir, order);
}

static void perform(struct agent *a, const Fly__V1__StandbyOrder *order, uint64_t ticket)
{
    Fly__V1__StandbyAnswer answer = FLY__V1__STANDBY_ANSWER__INIT;
    uint8_t piece[STANDBY_PIECE_BYTES];
    char name[LAYOUT_NAME_SIZE];
    const int dir = open_directory(a, layout_name("", order->copy->id, name));
    const bool for_tracker = order->verb == STANDBY_VERB(PERMIT);

    answer.data.data = piece;
    if (dir >= 0 && carry_out(a, dir, order, &answer)) {
        standbys_tell(a, ticket, &answer);
    } else {
        tell_failure(a, ticket, errno == ENOSPC ? CAUSE(NO_SPACE) : CAUSE(OTHER),
                     for_tracker ? "cannot reach the tracker" : "cannot transfer a round",
                     strerror(errno));
    }
    if (dir >= 0) {
        (void)close(dir);
    }
}

static void tell_presence(struct agent *a, const Fly__V1__StandbyCopy *copy, uint64_t ticket)
{
    Fly__V1__StandbyAnswer answer = FLY__V1__STANDBY_ANSWER__INIT;

    answer.present = layout_names_ok(copy);
    for (size_t i = 0; answer.present && i < copy->n_volumes; i++) {
        answer.present = standbys_have_image(a, copy->owner, copy->volumes[i]);
    }
    standbys_tell(a, ticket, &answer);
}

void standbys_answer(struct agent *a, struct fly_bytes question, uint64_t ticket)
{
    Fly__V1__StandbyOrder *order =
        fly__v1__standby_order__unpack(NULL, question.size, question.data);
    const Fly__V1__StandbyVerb verb = order != NULL ? order->verb : STANDBY_VERB(NONE);
    const bool transfers =
        verb == STANDBY_VERB(READ) || verb == STANDBY_VERB(WRITE) || verb == STANDBY_VERB(CONFIRM);

    if (verb == STANDBY_VERB(LIST)) {
        list(a, order, ticket);
    } else if (order == NULL || order->copy == NULL || (transfers && order->round == NULL)) {
        tell_error(a, ticket, "standby", "invalid order");
    } else if (verb == STANDBY_VERB(PRESENT)) {
        tell_presence(a, order->copy, ticket);
    } else if (verb == STANDBY_VERB(CHECK)) {
        pieces_forget(standbys_of(a), order->copy->id);
        idle_rounds_check(a, order->copy->id, question, ticket);
    } else if (transfers || verb == STANDBY_VERB(PERMIT)) {
        perform(a, order, ticket);
    } else {
        delegate(a, order, ticket);
    }
    if (order != NULL) {
        fly__v1__standby_order__free_unpacked(order, NULL);
    }
}

void standbys_close(struct agent *a)
{
    struct standbys *s = a->standbys;

    if (s == NULL) {
        return;
    }
    for (struct fly_list *at = s->runs.next, *next = NULL; at != &s->runs; at = next) {
        next = at->next;
        free_run(FLY_CONTAINER(at, struct run, link));
    }
    idle_rounds_close(s);
    pieces_forget(s, 0);
    free(s->permitted.ids);
    free(s->waiting.ids);
    free(s);
    a->standbys = NULL;
}

/*
 * upgrades - takes and restores the snapshots of rollouts, through upgrades.sh.
 *
 * The node repeats its question until it has a result. The script finds out from the disk what has
 * been done already, so an agent that has restarted just runs it again.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/agent/volume/volume.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/snapshot.h"

#define RESULT(name) FLY__V1__APP_SNAPSHOT_RESULT__APP_SNAPSHOT_RESULT_##name

enum {
    UNMOUNT_MS = 20000, /* for the keepers of stopped VMs to end */
    RETRY_MS = 2000,
    FORGET_MS = 600000, /* after the last question */
    KEPT_MAX = 5,       /* automatic snapshots of one volume */
    LIST_SIZE = SNAPSHOT_VOLUMES_MAX * (VOLUME_NAME_SIZE + 2 * SNAPSHOT_ENTRY_SIZE) + 1,
    TEXT_SIZE = 2 * VOLUME_FAILED_SIZE,
    EXIT_REFUSED = 1,
    EXIT_ABSENT = 4,
};

struct upgrade {
    struct fly_list link;
    struct agent *agent;
    struct child_run child;
    int words; /* of the script; -1: it does not run */
    Fly__V1__AppSnapshotReport report;
    char cause[VOLUME_FAILED_SIZE];
    bool restores;
    bool tidied;
    int64_t since_ms;
    int64_t retry_ms;
    int64_t asked_ms;
};

static void close_words(struct upgrade *u)
{
    if (u->words >= 0) {
        (void)close(u->words);
    }
    u->words = -1;
}

static void destroy(struct upgrade *u)
{
    loop_close(&u->agent->loop, &u->child.watch);
    close_words(u);
    fly_list_drop(&u->link);
    free(u);
}

static void on_script_ended(struct child_run *child, int status)
{
    struct upgrade *u = FLY_CONTAINER(child, struct upgrade, child);
    const int code = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
    char words[TEXT_SIZE] = "";

    (void)!pread(u->words, words, sizeof words - 1, 0);
    close_words(u);
    volume_script_error(words, u->cause);
    if (code != 0) {
        volumes_begin(u->agent); /* it may have been killed */
    }
    if (code == 0 || code == EXIT_ABSENT) {
        u->report.result = code == 0 ? RESULT(DONE) : RESULT(ABSENT);
    } else if (code == EXIT_REFUSED || !u->restores) {
        u->report.result = RESULT(FAILED);
    } else { /* the restore may be decided, and must then be finished */
        u->retry_ms = fly_clock_boot_ms() + RETRY_MS;
    }
}

/* "NAME:ENTRY:SOURCE" for each volume. */
static void list_volumes(const Fly__V1__AppSnapshot *s, bool undo, char out[static LIST_SIZE])
{
    char entry[SNAPSHOT_ENTRY_SIZE];
    char source[SNAPSHOT_ENTRY_SIZE];

    out[0] = '\0';
    for (size_t i = 0; i < s->n_volumes; i++) {
        const size_t size = strlen(out);
        snapshot_entry(undo ? s->id + SNAPSHOT_UNDO_OFFSET : s->id, i, entry);
        snapshot_entry(undo ? s->id : s->source, i, source);
        (void)snprintf(out + size, LIST_SIZE - size, "%.63s:%s:%s ", s->volumes[i], entry, source);
    }
}

/* False: errno. */
static bool start_script(struct upgrade *u, const Fly__V1__TrashQuestion *q, bool shared)
{
    const Fly__V1__AppSnapshot *s = q->snapshot;
    const char *verb = u->report.undo ? "undo" : s->source != 0 ? "roll-back" : "upgrade";
    char list[LIST_SIZE];
    char stamp[TEXT_SIZE];
    char flags[TEXT_SIZE];
    char words[VOLUME_NUMBER_SIZE + sizeof "/proc/self/fd/"];
    const char *const more[] = {list, stamp, flags, NULL};

    u->words = memfd_create("words", MFD_CLOEXEC);
    if (u->words < 0) {
        return false;
    }
    list_volumes(s, u->report.undo, list);
    (void)snprintf(stamp, sizeof stamp, "%016" PRIx64 " %s %u", s->id, q->name, s->next);
    (void)snprintf(flags, sizeof flags, "%s%s%s", q->late ? "late " : "", shared ? "shared " : "",
                   s->source != 0 ? "rollback " : "");
    (void)snprintf(words, sizeof words, "/proc/self/fd/%d", u->words);
    return volume_script_run(u->agent, &u->child, verb, q->subject, more, words, -1);
}

/* Returns whether a keeper is about to unmount one of the volumes. */
static bool release_volumes(struct agent *a, const Fly__V1__TrashQuestion *q, bool *shared)
{
    struct fly_error error;
    bool unmounts = false;

    for (size_t i = 0; i < q->snapshot->n_volumes; i++) {
        const char *name = q->snapshot->volumes[i];
        const struct volume_keepers keepers = volume_count_keepers(a, q->subject, name);
        const bool ends = keepers.running == 0 && keepers.idle > 0;
        if (ends) {
            (void)volume_release(a, q->subject, name, &error);
        }
        unmounts = unmounts || ends || keepers.leaving > 0;
        *shared = *shared || keepers.running > 0;
    }
    return unmounts;
}

static void advance(struct upgrade *u, const Fly__V1__TrashQuestion *q)
{
    bool shared = false;

    if (u->words >= 0) {
        return;
    }
    if (u->report.result == RESULT(DONE) && !u->restores && !u->tidied) {
        for (size_t i = 0; i < q->snapshot->n_volumes; i++) {
            char entry[TRASH_ID_SIZE];
            snapshot_entry(q->snapshot->id, i, entry);
            trash_hold_release(u->agent, entry, q->name, q->snapshot->release);
            trash_limit_upgrades(u->agent, q->subject, q->snapshot->volumes[i], KEPT_MAX);
        }
        u->tidied = true;
    } else if (u->report.result == RESULT(WORKING) && u->asked_ms >= u->retry_ms) {
        const bool waits = !q->late && release_volumes(u->agent, q, &shared) &&
                           u->asked_ms - u->since_ms < UNMOUNT_MS;
        if (!waits && !start_script(u, q, shared)) {
            (void)snprintf(u->cause, sizeof u->cause, "the host cannot start the copy: %s",
                           strerror(errno));
            close_words(u);
            u->report.result = u->restores ? RESULT(WORKING) : RESULT(FAILED);
            u->retry_ms = u->asked_ms + RETRY_MS;
        }
    }
}

/* A snapshot has one script at a time, so an undo follows the copy that it undoes. */
static struct upgrade *find_upgrade(struct agent *a, uint64_t id, bool undo, int64_t now_ms)
{
    struct upgrade *found = NULL;

    for (struct fly_list *at = a->volumes.upgrades.next, *next = NULL; at != &a->volumes.upgrades;
         at = next) {
        struct upgrade *u = FLY_CONTAINER(at, struct upgrade, link);
        const bool outdated =
            u->report.id == id ? (u->report.undo != 0) != undo : now_ms - u->asked_ms >= FORGET_MS;
        next = at->next;
        if (outdated && u->words < 0) {
            destroy(u);
        } else if (u->report.id == id) {
            found = u;
        }
    }
    if (found == NULL) {
        found = calloc(1, sizeof *found);
        FLY_CHECK(found != NULL);
        *found =
            (struct upgrade){.agent = a,
                             .child = {.loop = &a->loop, .watch.fd = -1, .ended = on_script_ended},
                             .words = -1,
                             .report = FLY__V1__APP_SNAPSHOT_REPORT__INIT,
                             .since_ms = now_ms};
        found->report.id = id;
        found->report.undo = undo;
        found->report.cause = found->cause;
        fly_list_append(&a->volumes.upgrades, &found->link);
    }
    found->asked_ms = now_ms;
    return found;
}

static bool is_valid(const Fly__V1__TrashQuestion *q)
{
    const Fly__V1__AppSnapshot *s = q->snapshot;
    bool valid = s != NULL && s->n_volumes > 0 && s->n_volumes <= SNAPSHOT_VOLUMES_MAX &&
                 fly_name_ok(q->subject) && fly_name_ok(q->name);

    for (size_t i = 0; valid && i < s->n_volumes; i++) {
        valid = volume_name_ok(s->volumes[i]);
    }
    return valid;
}

void volume_upgrade_answer(struct agent *a, const Fly__V1__TrashQuestion *q, uint64_t ticket)
{
    Fly__V1__AppSnapshotReport report = FLY__V1__APP_SNAPSHOT_REPORT__INIT;
    uint8_t packed[TEXT_SIZE];

    report.id = q->snapshot != NULL ? q->snapshot->id : 0;
    report.undo = q->snapshot != NULL &&
                  q->snapshot->state == FLY__V1__APP_SNAPSHOT_STATE__APP_SNAPSHOT_UNDOING;
    if (is_valid(q)) {
        struct upgrade *u = find_upgrade(a, report.id, report.undo, fly_clock_boot_ms());
        if (u->report.undo == report.undo) {
            u->restores = report.undo || q->snapshot->source != 0;
            advance(u, q);
            report = u->report;
        }
    } else {
        report.result = RESULT(FAILED);
        report.cause = (char *)(uintptr_t) "invalid name of a volume, an app or a user";
    }
    const struct agent_told told = {
        .bytes = {packed, fly__v1__app_snapshot_report__pack(&report, packed)}};
    a->hooks.told(a->hooks.user, ticket, &told);
}

void volume_upgrades_close(struct agent *a)
{
    for (struct fly_list *at = a->volumes.upgrades.next, *next = NULL; at != &a->volumes.upgrades;
         at = next) {
        next = at->next;
        destroy(FLY_CONTAINER(at, struct upgrade, link));
    }
}

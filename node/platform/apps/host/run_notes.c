#include "node/platform/apps/host/run_notes.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/core/decide/cut_runs.h"
#include "node/platform/apps/host/feature_state.h"
#include "node/platform/apps/host/host.h"
#include "node/platform/platform_base/handler.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/app_cron.h"
#include "proto/model/vmid.h"

enum { KEEP_MS = 600000 }; /* for the coordinator to record the run */

struct run_note {
    struct fly_list link;
    char app[FLY_NAME_SIZE];
    char owner[FLY_SUBJECT_SIZE];
    char vm[VMID_TEXT_SIZE];
    char schedule[APP_CRON_NAME_SIZE];
    uint64_t cut_id; /* 0: the run is in progress */
    int64_t cut_ms;
    bool timed_out;
};

static struct run_note *note_at(struct fly_list *at)
{
    return FLY_CONTAINER(at, struct run_note, link);
}

static void forget(struct run_note *note)
{
    fly_list_drop(&note->link);
    free(note);
}

static bool is_of(const struct run_note *note, const char *app, const char *owner)
{
    return strcmp(note->app, app) == 0 && strcmp(note->owner, owner) == 0;
}

struct run_note *run_notes_begin(struct front *f, uint64_t vm, const char *schedule)
{
    const struct named_vm *named = names_by_id(f->config.platform->names, vm);
    struct run_note *note = calloc(1, sizeof *note);

    FLY_CHECK(note != NULL);
    if (named != NULL) {
        (void)fly_copy_string(note->app, sizeof note->app, named->name);
        (void)fly_copy_string(note->owner, sizeof note->owner, named->subject);
    }
    vmid_format(vm, note->vm);
    (void)fly_copy_string(note->schedule, sizeof note->schedule, schedule);
    fly_list_append(&app_host_state(f)->run_notes, &note->link);
    return note;
}

void run_notes_end(struct front *f, struct run_note *note, enum run_end end)
{
    if (end == RUN_END_OWN) {
        forget(note);
        return;
    }
    randombytes_buf(&note->cut_id, sizeof note->cut_id);
    note->cut_id |= 1;
    note->cut_ms = fly_clock_boot_ms();
    note->timed_out = end == RUN_END_TIMED_OUT;
    reconciler_wake(f);
}

bool run_notes_review(struct front *f, const Fly__V1__App *app, int64_t now_ms)
{
    struct fly_list *all = &app_host_state(f)->run_notes;
    bool lacks = false;

    for (struct fly_list *at = all->next, *next = NULL; at != all; at = next) {
        struct run_note *note = note_at(at);
        next = at->next;
        if (note->cut_id == 0) {
            continue;
        }
        const bool is_own = is_of(note, app->name, app->owner);
        if (now_ms - note->cut_ms >= KEEP_MS || (is_own && !cut_runs_lack(app, note->cut_id))) {
            forget(note);
        } else {
            lacks = lacks || is_own;
        }
    }
    return lacks;
}

/* Each list gets room for `most` entries when it gets its first one. */
static void report_cut(const struct run_note *note, size_t most, struct pool *pool,
                       Fly__V1__AppReport *report)
{
    Fly__V1__AppCutRun *run = pool_message(pool, &fly__v1__app_cut_run__descriptor);

    run->id = note->cut_id;
    run->schedule = pool_text(pool, note->schedule);
    run->vm = pool_text(pool, note->vm);
    run->timed_out = note->timed_out;
    if (report->n_cut_runs == 0) {
        report->cut_runs = (Fly__V1__AppCutRun **)pool_take(pool, most, sizeof(void *));
    }
    report->cut_runs[report->n_cut_runs++] = run;
}

static void report_running(const struct run_note *note, size_t most, struct pool *pool,
                           Fly__V1__AppReport *report)
{
    for (size_t i = 0; i < report->n_replicas; i++) {
        Fly__V1__AppReplica *r = report->replicas[i];
        if (strcmp(r->vm->id, note->vm) != 0) {
            continue;
        }
        if (r->n_scheduled_runs == 0) {
            r->scheduled_runs = (char **)pool_take(pool, most, sizeof(char *));
        }
        r->scheduled_runs[r->n_scheduled_runs++] = pool_text(pool, note->schedule);
    }
}

void run_notes_report(const struct front *f, struct pool *pool, Fly__V1__AppReport *report)
{
    const struct fly_list *all = &app_host_state(f)->run_notes;
    size_t count = 0;

    for (const struct fly_list *at = all->next; at != all; at = at->next) {
        count++;
    }
    for (struct fly_list *at = all->next; at != all; at = at->next) {
        const struct run_note *note = note_at(at);
        if (is_of(note, report->name, report->owner)) {
            (note->cut_id != 0 ? report_cut : report_running)(note, count, pool, report);
        }
    }
}

void run_notes_destroy(struct front *f)
{
    struct fly_list *all = &app_host_state(f)->run_notes;

    for (struct fly_list *at = all->next, *next = NULL; at != all; at = next) {
        next = at->next;
        forget(note_at(at));
    }
}

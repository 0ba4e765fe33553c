#include "node/platform/apps/core/decide/undo_report.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/decide/writers.h"
#include "node/platform/apps/core/snapshots.h"

enum { NAMES_SIZE = 160, KEPT_MAX = 32 };

/* Appends a clause. */
__attribute__((format(printf, 2, 3))) static void say(char text[static DRAFT_REPORT_SIZE],
                                                      const char *format, ...)
{
    size_t size = strlen(text);
    va_list arguments;

    if (size > 0 && size + 2 < DRAFT_REPORT_SIZE) {
        memcpy(text + size, "; ", 3);
        size += 2;
    }
    va_start(arguments, format);
    (void)vsnprintf(text + size, DRAFT_REPORT_SIZE - size, format, arguments);
    va_end(arguments);
}

/* "volume data", or "volumes data, wal". */
static const char *name_volumes(const Fly__V1__AppSnapshot *snapshot, char out[static NAMES_SIZE])
{
    const size_t count = snapshot->n_volumes;

    (void)snprintf(out, NAMES_SIZE, "volume%s %.63s%s%.63s%s", count > 1 ? "s" : "",
                   snapshot->volumes[0], count > 1 ? ", " : "",
                   count > 1 ? snapshot->volumes[1] : "", count > 2 ? " and others" : "");
    return out;
}

/* After a failure, a snapshot is worth keeping if the volumes differ from it. */
static void keep_snapshots(struct app_draft *d, bool failed)
{
    size_t count = 0;

    for (size_t i = 0; i < d->rollout.n_snapshots; i++) {
        Fly__V1__AppSnapshot *snapshot = &d->snapshots[i];
        if (snapshot->state == SNAPSHOT_STATE(TAKEN) && (!failed || snapshot->cause[0] != '\0')) {
            d->kept_snapshots[count++] = snapshot;
        }
    }
    for (size_t i = 0; i < d->app.n_snapshots && count < KEPT_MAX; i++) {
        d->kept_snapshots[count++] = d->app.snapshots[i]; /* only the trash knows which expired */
    }
    d->app.snapshots = d->kept_snapshots;
    d->app.n_snapshots = count;
}

void undo_report_success(struct app_draft *d, Fly__V1__AppEvent *event)
{
    char names[NAMES_SIZE];
    bool offers = false;

    d->data_note[0] = d->data_warning[0] = '\0';
    say(d->data_warning, "%s", d->warning);
    for (size_t i = 0; i < d->rollout.n_snapshots; i++) {
        const Fly__V1__AppSnapshot *snapshot = &d->snapshots[i];
        (void)name_volumes(snapshot, names);
        if (snapshot->state != SNAPSHOT_STATE(TAKEN)) {
            say(d->data_warning, "no snapshot of %s was taken before the new image: %s", names,
                snapshot->cause);
        } else if (snapshot->source != 0) {
            say(d->data_note, "restored %s, and put the newer data into the trash", names);
        } else {
            say(d->data_note, "took a snapshot of %s", names);
            offers = true;
        }
    }
    if (offers) {
        say(d->data_note,
            "for up to 7 days, `flyrpc rollback %s %u --with-data` undoes the upgrade", d->app.name,
            d->current.pb.number);
    }
    keep_snapshots(d, false);
    event->warning = d->data_warning;
    event->note = d->data_note;
    event->undoable = offers;
}

/* The rollout was to replace the data with an earlier snapshot. */
static void warn_of_restore(struct app_draft *d, const Fly__V1__AppSnapshot *snapshot,
                            const char *names)
{
    const bool began = d->rollout.phase == FLY__V1__APP_PHASE__APP_PHASE_START;

    if (snapshot->state == SNAPSHOT_STATE(UNDONE)) {
        say(d->data_warning, "the newer data has returned to %s", names);
    } else if (snapshot->state == SNAPSHOT_STATE(TAKEN)) {
        say(d->data_warning, "the restored data stays in %s: %s", names,
            snapshot->cause[0] != '\0' ? snapshot->cause : "the rollout was abandoned");
    } else if (snapshot->state != SNAPSHOT_STATE(SKIPPED) && began) {
        say(d->data_warning,
            "the host has not reported whether the restored or the newer data is in %s: see "
            "`flyrpc trash list`",
            names);
    }
}

static void warn_of_upgrade(struct app_draft *d, const Fly__V1__AppSnapshot *snapshot,
                            const char *names)
{
    char change[APP_TEXT_SIZE];

    (void)snprintf(change, sizeof change, "the new image may have changed the data of %.63s (%s)",
                   snapshot->process, names);
    if (snapshot->state == SNAPSHOT_STATE(UNDONE)) {
        say(d->data_warning,
            "the new image took no traffic, so the cluster restored %s from before its start, and "
            "put the newer data into the trash",
            names);
        return;
    }
    if (snapshot->state != SNAPSHOT_STATE(UNDOING) && snapshot->cause[0] == '\0') {
        return;
    }
    if (!snapshot->warned) {
        say(d->data_warning, "%s", change);
    }
    if (snapshot->state == SNAPSHOT_STATE(UNDOING)) {
        say(d->data_warning, "the host has not reported whether it restored %s", names);
    } else if (snapshot->state == SNAPSHOT_STATE(TAKEN)) {
        say(d->data_warning, "the cluster did not restore %s: %s", names, snapshot->cause);
    } else {
        say(d->data_warning, "there is no snapshot of %s: %s", names, snapshot->cause);
    }
}

void undo_report_failure(struct app_draft *d, const struct app_view *v, Fly__V1__AppEvent *event)
{
    char names[NAMES_SIZE];

    if (!d->rollout.undoes) {
        writers_warn(d, v);
    }
    d->data_warning[0] = '\0';
    say(d->data_warning, "%s", d->rollout.undoes ? d->rollout.warning : d->warning);
    for (size_t i = 0; i < d->rollout.n_snapshots; i++) {
        const Fly__V1__AppSnapshot *snapshot = &d->snapshots[i];
        (snapshot->source != 0 ? warn_of_restore : warn_of_upgrade)(d, snapshot,
                                                                    name_volumes(snapshot, names));
    }
    keep_snapshots(d, true);
    if (d->app.n_snapshots > 0 && d->app.snapshots[0]->next == d->next.pb.number) {
        say(d->data_warning,
            "`flyrpc rollback %s %u --with-data` restores the data from before "
            "release %u",
            d->app.name, d->current.pb.number, d->next.pb.number);
    }
    event->warning = d->data_warning;
}

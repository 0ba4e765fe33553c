#include "node/slice/downtime.h"

#include <stdlib.h>

#include "node/slice/core/base/slice_time.h"
#include "node/statedir/late_file.h"
#include "proto/base/check.h"
#include "proto/base/clock_watch.h"
#include "proto/base/log.h"

#define FILE_NAME "downtime"

enum {
    TICK_EVERY_MS = 1000,
    NOTE_BYTES = 5 * sizeof(uint64_t),
    /* A machine may boot with a saved date, and learn of its downtime from the network. */
    LATE_JUMP_MS = 3600000,
};

/* The last entry before the downtime. */
struct note {
    uint64_t boot; /* of the leader that may count the downtime; 0: there is no note */
    int64_t wall_ms;
    int64_t slice_ms;
    uint64_t last_vm;
    uint64_t last_job;
};

struct downtime {
    struct folder folder;
    struct late_file *file; /* NULL: the note is only in memory */
    uint64_t version;
    struct note note;
    uint64_t stored_boot; /* of the note in the file; 0: the file has none */
    bool may_correct;
    int64_t led_ms;
    int64_t tick_ms;
};

static struct note read_note(const struct folder *folder)
{
    char bytes[2 * NOTE_BYTES];
    struct note note = {.boot = 0};
    struct fly_error error;
    ssize_t size = 0;

    if (folder_read(folder, FILE_NAME, bytes, sizeof bytes, &size, &error) != FLY_OK ||
        size != NOTE_BYTES) {
        return note;
    }
    struct fly_reader r = fly_reader_over((const uint8_t *)bytes, NOTE_BYTES);
    note.boot = fly_get_u64(&r);
    note.wall_ms = (int64_t)fly_get_u64(&r);
    note.slice_ms = (int64_t)fly_get_u64(&r);
    note.last_vm = fly_get_u64(&r);
    note.last_job = fly_get_u64(&r);
    if (!timeline_is_possible(note.wall_ms) || note.slice_ms < 0 ||
        note.slice_ms > SLICE_TIME_END) {
        note.boot = 0;
    }
    return note;
}

static void store_note(struct downtime *d, const struct note *note)
{
    if (d->file == NULL || note->boot == d->stored_boot) {
        return;
    }
    uint8_t *bytes = malloc(NOTE_BYTES);
    FLY_CHECK(bytes != NULL);
    struct fly_writer w = fly_writer_over(bytes, NOTE_BYTES);
    fly_put_u64(&w, note->boot);
    fly_put_u64(&w, (uint64_t)note->wall_ms);
    fly_put_u64(&w, (uint64_t)note->slice_ms);
    fly_put_u64(&w, note->last_vm);
    fly_put_u64(&w, note->last_job);
    late_file_put(d->file, bytes, NOTE_BYTES, ++d->version);
    d->stored_boot = note->boot;
}

struct downtime *downtime_open(const char *directory)
{
    struct downtime *d = calloc(1, sizeof *d);

    FLY_CHECK(d != NULL);
    d->folder = folder_part(directory);
    if (d->folder.fd >= 0) {
        d->file = late_file_create(&d->folder, FILE_NAME);
        d->note = read_note(&d->folder);
        d->stored_boot = d->note.boot;
    }
    return d;
}

void downtime_close(struct downtime *d)
{
    late_file_destroy(d->file);
    folder_close(&d->folder);
    free(d);
}

/* Whether the log has skipped time since the note, or its clock could not tell. */
static bool is_pending(const struct note *note, const struct slice_totals *sum)
{
    const int64_t apart_ms = (sum->wall_ms - note->wall_ms) - (sum->slice_ms - note->slice_ms);

    return note->boot != 0 && note->boot == sum->boot &&
           (apart_ms > TIMELINE_JUMP_MS || !timeline_is_possible(sum->wall_ms));
}

void downtime_lead(struct downtime *d, const struct slice_state *state, bool shared,
                   struct owner_now now)
{
    const struct slice_totals *sum = slice_totals(state);
    /* this node was running all along, so the previous leader's clock was behind */
    const bool is_false =
        shared && now.wall_ms - sum->wall_ms > TIMELINE_DOWNTIME_MS && clock_watch_is_settled();

    d->led_ms = now.boot_ms;
    d->tick_ms = 0;
    if (is_pending(&d->note, sum)) {
        return;
    }
    d->note = (struct note){.boot = timeline_is_possible(sum->wall_ms) && !is_false ? sum->boot : 0,
                            .wall_ms = sum->wall_ms,
                            .slice_ms = sum->slice_ms,
                            .last_vm = sum->vms_created,
                            .last_job = work_totals(slice_work(state))->numbers};
}

void downtime_allow_corrections(struct downtime *d)
{
    if (!d->may_correct) {
        d->may_correct = true;
        d->tick_ms = 0;
    }
}

/* The note leaves the disk first, so that a crash cannot make the downtime count twice. */
static void count_downtime(struct downtime *d, struct owner *owner, int64_t ms)
{
    const struct skipped_time skipped = {
        .ms = ms, .last_vm = d->note.last_vm, .last_job = d->note.last_job};

    store_note(d, &(struct note){.boot = 0});
    if ((d->file == NULL || late_file_durable(d->file) == d->version) &&
        owner_skip_time(owner, skipped)) {
        fly_log_info("slice.downtime_counted", F_I64("seconds", ms / 1000));
        d->note.boot = 0;
    }
}

static void follow_note(struct downtime *d, struct owner *owner, struct owner_now now)
{
    const struct timeline timeline = clock_watch_timeline();
    const int64_t uncounted_ms = timeline_age_ms(&timeline, d->note.wall_ms) -
                                 (owner_slice_ms(owner, now) - d->note.slice_ms);

    d->note.boot = slice_totals(owner_state(owner))->boot;
    if (!owner_has_deadlines(owner)) {
        d->note.boot = 0;
    } else if (!timeline_is_settled(&timeline)) {
        store_note(d, &d->note);
    } else if (uncounted_ms <= TIMELINE_JUMP_MS) {
        d->note.boot = now.boot_ms - d->led_ms < LATE_JUMP_MS ? d->note.boot : 0;
    } else if (d->may_correct) {
        count_downtime(d, owner, uncounted_ms);
    }
}

void downtime_tick(struct downtime *d, struct owner *owner, struct owner_now now)
{
    if (now.boot_ms < d->tick_ms || !owner_ready(owner)) {
        return;
    }
    d->tick_ms = now.boot_ms + TICK_EVERY_MS;
    if (d->note.boot != 0) {
        follow_note(d, owner, now);
    }
    if (d->note.boot == 0) {
        store_note(d, &d->note);
    }
    if (d->may_correct) {
        owner_correct_times(owner, now);
    }
    owner_stamp_time(owner, now);
}

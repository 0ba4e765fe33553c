#include "node/slice/core/leader/owner.h"

#include <string.h>

#include "node/slice/core/leader/owner_parts.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"

static size_t aligned(size_t size)
{
    return (size + 15) & ~(size_t)15;
}

/* Every flight's waiters at once (owner_stop), and one call more. */
static uint32_t answers_max(const struct owner_config *config)
{
    return config->flights_max * FLIGHT_WAITERS_MAX + 1;
}

size_t owner_size(const struct owner_config *config)
{
    return aligned(sizeof(struct owner)) + slice_state_size(&config->slice) +
           book_size(config->flights_max, config->slice.machines_max) +
           retain_size(config->events_max, config->events_bytes_max) +
           aligned(ending_size(slice_records_max(&config->slice))) +
           aligned(ending_size(config->slice.machines_max)) + desk_size(config->slice.jobs_max) +
           aligned(SLICE_BATCH_COMMANDS_MAX * sizeof(struct vm)) +
           aligned(answers_max(config) * sizeof(struct owner_answer));
}

struct owner *owner_init(void *memory, const struct owner_config *config)
{
    struct owner *o = memory;
    uint8_t *p = memory;

    FLY_CHECK(config->tag >= 1 && config->tag <= FLY_TAG_MAX && config->boot != 0);
    o->config = *config;
    p += aligned(sizeof *o);
    o->state = slice_state_init(p, &config->slice);
    p += slice_state_size(&config->slice);
    book_init(&o->book, p, o->state, o->host, config->flights_max, config->slice.machines_max,
              config->slice.hash_seed);
    o->book.only_offered = config->standby;
    p += book_size(config->flights_max, config->slice.machines_max);
    retain_init(&o->retain, p, config->events_max, config->events_bytes_max);
    p += retain_size(config->events_max, config->events_bytes_max);
    ending_init(&o->ending, p, slice_records_max(&config->slice));
    p += aligned(ending_size(slice_records_max(&config->slice)));
    ending_init(&o->lapses, p, config->slice.machines_max);
    p += aligned(ending_size(config->slice.machines_max));
    desk_init(&o->desk, p, slice_work(o->state), config->slice.jobs_max, config->seed);
    p += desk_size(config->slice.jobs_max);
    o->others = (struct vm *)(void *)p;
    p += aligned(SLICE_BATCH_COMMANDS_MAX * sizeof(struct vm));
    o->answers = (struct owner_answer *)(void *)p;
    o->answers_max = answers_max(config);
    fly_rng_seed(&o->rng, config->seed);
    return o;
}

struct slice_state *owner_state(struct owner *o)
{
    return o->state;
}

struct desk *owner_desk(struct owner *o)
{
    return &o->desk;
}

struct retain *owner_retained(struct owner *o)
{
    return &o->retain;
}

bool owner_ready(const struct owner *o)
{
    return o->ready && !o->stopped;
}

const struct owner_counters *owner_counters(const struct owner *o)
{
    return &o->counters;
}

/* --- the log's side --- */

/* A STAMP takes less room than so many launches that follow another. */
enum { STAMP_ROOM = 2 };

size_t owner_next_batch(struct owner *o, struct owner_now now, uint8_t *out, size_t max)
{
    struct flight *f =
        owner_gathers_renewals(o, now.boot_ms) ? NULL : book_first(&o->book, FLIGHT_WAITING);
    char asker[FLY_SUBJECT_SIZE] = "";
    struct fly_writer w;

    FLY_CHECK(max >= SLICE_BATCH_BYTES_MAX);
    if (o->stopped || (f == NULL && !owner_may_speak(o))) {
        return 0;
    }
    FLY_CHECK(o->leading);
    struct batch_head head = {.wall_ms = now.wall_ms,
                              .slice_ms = owner_slice_ms(o, now),
                              .boot = o->config.boot,
                              .batch = ++o->batch};
    if (f == NULL) {
        return desk_next_batch(&o->desk, &head, out, max);
    }
    o->batch_ms = now.boot_ms;
    o->renewals_due_ms = 0;
    entry_begin(&w, out, max, &head);
    if (o->stamp_ms != 0 && entry_has_room(&w, f->behind + STAMP_ROOM)) {
        FLY_CHECK(entry_put(&w, &(struct command){.type = COMMAND_STAMP, .stamp_ms = o->stamp_ms}));
    }
    for (; f != NULL && entry_has_room(&w, f->behind) && entry_put_asked(&w, asker, &f->command);
         f = book_first(&o->book, FLIGHT_WAITING)) {
        f->batch = o->batch;
        book_move(&o->book, f, FLIGHT_PROPOSED);
        o->counters.commands++;
    }
    o->counters.batches++;
    return entry_end(&w);
}

/* The leader has one of these under way at a time. */
static bool is_upkeep(enum command_type type)
{
    return type == COMMAND_MEMORY || type == COMMAND_SERIES || type == COMMAND_CLOCK;
}

/* Answers every waiter of the flight with REFUSED and ends it. */
static void refuse_flight(struct owner *o, struct flight *f, enum fly_status status,
                          const char *text)
{
    for (uint32_t i = 0; i < f->waiter_count; i++) {
        const struct waiter *w = &f->waiters[i];
        if (w->kind == OWNER_CLOSE) { /* it was never submitted and its earmark is gone */
            (void)owner_answer_new(o, w->cookie, w->kind, OWNER_DEAD);
        } else {
            owner_answer_refused(o, w->cookie, w->kind, status, text);
        }
    }
    o->upkeep_asked &= !is_upkeep(f->command.type);
    o->loss_asked &= f->command.type != COMMAND_LOSS;
    book_drop(&o->book, f);
}

void owner_batch_refused(struct owner *o, enum fly_status status, const char *text)
{
    const struct fly_list *proposed = &o->book.lists[FLIGHT_PROPOSED];

    desk_refused(&o->desk, o->batch);
    for (const struct fly_list *at = proposed->next; at != proposed;) {
        struct flight *f = FLY_CONTAINER(at, struct flight, link);
        at = at->next;
        if (f->batch == o->batch) {
            refuse_flight(o, f, status, text);
        }
    }
}

void owner_stop(struct owner *o, enum fly_status status, const char *text)
{
    struct flight *f = NULL;

    if (o->stopped) {
        return;
    }
    o->stopped = true;
    o->stop_status = status;
    o->stop_text = text;
    while ((f = book_first(&o->book, FLIGHT_WAITING)) != NULL) {
        refuse_flight(o, f, status, text);
    }
    while ((f = book_first(&o->book, FLIGHT_PROPOSED)) != NULL) {
        for (uint32_t i = 0; i < f->waiter_count; i++) {
            (void)owner_answer_new(o, f->waiters[i].cookie, f->waiters[i].kind, OWNER_UNKNOWN);
            o->counters.answers_unknown++;
        }
        book_drop(&o->book, f);
    }
    while ((f = book_first(&o->book, FLIGHT_EARMARKED)) != NULL) {
        book_drop(&o->book, f);
    }
}

/* What leads the slice, bounds it, or ends the quarantine: nobody's call. */
static bool is_ours(const struct flight *f)
{
    return f->command.type == COMMAND_FOUND || f->command.type == COMMAND_LEAD ||
           f->command.type == COMMAND_LOSS || is_upkeep(f->command.type);
}

void owner_quarantine(struct owner *o, enum fly_status status, const char *text)
{
    FLY_CHECK(status != FLY_OK);
    o->quarantine_text = text;
    o->quarantine_status = status;
    desk_forget(&o->desk);
    for (uint32_t i = 0; i < o->book.fresh; i++) {
        struct flight *f = &o->book.flights[i];
        if (f->state == FLIGHT_FREE || is_ours(f)) {
            continue;
        }
        for (uint32_t w = 0; w < f->waiter_count; w++) {
            const struct waiter *waiter = &f->waiters[w];
            if (f->state == FLIGHT_PROPOSED) {
                (void)owner_answer_new(o, waiter->cookie, waiter->kind, OWNER_UNKNOWN);
                o->counters.answers_unknown++;
            } else {
                owner_answer_refused(o, waiter->cookie, waiter->kind, status, o->quarantine_text);
            }
        }
        f->waiter_count = 0;
        if (f->state != FLIGHT_PROPOSED) {
            book_drop(&o->book, f);
        }
    }
}

void owner_release_quarantine(struct owner *o)
{
    o->quarantine_status = FLY_OK;
}

const char *owner_quarantined(const struct owner *o)
{
    return o->quarantine_status == FLY_OK ? NULL : o->quarantine_text;
}

void owner_lead(struct owner *o, uint64_t term, uint64_t found_incarnation, struct owner_now now)
{
    const struct slice_totals *sum = slice_totals(o->state);

    FLY_CHECK(!o->leading && !o->stopped);
    o->leading = true;
    o->term = term;
    o->lead_boot_ms = now.boot_ms;
    o->lead_slice_ms = owner_time_at_lead(o, now.wall_ms);
    if (sum->tag == 0) {
        const struct command found = {.type = COMMAND_FOUND,
                                      .tag = o->config.tag,
                                      .incarnation = found_incarnation,
                                      .machines_max = o->config.slice.machines_max,
                                      .records_max = o->config.slice.records_max};
        FLY_CHECK(book_add(&o->book, &found, FLIGHT_WAITING, NULL) != NULL);
    }
    const struct command lead = {.type = COMMAND_LEAD, .term = term};
    FLY_CHECK(book_add(&o->book, &lead, FLIGHT_WAITING, NULL) != NULL);
    owner_ending_lead(o);
    owner_care_lead(o);
    owner_labels_lead(o);
    desk_lead(&o->desk, now.boot_ms, o->lead_slice_ms);
    for (uint32_t slot = 0; slot < slice_machine_slots(o->state); slot++) {
        book_look(&o->book, slot);
    }
}

void owner_bound_memory(struct owner *o, uint64_t memory_max, uint32_t whole_max)
{
    const struct command bound = {
        .type = COMMAND_MEMORY, .memory_bytes = memory_max, .whole_max = whole_max};

    if (owner_ready(o) && o->quarantine_status == FLY_OK && !o->upkeep_asked &&
        slice_totals(o->state)->memory_max != memory_max &&
        slice_memory_used(o->state) <= memory_max) {
        o->upkeep_asked = book_add(&o->book, &bound, FLIGHT_WAITING, NULL) != NULL;
    }
}

void owner_allow_series(struct owner *o)
{
    const struct command series = {.type = COMMAND_SERIES};
    const struct slice_totals *sum = slice_totals(o->state);

    if (owner_may_speak(o) && !o->upkeep_asked && !sum->series && sum->finished > 0) {
        o->upkeep_asked = book_add(&o->book, &series, FLIGHT_WAITING, NULL) != NULL;
    }
}

/* What apply() made of a command about a key or a VM, for one waiter. */
static void answer_result(struct owner *o, const struct waiter *w, const struct slice_result *r)
{
    switch (r->code) {
    case SLICE_OK: /* new for whoever launched it, not for whoever came to close its earmark */
        (void)owner_answer_record(o, w->cookie, w->kind, r->record, w->kind == OWNER_CLOSE);
        return;
    case SLICE_REPLAYED:
    case SLICE_BOUND:
    case SLICE_DONE_ELSEWHERE:
    case SLICE_CANCELLED:
        (void)owner_answer_record(o, w->cookie, w->kind, r->record, true);
        return;
    case SLICE_KEY_REUSED:
        (void)owner_answer_new(o, w->cookie, w->kind, OWNER_KEY_REUSED);
        return;
    case SLICE_KEY_EXPIRED:
        (void)owner_answer_new(o, w->cookie, w->kind, OWNER_KEY_EXPIRED);
        return;
    case SLICE_KEY_FUTURE:
        (void)owner_answer_new(o, w->cookie, w->kind, OWNER_KEY_INVALID);
        return;
    case SLICE_NOT_FOUND:
        (void)owner_answer_new(o, w->cookie, w->kind, OWNER_NOT_FOUND);
        return;
    case SLICE_TABLE_FULL:
        owner_answer_refused(o, w->cookie, w->kind, FLY_RESOURCE_EXHAUSTED,
                             "the slice has no memory left for another VM and its key");
        return;
    case SLICE_NO_ROOM:
        owner_answer_refused(o, w->cookie, w->kind, FLY_ABORTED,
                             "the machine changed during the launch");
        return;
    case SLICE_EXISTS:
    case SLICE_IN_USE:
    case SLICE_STALE:
    default:
        owner_answer_refused(o, w->cookie, w->kind, FLY_UNAVAILABLE,
                             "another leader took over before the change was applied");
    }
}

/* Several VMs were launched with one call, and this was the last of them. */
static void land_several(struct owner *o, const struct flight *f, const struct waiter *w,
                         const struct slice_result *r)
{
    const struct fly_key first = key_next(&f->command.key, -(int32_t)w->before);
    uint32_t slot = slice_record_find(o->state, f->command.subject, &first);

    if (slot == SLICE_NONE) { /* then none behind it is there either, for the same reason */
        answer_result(o, w, r);
    } else {
        owner_answer_record(o, w->cookie, w->kind, slot, false)->more = w->before;
    }
}

static bool became_vm(const struct owner *o, const struct slice_result *r)
{
    return slice_record_at(o->state, r->record)->kind == RECORD_VM;
}

/* An earlier entry has kept the VM without its lease, so there was nothing to revoke. */
static bool missed_revocation(const struct owner *o, const struct flight *f,
                              const struct slice_result *r)
{
    if (f->command.type != COMMAND_REVOKE || r->code != SLICE_REPLAYED) {
        return false;
    }
    const struct slice_record *vm = slice_record_at(o->state, r->record);
    return vm->state != VM_DESTROYED && !vm->tenure.held;
}

static void land(struct owner *o, struct flight *f, const struct slice_result *r)
{
    for (uint32_t i = 0; i < f->waiter_count; i++) {
        const struct waiter *w = &f->waiters[i];
        if (f->command.type == COMMAND_CARE && r->code == SLICE_REPLAYED) {
            owner_answer_new(o, w->cookie, w->kind, OWNER_DONE_OK)->replayed = true;
        } else if (w->kind == OWNER_MACHINE) {
            owner_answer_machine(o, w, r->code);
        } else if ((w->kind == OWNER_DONE || w->kind == OWNER_RELEASE || w->kind == OWNER_LOSS) &&
                   (r->code == SLICE_OK || r->code == SLICE_REPLAYED)) {
            (void)owner_answer_new(o, w->cookie, w->kind, OWNER_DONE_OK);
        } else if (w->kind == OWNER_CLOSE && !became_vm(o, r)) {
            (void)owner_answer_new(o, w->cookie, w->kind, OWNER_DEAD);
        } else if (w->kind == OWNER_EXTEND && r->code == SLICE_NO_ROOM) {
            owner_refuse_prolong(o, w->cookie, &f->command, r->record);
        } else if (w->kind == OWNER_EXTEND && r->code == SLICE_IN_USE) {
            owner_refuse_booked(o, w->cookie, r->record);
        } else if (w->kind == OWNER_ACCESS && r->code == SLICE_NO_ROOM) {
            owner_refuse_access(o, w->cookie, &f->command, r->record);
        } else if (missed_revocation(o, f, r)) {
            owner_answer_refused(o, w->cookie, w->kind, FLY_UNAVAILABLE,
                                 "the VM's command has just ended: try again");
        } else if (w->before > 0) {
            land_several(o, f, w, r);
        } else {
            answer_result(o, w, r);
        }
    }
    book_drop(&o->book, f);
}

/* After the flights that reserved room there have landed: then little has changed. */
static void look_at_machines(struct owner *o)
{
    for (uint32_t i = 0; i < o->effects.result_count; i++) {
        if (o->effects.results[i].machine != SLICE_NONE) {
            book_look(&o->book, o->effects.results[i].machine);
        }
        for (uint32_t slot = 0;
             o->effects.types[i] == COMMAND_LOSS && slot < slice_machine_slots(o->state); slot++) {
            book_look(&o->book, slot);
        }
    }
}

static void count_reservation(struct owner *o, const struct slice_result *result)
{
    const struct event *e = result->event != SLICE_NONE ? &o->effects.events[result->event] : NULL;

    if (e != NULL && e->type == EVENT_VM_STARTED && e->tenure.reserved) {
        o->counters.reservations++;
        o->counters.waited_ms += e->tenure.waited_ms;
    }
}

static enum fly_status apply(struct owner *o, const uint8_t *data, size_t size,
                             struct fly_error *error)
{
    struct slice_effects *e = &o->effects;
    uint64_t seq_before = slice_totals(o->state)->seq;
    enum fly_status status = slice_apply(o->state, data, size, e, error);

    if (status != FLY_OK) {
        return status;
    }
    if (work_entry_is(data, size)) {
        desk_applied(&o->desk, &e->head, e->head.boot == o->config.boot && !o->stopped);
        return FLY_OK;
    }
    if (slice_totals(o->state)->tag != 0 && slice_totals(o->state)->tag != o->config.tag) {
        return fly_error_set(error, FLY_DATA_LOSS, "the log belongs to slice %06x, not %06x",
                             slice_totals(o->state)->tag, o->config.tag);
    }
    if (o->retain.last != seq_before) { /* the state came from a snapshot */
        retain_start(&o->retain, seq_before);
    }
    for (uint32_t i = 0; i < e->event_count; i++) {
        if (e->events[i].seq != o->retain.last + 1) { /* behind an accepted loss */
            retain_start(&o->retain, e->events[i].seq - 1);
        }
        retain_add(&o->retain, &e->events[i]);
    }
    owner_ending_applied(o);
    owner_care_applied(o);
    owner_labels_applied(o);
    if (e->head.boot != o->config.boot || o->stopped) {
        look_at_machines(o);
        return FLY_OK;
    }
    for (uint32_t i = 0; i < e->result_count; i++) {
        struct flight *f = book_first(&o->book, FLIGHT_PROPOSED);
        FLY_CHECK(f != NULL && f->batch == e->head.batch);
        if (e->types[i] == COMMAND_STAMP ||
            (e->types[i] == COMMAND_RELEASE && f->command.type != COMMAND_RELEASE)) {
            continue; /* it only tells the time, or who asks */
        }
        FLY_CHECK(f->command.type == e->types[i]);
        if (e->types[i] == COMMAND_LEAD && e->results[i].code == SLICE_OK) {
            o->ready = true;
            /* entries that were not applied yet when this one was stamped may be ahead of it */
            o->lead_slice_ms += slice_totals(o->state)->slice_ms - e->head.slice_ms;
        }
        o->upkeep_asked &= !is_upkeep(e->types[i]);
        o->loss_asked &= e->types[i] != COMMAND_LOSS;
        count_reservation(o, &e->results[i]);
        land(o, f, &e->results[i]);
    }
    look_at_machines(o);
    return FLY_OK;
}

enum fly_status owner_apply(struct owner *o, const uint8_t *data, size_t size,
                            struct fly_error *error)
{
    o->applying = true;
    enum fly_status status = apply(o, data, size, error);
    o->applying = false;
    return status;
}

/* --- time, book, events --- */

void owner_tick(struct owner *o, struct owner_now now)
{
    for (struct flight *f = book_first(&o->book, FLIGHT_EARMARKED);
         f != NULL && f->expires_ms <= now.boot_ms; f = book_first(&o->book, FLIGHT_EARMARKED)) {
        book_drop(&o->book, f);
        o->counters.earmarks_expired++;
    }
    if (owner_may_speak(o)) {
        /* First, because a booking cannot expire until it is marked as missed. */
        owner_booking_tick(o, now);
        owner_ending_tick(o, now.boot_ms, owner_slice_ms(o, now));
        owner_care_tick(o, now.boot_ms, owner_slice_ms(o, now));
        desk_tick(&o->desk, now.boot_ms, owner_slice_ms(o, now));
    }
    if (o->renewals_due_ms <= now.boot_ms) {
        o->renewals_due_ms = 0;
    }
}

int64_t owner_deadline(const struct owner *o)
{
    const struct flight *f = book_first(&o->book, FLIGHT_EARMARKED);
    int64_t due_ms = owner_may_speak(o) ? o->ending_due_ms : INT64_MAX;

    if (owner_may_speak(o) && o->renewals_due_ms != 0 && o->renewals_due_ms < due_ms) {
        due_ms = o->renewals_due_ms;
    }
    if (owner_may_speak(o) && o->lapses_due_ms < due_ms) {
        due_ms = o->lapses_due_ms;
    }
    if (owner_may_speak(o) && owner_booking_deadline(o) < due_ms) {
        due_ms = owner_booking_deadline(o);
    }
    if (owner_may_speak(o) && desk_deadline(&o->desk) < due_ms) {
        due_ms = desk_deadline(&o->desk);
    }
    return f != NULL && f->expires_ms < due_ms ? f->expires_ms : due_ms;
}

void owner_book(const struct owner *o, uint32_t machine, uint64_t *millicores,
                uint64_t *memory_bytes)
{
    const struct slice_machine *m = slice_machine_at(o->state, machine);

    *millicores = (uint64_t)m->millicores_used + o->book.millicores_held[machine];
    *memory_bytes = m->memory_used_bytes + o->book.memory_held[machine];
}

void owner_events_range(const struct owner *o, uint64_t *first, uint64_t *last)
{
    *last = slice_totals(o->state)->seq;
    *first = o->retain.last == *last ? retain_first(&o->retain) : *last + 1;
}

const struct event *owner_event_applied(const struct owner *o, uint64_t seq)
{
    const struct slice_effects *e = &o->effects;
    uint64_t first = e->event_count > 0 ? e->events[0].seq : 0;

    return first != 0 && seq >= first && seq - first < e->event_count ? &e->events[seq - first]
                                                                      : NULL;
}

bool owner_event(const struct owner *o, uint64_t seq, struct event *out)
{
    struct fly_bytes body = retain_at(&o->retain, seq);
    const struct slice_totals *sum = slice_totals(o->state);

    if (body.size == 0) {
        return false;
    }
    FLY_CHECK(event_decode(body.data, body.size, sum->tag, sum->incarnation, out, NULL) == FLY_OK);
    return true;
}

/*
 * owner_call - what a leader makes of each call: DESIGN 4.2 to 4.8, one function per call.
 *
 * The order in each of them is the same: what the record says, then what is under way in the book,
 * then the age of the key, then room. Only the last may make something new.
 */
#include <string.h>

#include "node/slice/core/leader/owner.h"
#include "node/slice/core/leader/owner_parts.h"
#include "node/slice/core/state/timeless_key.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"
#include "proto/model/machine_labels.h"
#include "proto/model/quota/quota.h"
#include "proto/model/vmid.h"

static void answer(struct owner *o, const struct owner_call *c, enum owner_code code)
{
    (void)owner_answer_new(o, c->cookie, c->kind, code);
}

static void refuse(struct owner *o, const struct owner_call *c, enum fly_status status,
                   const char *text)
{
    owner_answer_refused(o, c->cookie, c->kind, status, text);
}

/* Joins a flight that has not landed yet; its outcome is this call's too. */
static void join(struct owner *o, const struct owner_call *c, struct flight *f)
{
    if (!flight_wait(f, c->cookie, c->kind)) {
        answer(o, c, OWNER_BUSY);
    }
}

void owner_set_key_home(struct owner *o, uint32_t tag)
{
    o->config.root_tag = tag;
}

static bool at_home(struct owner *o, const struct owner_call *c)
{
    if (key_home(&c->key, o->config.root_tag) == 0) {
        refuse(o, c, FLY_UNAVAILABLE, "the slice's leader has not learned of the successor yet");
        return false;
    }
    if (key_home(&c->key, o->config.root_tag) != o->config.tag) {
        answer(o, c, OWNER_KEY_INVALID);
        return false;
    }
    return true;
}

/* What a brief record forgot of its VM, its caller asks for once more: the specs are the same. */
static void tell_spec(const struct owner_call *c, struct vm *out)
{
    out->cores = c->cores;
    out->memory_bytes = c->memory_bytes;
    out->reservation = c->reservation;
    out->workload = c->workload;
    vm_tell_terms(out, &c->terms);
    memcpy(out->region, c->region, sizeof out->region);
    memcpy(out->labels, c->labels, sizeof out->labels);
    memcpy(out->name, c->name, sizeof out->name);
    if (c->name[0] == '\0') {
        vmid_name(out->id, out->name);
    }
}

/* Answers when the key's record decides the call. True: it does not (there is none, or it is bound
 * to the earmark that `replaces` proves dead). */
static bool record_leaves_open(struct owner *o, const struct owner_call *c, bool compare_spec)
{
    uint32_t slot = slice_record_find(o->state, c->subject, &c->key);
    const struct slice_record *r = slice_record_at(o->state, slot);

    if (slot == SLICE_NONE) {
        return true;
    }
    if (compare_spec && r->kind != RECORD_CANCELLED && !slice_same_spec(r, &c->digest)) {
        answer(o, c, OWNER_KEY_REUSED);
        return false;
    }
    if (r->kind == RECORD_BOUND && earmark_equal(&r->earmark, &c->replaces)) {
        if (compare_spec && slice_bind_doubtful(o->state, r)) {
            answer(o, c, OWNER_KEY_EXPIRED);
            return false;
        }
        return true;
    }
    struct owner_answer *a = owner_answer_record(o, c->cookie, c->kind, slot, true);
    a->more = a->code == OWNER_VM && c->count > 0 ? c->count - 1 : 0;
    if (r->brief && compare_spec) {
        tell_spec(c, &a->vm);
    }
    return false;
}

static bool key_young(struct owner *o, const struct owner_call *c, struct owner_now now)
{
    if (slice_record_find(o->state, c->subject, &c->key) != SLICE_NONE) {
        return true; /* a record keeps its key alive */
    }
    const enum retirement_intake intake =
        key_minted(&c->key) && key_home(&c->key, 0) == o->config.tag ? retirement_intake(o)
                                                                     : RETIREMENT_OPEN;
    if (intake == RETIREMENT_UNKNOWN) {
        refuse(o, c, FLY_UNAVAILABLE, "the slice's new leader has not heard from the peers yet");
        return false;
    }
    enum slice_code age = intake == RETIREMENT_CLOSED
                              ? SLICE_KEY_EXPIRED
                              : slice_key_age(o->state, &c->key, now.wall_ms);
    if (age == SLICE_OK && (c->succeeds || !key_is_timeless(&c->key))) {
        return true;
    }
    answer(o, c, age == SLICE_KEY_EXPIRED ? OWNER_KEY_EXPIRED : OWNER_KEY_INVALID);
    return false;
}

/* --- Open, Earmark, Commit, Close --- */

/* Only the host takes a workload; an allocation leaves it free for them where it can. */
static uint32_t choose(struct owner *o, const struct owner_call *c)
{
    uint32_t host = slice_machine_find(o->state, o->host);
    uint32_t other = SLICE_NONE;

    if (c->terms.predecessor != 0) {
        return owner_choose_successor(o, c);
    }
    if (c->terms.starts_s != 0) {
        return owner_choose_booking(o, c);
    }
    if (c->not_with[0] != '\0' || c->where[0] != '\0' || c->machine[0] != '\0' ||
        c->teams[0] != '\0' || vm_terms_given(&c->terms)) {
        return owner_choose_apart(o, c);
    }
    if (!workload_given(&c->workload)) {
        other = book_choose(&o->book, c->region, RESERVED(c), c->packing == PACKING_BINPACK);
    }
    if (other == SLICE_NONE && slice_totals(o->state)->bookings > 0) {
        return owner_choose_apart(o, c);
    }
    if (other == SLICE_NONE && owner_accepts(o, c, host)) {
        return host;
    }
    return other;
}

const char *owner_hindrance(const struct owner *o, const struct owner_call *c)
{
    if (owner_awaits_fences(o)) {
        return "the slice has lost changes, and its owner is asking which machines were held";
    }
    if (c->where[0] != '\0' && (!owner_stores_conditions(o) || o->awaits_labels)) {
        return "the slice's owner has not stored its machines' labels yet";
    }
    if (vm_terms_given(&c->terms) && !owner_stores_sharing(o)) {
        return OWNER_STARTS;
    }
    return (c->terms.whole && !o->knows_own_machine && !o->config.standby) ||
                   (devices_given(&c->terms.devices) && o->awaits_devices)
               ? "the slice's owner has not read its machines yet"
               : NULL;
}

/* Puts the launch on the machine, and returns what it takes there. */
static struct reserve assign(const struct owner *o, uint32_t machine, struct command *launch)
{
    launch->machine = machine;
    if (launch->terms.whole) {
        launch->cores = slice_machine_at(o->state, machine)->cores;
        launch->memory_bytes = slice_machine_at(o->state, machine)->memory_bytes;
    }
    if (launch->terms.starts_s != 0 || launch->terms.predecessor != 0) {
        return (struct reserve){.machine = machine};
    }
    return (struct reserve){.machine = machine,
                            .millicores = RESERVED(launch).millicores,
                            .memory_bytes = RESERVED(launch).memory_bytes,
                            .whole = launch->terms.whole,
                            .devices = devices_given(&launch->terms.devices)};
}

/* A LAUNCH or RUN on the best machine, held or waiting. NULL: answered. */
static struct flight *place(struct owner *o, const struct owner_call *c, enum flight_state state)
{
    const bool may_place = c->purpose == PURPOSE_VM && c->cores <= SLICE_CORES_MAX &&
                           c->memory_bytes <= SLICE_VM_MEMORY_MAX;
    const bool keeps = c->purpose == PURPOSE_WORKLOAD;
    uint32_t machine = may_place ? choose(o, c) : SLICE_NONE;

    if (keeps && (c->description.size > 0 || c->host_status != FLY_OK)) {
        refuse(o, c, FLY_UNAVAILABLE, "the host cannot store data at the moment");
        return NULL;
    }
    if (may_place && owner_hindrance(o, c) != NULL) {
        refuse(o, c, FLY_UNAVAILABLE, owner_hindrance(o, c));
        return NULL;
    }
    if (machine == SLICE_NONE || c->folder_missing || c->disk_short ||
        c->lack.kind != HOST_LACKS_NOTHING) {
        struct owner_answer *a = owner_answer_new(o, c->cookie, c->kind, OWNER_ELSEWHERE);
        if (c->purpose == PURPOSE_VM) { /* it looks at every machine */
            owner_room_for(o, c, &a->room);
        }
        a->room.fits_empty &= may_place;
        if (machine == SLICE_NONE && may_place && c->not_with[0] != '\0') {
            struct owner_call anywhere = *c;
            anywhere.not_with[0] = '\0';
            a->room.apart = choose(o, &anywhere) != SLICE_NONE;
        }
        if (machine != SLICE_NONE || keeps || c->lack.kind == HOST_LACKS_VOLUME) {
            a->room.folder_missing = c->folder_missing ? o->config.tag : 0;
            a->room.disk_short = c->disk_short;
            a->room.lack = c->lack;
        }
        return NULL;
    }
    if (c->host_status != FLY_OK) {
        refuse(o, c, c->host_status, c->host_text);
        return NULL;
    }
    struct command launch = owner_command_of(c, workload_given(&c->workload) ? COMMAND_RUN
                                                : c->ttl_s != 0              ? COMMAND_LAUNCH_FOR
                                                                             : COMMAND_LAUNCH);
    const struct reserve reserve = assign(o, machine, &launch);
    if (!owner_stores_sharing(o)) {
        launch.by[0] = '\0';
    }
    if (owner_stores_conditions(o)) {
        /* The log judges only labels, so a condition that the machine's name meets stays out. */
        where_for_log(c->where, slice_machine_details(o->state, launch.machine)->labels,
                      launch.conditions.where);
        memcpy(launch.conditions.not_with, c->not_with, sizeof c->not_with);
    }
    struct flight *f = book_add(&o->book, &launch, state, &reserve);
    if (f == NULL) {
        refuse(o, c, FLY_RESOURCE_EXHAUSTED, "too many calls are in progress on this slice owner");
        return NULL;
    }
    f->id = (struct earmark_id){
        .slice = o->config.tag,
        .term = o->term,
        .boot = o->config.boot,
        .counter = ++o->book.earmark_counter << 16 | (uint64_t)(f - o->book.flights),
    };
    f->command.earmark = f->id;
    return f;
}

/* Further VMs like that of `first`, as long as there is room: one flight each, all in one batch.
 * Whoever waits is answered when the last of them has landed. */
static void launch_behind(struct owner *o, const struct owner_call *c, struct flight *first)
{
    struct command next = first->command;
    struct owner_call rest = *c;
    struct flight *last = first;
    uint32_t max = c->count < SLICE_BATCH_COMMANDS_MAX ? c->count : SLICE_BATCH_COMMANDS_MAX;

    next.follows = true;
    next.earmark = next.replaces = (struct earmark_id){.slice = 0};
    for (first->behind = 0; first->behind + 1 < max; first->behind++) {
        next.key = key_next(&next.key, 1);
        if (c->terms.whole) {
            struct devices devices;
            slice_machine_devices(o->state, next.machine, &devices);
            size_limit_spend(&rest.largest, next.cores, next.memory_bytes, &devices);
        }
        if (slice_record_find(o->state, c->subject, &next.key) != SLICE_NONE ||
            book_find(&o->book, c->subject, &next.key) != NULL ||
            (next.machine = choose(o, &rest)) == SLICE_NONE) {
            break;
        }
        const struct reserve reserve = assign(o, next.machine, &next);
        struct flight *f = book_add(&o->book, &next, FLIGHT_WAITING, &reserve);
        if (f == NULL) {
            break;
        }
        last = f;
    }
    FLY_CHECK(flight_wait(last, c->cookie, c->kind));
    last->waiters[0].before = first->behind;
}

void owner_set_earmark_life(struct owner *o, int64_t life_ms)
{
    o->config.earmark_life_ms = life_ms;
}

static void earmark(struct owner *o, const struct owner_call *c, struct owner_now now)
{
    struct flight *f = place(o, c, FLIGHT_EARMARKED);

    if (f == NULL) {
        return;
    }
    f->expires_ms = now.boot_ms + o->config.earmark_life_ms;
    owner_answer_new(o, c->cookie, c->kind, OWNER_EARMARKED)->earmark = f->id;
    o->counters.held++;
}

static void call_open(struct owner *o, const struct owner_call *c, struct owner_now now)
{
    const bool is_replica = c->succeeds && c->commit && !key_minted(&c->key); /* used only here */

    if ((!is_replica && !at_home(o, c)) || !record_leaves_open(o, c, true)) {
        return;
    }
    if (book_find(&o->book, c->subject, &c->key) != NULL) {
        answer(o, c, OWNER_BUSY);
        return;
    }
    if (!key_young(o, c, now)) {
        return;
    }
    if (!c->commit) {
        earmark(o, c, now);
        return;
    }
    struct flight *f = place(o, c, FLIGHT_WAITING);
    if (f != NULL && c->count > 1 && !workload_given(&c->workload) && c->terms.starts_s == 0) {
        launch_behind(o, c, f);
    } else if (f != NULL) {
        FLY_CHECK(flight_wait(f, c->cookie, c->kind));
    }
}

static void call_earmark(struct owner *o, const struct owner_call *c, struct owner_now now)
{
    bool home = key_home(&c->key, o->config.root_tag) == o->config.tag;

    if (!record_leaves_open(o, c, true)) {
        return;
    }
    if (home && book_find(&o->book, c->subject, &c->key) != NULL) {
        answer(o, c, OWNER_BUSY);
    } else if (key_young(o, c, now)) {
        earmark(o, c, now);
    }
}

/* The VM that came of the key here, if one did. */
static bool answered_vm(struct owner *o, const struct owner_call *c)
{
    uint32_t slot = slice_record_find(o->state, c->subject, &c->key);

    if (slice_record_at(o->state, slot)->kind != RECORD_VM) {
        return false;
    }
    (void)owner_answer_record(o, c->cookie, c->kind, slot, true);
    return true;
}

/* The earmark may have become a VM whose record went with its key's last life. DEAD would be a lie
 * on which home makes a second VM. */
static bool may_be_forgotten(const struct owner *o, const struct owner_call *c)
{
    return key_minted(&c->key) && key_mint_s(&c->key) <= slice_totals(o->state)->purged_mint_s &&
           slice_record_find(o->state, c->subject, &c->key) == SLICE_NONE;
}

/* The flight of c->earmark. NULL: answered; the earmark is dead, or it is not ours to judge. */
static struct flight *live_earmark(struct owner *o, const struct owner_call *c)
{
    if (c->earmark.slice != o->config.tag) {
        refuse(o, c, FLY_INVALID_ARGUMENT, "this reservation belongs to another slice");
        return NULL;
    }
    /* After an accepted loss a later term may only mean that it is lost; no key that is too old by
     * the log can become anything, whoever leads. */
    if (c->earmark.term > o->term && slice_totals(o->state)->lost_ms == 0 &&
        !may_be_forgotten(o, c)) {
        refuse(o, c, FLY_UNAVAILABLE, "a later leader made this reservation");
        return NULL;
    }
    struct flight *f = book_find_earmark(&o->book, &c->earmark);
    if (f == NULL) {
        answer(o, c, may_be_forgotten(o, c) ? OWNER_KEY_EXPIRED : OWNER_DEAD);
        return NULL;
    }
    if (!key_equal(&f->command.key, &c->key) || strcmp(f->command.subject, c->subject) != 0) {
        refuse(o, c, FLY_INVALID_ARGUMENT, "this reservation belongs to another key");
        return NULL;
    }
    return f;
}

static void call_commit(struct owner *o, const struct owner_call *c, struct owner_now now)
{
    struct flight *f = answered_vm(o, c) ? NULL : live_earmark(o, c);

    if (f == NULL) {
        return;
    }
    if (f->state == FLIGHT_EARMARKED && f->expires_ms <= now.boot_ms) {
        book_drop(&o->book, f);
        o->counters.earmarks_expired++;
        answer(o, c, OWNER_DEAD);
        return;
    }
    if (f->state == FLIGHT_EARMARKED) {
        book_move(&o->book, f, FLIGHT_WAITING);
    }
    join(o, c, f);
}

static void call_close(struct owner *o, const struct owner_call *c)
{
    struct flight *f = answered_vm(o, c) ? NULL : live_earmark(o, c);

    if (f == NULL) {
        return;
    }
    if (f->state == FLIGHT_EARMARKED) {
        book_drop(&o->book, f);
        answer(o, c, OWNER_DEAD);
        return;
    }
    join(o, c, f); /* proposed: only the log knows */
}

/* --- Bind, Done, Cancel, Release: at home --- */

static void call_bind(struct owner *o, const struct owner_call *c, struct owner_now now)
{
    if (c->earmark.slice == 0 || c->earmark.slice == o->config.tag) {
        refuse(o, c, FLY_INVALID_ARGUMENT,
               "a key can only be bound to a reservation in another slice");
        return;
    }
    if (!at_home(o, c) || !record_leaves_open(o, c, true)) {
        return;
    }
    struct flight *f = book_find(&o->book, c->subject, &c->key);
    if (f != NULL) {
        if (f->command.type == COMMAND_BIND && earmark_equal(&f->command.earmark, &c->earmark)) {
            join(o, c, f);
        } else {
            answer(o, c, OWNER_BUSY);
        }
        return;
    }
    if (key_young(o, c, now)) {
        const struct command bind = owner_command_of(c, COMMAND_BIND);
        (void)owner_propose(o, c, &bind, NULL);
    }
}

static void call_done(struct owner *o, const struct owner_call *c)
{
    uint32_t slot = slice_record_find(o->state, c->subject, &c->key);
    const struct slice_record *r = slice_record_at(o->state, slot);

    if (r->kind == RECORD_DONE && r->vm == c->vm) {
        answer(o, c, OWNER_DONE_OK);
    } else if (r->kind == RECORD_BOUND && earmark_equal(&r->earmark, &c->earmark)) {
        const struct command done = owner_command_of(c, COMMAND_DONE);
        (void)owner_propose(o, c, &done, NULL);
    } else {
        answer(o, c, OWNER_NOT_FOUND);
    }
}

/* A key that is too old by the clock may become young again when the clock is set back: only an
 * entry makes "nothing will ever come of it" true. */
static bool old_by_clock_only(const struct owner *o, const struct owner_call *c,
                              struct owner_now now)
{
    return slice_record_find(o->state, c->subject, &c->key) == SLICE_NONE &&
           slice_key_age(o->state, &c->key, now.wall_ms) == SLICE_KEY_EXPIRED &&
           key_mint_s(&c->key) > slice_totals(o->state)->purged_mint_s;
}

static void call_cancel(struct owner *o, const struct owner_call *c, struct owner_now now)
{
    if (!at_home(o, c) || !record_leaves_open(o, c, false)) {
        return;
    }
    struct flight *f = book_find(&o->book, c->subject, &c->key);
    if (f != NULL && f->state != FLIGHT_EARMARKED) {
        answer(o, c, OWNER_BUSY);
        return;
    }
    if (f != NULL) {
        book_drop(&o->book, f);
    }
    if (old_by_clock_only(o, c, now) || key_young(o, c, now)) {
        const struct command cancel = owner_command_of(c, COMMAND_CANCEL);
        (void)owner_propose(o, c, &cancel, NULL);
    }
}

static void call_release(struct owner *o, const struct owner_call *c)
{
    uint32_t slot = slice_record_find(o->state, c->subject, &c->key);
    const struct slice_record *r = slice_record_at(o->state, slot);

    if (r->kind != RECORD_DONE || r->vm != c->vm) {
        answer(o, c, OWNER_NOT_FOUND);
    } else if (r->expires_ms != 0) {
        answer(o, c, OWNER_DONE_OK);
    } else {
        const struct command release = owner_command_of(c, COMMAND_RELEASE);
        (void)owner_propose(o, c, &release, NULL);
    }
}

static void call_loss(struct owner *o, const struct owner_call *c)
{
    struct command loss = owner_command_of(c, COMMAND_LOSS);

    loss.incarnation = c->incarnation;
    loss.margin =
        SLICE_LOSS_MARGIN + (c->skip != 0 ? c->skip : fly_rng_below(&o->rng, SLICE_LOSS_CHANCE));
    o->loss_asked |= owner_propose(o, c, &loss, NULL) != NULL;
}

static bool is_keyed(const struct owner_call *c)
{
    return c->kind != OWNER_DESTROY && c->kind != OWNER_MACHINE && c->kind != OWNER_LOSS &&
           c->kind != OWNER_WANT && c->kind != OWNER_OBSERVE && c->kind != OWNER_EXTEND &&
           c->kind != OWNER_RENEW && c->kind != OWNER_ACCESS;
}

void owner_call(struct owner *o, const struct owner_call *c, struct owner_now now)
{
    o->counters.calls++;
    o->called = now;
    slice_record_prefetch(o->state, &c->key);
    if (o->stopped) {
        refuse(o, c, o->stop_status, o->stop_text);
        return;
    }
    if (o->quarantine_status != FLY_OK && c->kind != OWNER_LOSS) {
        refuse(o, c, o->quarantine_status, o->quarantine_text);
        return;
    }
    if (!o->ready) { /* nothing is said of any key before an own entry was applied (4.7) */
        refuse(o, c, FLY_UNAVAILABLE, "this owner does not lead its slice yet");
        return;
    }
    if (is_keyed(c) && !key_valid(&c->key)) {
        answer(o, c, OWNER_KEY_INVALID);
        return;
    }
    switch (c->kind) {
    case OWNER_OPEN:
        call_open(o, c, now);
        break;
    case OWNER_COMMIT:
        call_commit(o, c, now);
        break;
    case OWNER_EARMARK:
        call_earmark(o, c, now);
        break;
    case OWNER_BIND:
        call_bind(o, c, now);
        break;
    case OWNER_CLOSE:
        call_close(o, c);
        break;
    case OWNER_DONE:
        call_done(o, c);
        break;
    case OWNER_CANCEL:
        call_cancel(o, c, now);
        break;
    case OWNER_DESTROY:
        if (!owner_keeps(o, c, now)) {
            owner_call_destroy(o, c);
        }
        break;
    case OWNER_RELEASE:
        call_release(o, c);
        break;
    case OWNER_MACHINE:
        owner_call_machine(o, c);
        break;
    case OWNER_LOSS:
        call_loss(o, c);
        break;
    case OWNER_WANT:
    case OWNER_OBSERVE:
        owner_call_run(o, c);
        break;
    case OWNER_EXTEND:
    case OWNER_RENEW:
        owner_call_lifetime(o, c, now);
        break;
    case OWNER_ACCESS:
        owner_call_access(o, c);
        break;
    default:
        refuse(o, c, FLY_UNIMPLEMENTED, "unknown call");
    }
}

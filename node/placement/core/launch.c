#include "node/placement/core/launch_out.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/booking.h"

static void finish(struct launch *l, enum launch_end end, enum owner_code code)
{
    l->result.end = end;
    l->result.code = code;
    l->waiting = false;
    l->due_ms = INT64_MAX;
}

/* The end of a launch that got no VM: UNKNOWN where one may still come. */
static void finish_without(struct launch *l, enum owner_code code)
{
    bool doubt = l->doubt_open || l->doubt_earmark;

    if (l->at == LAUNCH_AT_DESCRIBE) { /* the VM is certain, and only its description is missing */
        finish(l, LAUNCH_OK, OWNER_VM_ELSEWHERE);
        return;
    }
    finish(l, doubt ? LAUNCH_UNKNOWN : LAUNCH_NOT_DONE, code);
}

/* Notes why the last call failed. The launch reports that if it ends without a decision. */
static void blame(struct launch *l, enum fly_status status, const char *text, bool unanswered)
{
    l->result.status = status;
    l->result.text = text;
    l->result.blamed = l->result.asked;
    l->result.unanswered = unanswered;
}

static void finish_refused(struct launch *l, enum fly_status status, const char *text)
{
    blame(l, status, text, false);
    finish_without(l, OWNER_REFUSED);
}

static void go(struct launch *l, enum launch_step_name at, int64_t now_ms)
{
    l->at = at;
    l->pause_ms = LAUNCH_PAUSE_MS;
    if (l->result.tries >= LAUNCH_TRIES_MAX) {
        if (l->result.unanswered && l->result.blamed == l->result.asked) {
            finish_without(l, OWNER_REFUSED); /* a silent owner has used up the tries */
            return;
        }
        finish_refused(l, FLY_ABORTED,
                       "the launch was redirected between slice owners too many times");
        return;
    }
    launch_make_call(l, now_ms);
}

/* The same call again, after a pause that doubles, with full jitter above a half. */
static void pause_then_again(struct launch *l, int64_t now_ms)
{
    int64_t half = l->pause_ms / 2;

    l->waiting = false;
    l->due_ms = now_ms + half + (int64_t)fly_rng_below(&l->rng, (uint64_t)(half + 1));
    l->pause_ms = l->pause_ms * 2 < LAUNCH_PAUSE_MAX_MS ? l->pause_ms * 2 : LAUNCH_PAUSE_MAX_MS;
}

/* --- answers in --- */

static void finish_vm(struct launch *l, const struct owner_answer *a, uint32_t slice)
{
    l->result.vm_id = a->vm_id;
    l->result.slice = slice;
    l->result.replayed = a->replayed;
    l->result.has_vm = true;
    l->result.vm = a->vm;
    l->result.more = a->more < l->spec.count ? a->more : 0; /* never more than was asked for */
    l->result.others = a->others;
    finish(l, LAUNCH_OK, OWNER_VM);
}

/* The home knows only the VM's id, and that the request is the same. Closing the earmark from which
 * the VM came changes nothing, and makes its owner describe the VM. */
static void found_elsewhere(struct launch *l, const struct owner_answer *a, int64_t now_ms)
{
    struct vm *vm = &l->result.vm;

    l->result.vm_id = a->vm_id;
    l->result.slice = a->earmark.slice;
    l->result.replayed = a->replayed;
    *vm = (struct vm){.id = a->vm_id,
                      .key = l->spec.key,
                      .cores = l->spec.cores,
                      .memory_bytes = l->spec.memory_bytes,
                      .reservation = l->spec.reservation};
    memcpy(vm->subject, l->spec.subject, sizeof vm->subject);
    memcpy(vm->name, l->spec.name, sizeof vm->name);
    memcpy(vm->labels, l->spec.labels, sizeof vm->labels);
    vm_tell_terms(vm, &l->spec.terms);
    if (!l->spec.describes) {
        finish(l, LAUNCH_OK, OWNER_VM_ELSEWHERE);
        return;
    }
    l->bound = a->earmark;
    l->spec.deadline_ms = launch_optional_until(l, now_ms);
    go(l, LAUNCH_AT_DESCRIBE, now_ms);
}

static void at_describe(struct launch *l, const struct owner_answer *a, int64_t now_ms)
{
    if (a->code == OWNER_VM && a->vm_id == l->result.vm_id) {
        finish_vm(l, a, l->bound.slice);
    } else if (a->code == OWNER_VM || a->code == OWNER_DEAD || a->code == OWNER_KEY_EXPIRED) {
        l->result.vm.state = VM_DESTROYED; /* so long ago that its owner has forgotten the VM */
        finish(l, LAUNCH_OK, OWNER_VM_ELSEWHERE);
    } else {
        pause_then_again(l, now_ms);
    }
}

/* Home decides in a region, for now. */
static void enter(struct launch *l, uint32_t region, int64_t now_ms)
{
    l->result.region = region;
    l->result.room = (struct owner_room){.machines = 0};
    l->result.full[region] = (struct launch_full){.silent = 0};
    l->next_candidate = 0;
    l->home_late = false;
    go(l, LAUNCH_AT_OPEN, now_ms);
}

/* This region has no room. One whose host only lacks the workload's folder has: its user sends that
 * there. */
static void next_region(struct launch *l, int64_t now_ms)
{
    const struct owner_room *room = &l->result.room;
    struct launch_full *full = &l->result.full[l->result.region];

    full->machines = room->machines;
    full->fits_empty = room->fits_empty;
    full->disk_short = room->disk_short;
    full->apart = room->apart;
    full->over_quota = room->over_quota;
    full->devices_taken = room->devices_taken;
    full->lack = room->lack.kind;
    if (l->result.region + 1 < l->spec.region_count && room->folder_missing == 0) {
        enter(l, l->result.region + 1, now_ms);
    } else {
        finish_without(l, OWNER_ELSEWHERE);
    }
}

/* Whether the next candidate comes after a home that was passed over. */
static bool follows_home(const struct launch *l)
{
    const struct launch_region *region = launch_region(l);

    if (!l->spec.ranked || l->next_candidate == 0) {
        return l->next_candidate > 0;
    }
    return region->candidates[l->next_candidate - 1] == l->home ||
           l->next_candidate >= region->candidate_count - region->unlikely_count;
}

/* Asks the next candidate that is not home for an earmark; none left: there is no room. */
static void next_earmark(struct launch *l, int64_t now_ms)
{
    const struct launch_region *region = launch_region(l);

    while (l->next_candidate < region->candidate_count &&
           region->candidates[l->next_candidate] == l->home) {
        l->next_candidate++;
    }
    const bool home_is_next =
        launch_passes_home(l) && l->spec.packing == PACKING_NONE && follows_home(l);
    if (l->next_candidate < region->candidate_count && !home_is_next) {
        go(l, LAUNCH_AT_EARMARK, now_ms);
    } else if (launch_passes_home(l)) {
        l->home_late = true;
        go(l, LAUNCH_AT_OPEN, now_ms);
    } else {
        next_region(l, now_ms);
    }
}

/* The key is bound to somebody's earmark: only its owner knows whether a VM came of it. */
static void close_bound(struct launch *l, const struct earmark_id *bound, int64_t now_ms)
{
    l->bound = *bound;
    go(l, LAUNCH_AT_CLOSE, now_ms);
}

/* The candidate said nothing of its room: without its word a region is not full. */
static void pass_over(struct launch *l, int64_t now_ms)
{
    l->result.full[l->result.region].silent = launch_region(l)->candidates[l->next_candidate++];
    next_earmark(l, now_ms);
}

/* The earmark that the key is bound to is dead: home may decide anew. */
static void open_again(struct launch *l, const struct earmark_id *dead, int64_t now_ms)
{
    l->replaces = *dead;
    l->earmark = (struct earmark_id){.slice = 0};
    l->doubt_earmark = false;
    enter(l, 0, now_ms);
}

static void refused(struct launch *l, const struct owner_answer *a, int64_t now_ms)
{
    if (a->status == FLY_UNAVAILABLE || a->status == FLY_ABORTED) {
        blame(l, a->status, a->text, false);
        pause_then_again(l, now_ms);
    } else {
        launch_give_up_earmark(l);
        finish_refused(l, a->status, a->text);
    }
}

/* Ends that an answer about the key itself decides, at home. True: it did. */
static bool settled_by_key(struct launch *l, const struct owner_answer *a, int64_t now_ms)
{
    if (a->code == OWNER_VM) {
        launch_give_up_earmark(l);
        finish_vm(l, a, l->home);
        return true;
    }
    if (a->code == OWNER_VM_ELSEWHERE) {
        launch_give_up_earmark(l);
        found_elsewhere(l, a, now_ms);
        return true;
    }
    if (a->code == OWNER_CANCELLED || a->code == OWNER_KEY_REUSED) {
        launch_give_up_earmark(l);
        finish(l, l->spec.cancel ? LAUNCH_OK : LAUNCH_NOT_DONE, a->code);
        return true;
    }
    if (a->code == OWNER_KEY_EXPIRED && l->spec.cancel) {
        finish(l, LAUNCH_OK, a->code);
        return true;
    }
    if (a->code == OWNER_KEY_EXPIRED || a->code == OWNER_KEY_INVALID) {
        launch_give_up_earmark(l);
        finish_without(l, a->code);
        return true;
    }
    return false;
}

static void at_open(struct launch *l, const struct owner_answer *a, int64_t now_ms)
{
    if (settled_by_key(l, a, now_ms)) {
        return;
    }
    if (a->code == OWNER_BOUND) {
        close_bound(l, &a->earmark, now_ms);
    } else if (a->code == OWNER_ELSEWHERE) {
        room_widen(&l->result.room, &a->room);
        next_earmark(l, now_ms);
    } else if (a->code == OWNER_REFUSED) {
        refused(l, a, now_ms);
    } else { /* BUSY: another try may make the VM; UNKNOWN: ours may have */
        l->doubt_open = true;
        pause_then_again(l, now_ms);
    }
}

static void at_earmark(struct launch *l, const struct owner_answer *a, int64_t now_ms)
{
    /* A VM may have outlived its key's home. The successor must bind the key before the user is
     * told of that VM, or the next retry could get another. */
    const bool has_survived =
        a->code == OWNER_VM && l->spec.has_successor && !key_minted(&l->spec.key);

    if (a->code == OWNER_EARMARKED || has_survived) {
        l->earmark = a->earmark;
        go(l, LAUNCH_AT_BIND, now_ms);
        return;
    }
    if (a->code == OWNER_VM) { /* an earlier try had got this far */
        launch_tell_home(l, &a->earmark, a->vm_id);
        finish_vm(l, a, launch_region(l)->candidates[l->next_candidate]);
        return;
    }
    if (a->code != OWNER_ELSEWHERE) {
        pass_over(l, now_ms);
        return;
    }
    room_widen(&l->result.room, &a->room);
    l->next_candidate++;
    next_earmark(l, now_ms);
}

static void at_bind(struct launch *l, const struct owner_answer *a, int64_t now_ms)
{
    if (settled_by_key(l, a, now_ms)) {
        return;
    }
    if (a->code == OWNER_BOUND && earmark_equal(&a->earmark, &l->earmark)) {
        l->doubt_open = false; /* a late Open finds the key bound */
        l->doubt_earmark = true;
        go(l, LAUNCH_AT_COMMIT, now_ms);
    } else if (a->code == OWNER_BOUND) {
        l->doubt_earmark =
            false; /* ours was not taken, and is closed before anybody could bind it */
        launch_give_up_earmark(l);
        close_bound(l, &a->earmark, now_ms);
    } else if (a->code == OWNER_REFUSED) {
        refused(l, a, now_ms);
    } else {
        l->doubt_open |= a->code == OWNER_BUSY;
        l->doubt_earmark |= a->code == OWNER_UNKNOWN;
        pause_then_again(l, now_ms);
    }
}

static void at_commit(struct launch *l, const struct owner_answer *a, int64_t now_ms)
{
    switch (a->code) {
    case OWNER_VM:
        launch_tell_home(l, &l->earmark, a->vm_id);
        finish_vm(l, a, l->earmark.slice);
        return;
    case OWNER_DEAD: {
        const struct earmark_id dead = l->earmark;
        open_again(l, &dead, now_ms);
        return;
    }
    case OWNER_BUSY:
    case OWNER_UNKNOWN:
        pause_then_again(l, now_ms);
        return;
    case OWNER_REFUSED:
        if (a->status == FLY_UNAVAILABLE) {
            refused(l, a, now_ms);
            return;
        }
        break;
    case OWNER_EARMARKED:
    case OWNER_ELSEWHERE:
    case OWNER_BOUND:
    case OWNER_VM_ELSEWHERE:
    case OWNER_CANCELLED:
    case OWNER_DONE_OK:
    case OWNER_KEY_REUSED:
    case OWNER_KEY_EXPIRED:
    case OWNER_KEY_INVALID:
    case OWNER_NOT_FOUND:
    default:
        break;
    }
    /* Not committed: have it said that the earmark is dead, then home may decide anew. */
    const struct earmark_id ours = l->earmark;
    close_bound(l, &ours, now_ms);
}

static void at_close(struct launch *l, const struct owner_answer *a, int64_t now_ms)
{
    if (a->code == OWNER_VM) {
        launch_tell_home(l, &l->bound, a->vm_id);
        finish_vm(l, a, l->bound.slice);
    } else if (a->code == OWNER_DEAD || (a->code == OWNER_KEY_EXPIRED && l->spec.cancel)) {
        /* Forgotten is as good as dead for a cancel, but home must say so: a launch may be under
         * way there that replaces this very earmark. */
        const struct earmark_id dead = l->bound;
        open_again(l, &dead, now_ms);
    } else if (a->code == OWNER_KEY_EXPIRED) { /* whatever came of the earmark is forgotten there */
        finish_without(l, a->code);
    } else if (a->code == OWNER_REFUSED) {
        l->doubt_earmark = true; /* whoever bound the key may still get a VM */
        blame(l, a->status, a->text, false);
        pause_then_again(l, now_ms);
    } else {
        l->doubt_earmark = true;
        pause_then_again(l, now_ms);
    }
}

void launch_receive(struct launch *l, const struct owner_answer *answer, int64_t now_ms)
{
    if (l->result.end != LAUNCH_RUNNING || !l->waiting || answer->cookie != l->cookie) {
        return;
    }
    l->waiting = false;
    l->not_sent = 0;
    switch (l->at) {
    case LAUNCH_AT_OPEN:
        at_open(l, answer, now_ms);
        break;
    case LAUNCH_AT_EARMARK:
        at_earmark(l, answer, now_ms);
        break;
    case LAUNCH_AT_BIND:
        at_bind(l, answer, now_ms);
        break;
    case LAUNCH_AT_COMMIT:
        at_commit(l, answer, now_ms);
        break;
    case LAUNCH_AT_CLOSE:
        at_close(l, answer, now_ms);
        break;
    case LAUNCH_AT_DESCRIBE:
        at_describe(l, answer, now_ms);
        break;
    default:
        FLY_UNREACHABLE();
    }
}

/* A call left and was not answered: what may come of it? */
static void doubt(struct launch *l)
{
    switch (l->at) {
    case LAUNCH_AT_OPEN:
        l->doubt_open = true;
        break;
    case LAUNCH_AT_BIND:
    case LAUNCH_AT_COMMIT:
    case LAUNCH_AT_CLOSE:
        l->doubt_earmark = true;
        break;
    case LAUNCH_AT_EARMARK: /* an earmark alone becomes nothing */
    case LAUNCH_AT_DESCRIBE:
    default:
        break;
    }
}

static void again_or_next(struct launch *l, int64_t now_ms)
{
    if (l->at == LAUNCH_AT_EARMARK) {
        l->waiting = false;
        pass_over(l, now_ms);
    } else {
        pause_then_again(l, now_ms);
    }
}

void launch_not_sent(struct launch *l, uint64_t cookie, int64_t now_ms)
{
    if (l->result.end != LAUNCH_RUNNING || !l->waiting || cookie != l->cookie) {
        return;
    }
    blame(l, FLY_UNAVAILABLE, "the slice owner is unreachable", true);
    if (l->at == LAUNCH_AT_CLOSE) {
        doubt(l); /* not ours, but whoever bound the key may still get a VM */
    }
    bool undecided =
        l->at == LAUNCH_AT_OPEN && !l->spec.cancel && !l->doubt_open && !l->doubt_earmark;
    if (undecided && ++l->not_sent == LAUNCH_NOT_SENT_MAX) {
        finish_without(l, OWNER_REFUSED); /* a fresh key goes to another home at once */
        return;
    }
    again_or_next(l, now_ms);
}

void launch_lost(struct launch *l, uint64_t cookie, int64_t now_ms)
{
    if (l->result.end != LAUNCH_RUNNING || !l->waiting || cookie != l->cookie) {
        return;
    }
    blame(l, FLY_UNAVAILABLE, "the slice owner did not respond", true);
    doubt(l);
    again_or_next(l, now_ms);
}

enum { WHERE_SIZE = REGION_LIST_SIZE + FLY_ARCH_SIZE + FLY_LABELS_SIZE + 56 };

/* Nothing of an empty text. Without printf, which would take as long as the digest. */
static void where_add(char where[static WHERE_SIZE], const char *mark, const char *text)
{
    if (text[0] != '\0') {
        (void)fly_append_string(where, WHERE_SIZE, mark);
        (void)fly_append_string(where, WHERE_SIZE, text);
    }
}

/* Nothing of a zero. */
static void where_add_number(char where[static WHERE_SIZE], const char *mark, uint32_t number)
{
    char digits[11] = "";
    char *first = digits + sizeof digits - 1;

    for (; number > 0; number /= 10) {
        *--first = (char)('0' + number % 10);
    }
    where_add(where, mark, first);
}

static void digest_more(const struct launch_spec *spec, const char *text, struct fly_digest *digest)
{
    char first[2 * FLY_DIGEST_SIZE + 1];

    fly_hex_encode(digest->bytes, FLY_DIGEST_SIZE, first);
    spec_digest(text, 0, 0, first, &spec->workload, digest);
}

static void digest_terms(const struct launch_spec *spec, struct fly_digest *digest)
{
    char devices[DEVICE_COUNTS_SIZE];
    char text[DEVICE_COUNTS_SIZE + 40];

    (void)snprintf(text, sizeof text, " %d %u %llx %s", spec->terms.whole, spec->terms.lease_s,
                   (unsigned long long)spec->holder, devices_format(&spec->terms.devices, devices));
    digest_more(spec, text, digest);
}

void launch_digest(const struct launch_spec *spec, struct fly_digest *out)
{
    char where[WHERE_SIZE];

    (void)fly_copy_string(where, sizeof where, spec->asked);
    where_add(where, "/", spec->arch);
    where_add_number(where, "+", spec->terms.until_s != 0 ? spec->terms.until_s : spec->ttl_s);
    where_add_number(where, "*", spec->together);
    where_add(where, "#", spec->labels);
    where_add_number(where, "%", spec->reservation.millicores);
    where_add_number(where, "<", (uint32_t)(spec->reservation.memory_bytes / 1000000));
    spec_digest(where, spec->cores, spec->memory_bytes, spec->name, &spec->workload, out);
    if (spec->where[0] != '\0') { /* in a second step, because the text above may be full */
        digest_more(spec, spec->where, out);
    }
    if (vm_terms_given(&spec->terms) && !spec->was_plain) {
        digest_terms(spec, out);
    }
    if (spec->terms.until_s != 0) {
        char text[16];
        (void)snprintf(text, sizeof text, "@%u%s", spec->terms.starts_s,
                       is_maintenance(&spec->terms) ? "!" : "");
        digest_more(spec, text, out);
    }
    if (spec->succession.is_asked) {
        char text[1 + FLY_NAME_SIZE];
        (void)snprintf(text, sizeof text, ">%s", spec->regions[0].machine);
        digest_more(spec, text, out);
    }
    if (spec->purpose == PURPOSE_WORKLOAD) { /* it is no retry of a launch with the same key */
        digest_more(spec, "!workload", out);
    }
    if (spec->parts_hash != 0) {
        char text[24];
        (void)snprintf(text, sizeof text, "&%llx", (unsigned long long)spec->parts_hash);
        digest_more(spec, text, out);
    }
}

void launch_init(struct launch *l, const struct launch_spec *spec, uint64_t first_cookie,
                 uint64_t seed, int64_t now_ms)
{
    l->spec = *spec;
    memset(&l->digest, 0, offsetof(struct launch, queue) - offsetof(struct launch, digest));
    l->first_cookie = first_cookie;
    FLY_CHECK(spec->region_count <= REGION_LIST_MAX);
    launch_digest(spec, &l->digest);
    l->home = key_home(&spec->key, spec->root_tag);
    fly_rng_seed(&l->rng, seed);
    go(l, LAUNCH_AT_OPEN, now_ms);
}

bool launch_next_call(struct launch *l, struct launch_call *out)
{
    if (l->queue_count == 0) {
        return false;
    }
    *out = l->queue[0];
    l->queue_count--;
    memmove(l->queue, l->queue + 1, l->queue_count * sizeof l->queue[0]);
    return true;
}

void launch_tick(struct launch *l, int64_t now_ms)
{
    if (l->result.end != LAUNCH_RUNNING) {
        return;
    }
    if (now_ms >= l->spec.deadline_ms) {
        if (l->waiting) {
            doubt(l);
        }
        if (l->at == LAUNCH_AT_EARMARK || l->at == LAUNCH_AT_BIND) {
            launch_give_up_earmark(l);
        }
        if (l->result.status == FLY_OK) {
            blame(l, FLY_DEADLINE_EXCEEDED, "the deadline passed before a slice owner decided",
                  false);
        }
        finish_without(l, OWNER_REFUSED);
    } else if (now_ms >= l->due_ms && l->waiting) {
        launch_lost(l, l->cookie, now_ms);
    } else if (now_ms >= l->due_ms) {
        int64_t pause = l->pause_ms; /* go() would start it anew */
        go(l, l->at, now_ms);
        l->pause_ms = pause;
    }
}

int64_t launch_deadline(const struct launch *l)
{
    if (l->result.end != LAUNCH_RUNNING) {
        return INT64_MAX;
    }
    return l->due_ms < l->spec.deadline_ms ? l->due_ms : l->spec.deadline_ms;
}

const struct launch_result *launch_result(const struct launch *l)
{
    return &l->result;
}

/*
 * check_book - what owners answer and what they have given away, after every step: I1,
 * I4, 4.7, 4.10.
 */
#include <string.h>

#include "node/slice/core/leader/owner_parts.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"
#include "tests/sim/launch/sim.h"

static struct sim_earmark *find_earmark(struct sim_slice *s, const struct earmark_id *id)
{
    for (uint32_t i = 0; i < s->earmark_count; i++) {
        if (earmark_equal(&s->earmarks[i].id, id)) {
            return &s->earmarks[i];
        }
    }
    return NULL;
}

void check_call_in(struct sim_world *w, struct sim_slice *s, const struct owner_call *call)
{
    (void)w;
    if (call->kind == OWNER_COMMIT || call->kind == OWNER_CLOSE) {
        struct sim_earmark *h = find_earmark(s, &call->earmark);
        if (h != NULL) {
            h->touched = true;
        }
    }
}

static void earmark_given(struct sim_world *w, struct sim_slice *s, const struct sim_pending *p,
                          const struct owner_answer *a)
{
    for (uint32_t i = 0; i < w->slice_count; i++) {
        if (find_earmark(&w->slices[i], &a->earmark) != NULL) {
            sim_fail(w, "s%u: an earmark id was given out twice", s->index);
        }
    }
    FLY_CHECK(s->earmark_count < SIM_EARMARKS_MAX);
    s->earmarks[s->earmark_count++] =
        (struct sim_earmark){.id = a->earmark,
                             .cores = p->call.cores,
                             .memory_bytes = p->call.memory_bytes,
                             .whole = p->call.terms.whole,
                             .until_ms = authority_now(w, s).boot_ms + s->config.earmark_life_ms,
                             .elsewhere = p->call.kind == OWNER_EARMARK};
}

static void earmark_over(struct sim_slice *s, const struct earmark_id *id)
{
    struct sim_earmark *h = find_earmark(s, id);

    if (h != NULL) {
        *h = s->earmarks[--s->earmark_count];
    }
}

/* What an owner says of a key must agree with the log that it leads. */
static void check_vm_told(struct sim_world *w, struct sim_slice *s, const struct vm *vm)
{
    const struct slice_record *r = oracle_vm(s->oracle, vm->id);
    const struct slice_record *known = oracle_find(s->oracle, vm->subject, &vm->key);

    if (r == NULL && known != NULL && known->brief && known->vm == vm->id &&
        vm->state == VM_DESTROYED) {
        return; /* it was destroyed a while ago: no more is known */
    }
    if (r == NULL) {
        sim_fail(w, "s%u: answers VM %llx, which is not in its log", s->index,
                 (unsigned long long)vm->id);
    }
    if (vm->number != r->number || vm->cores != r->cores || vm->memory_bytes != r->memory_bytes ||
        vm->state != r->state || vm->seq != r->seq ||
        memcmp(&vm->workload, &r->workload, sizeof r->workload) != 0 || vm->want != r->want ||
        vm->turn != r->turn || !vm_seen_equal(&vm->seen, &r->seen) ||
        !key_equal(&vm->key, &r->key) || strcmp(vm->name, r->name) != 0 ||
        strcmp(vm->machine, r->machine_name) != 0 || strcmp(vm->region, r->region) != 0 ||
        strcmp(vm->subject, r->subject) != 0 || vm->created_ms != r->created_ms ||
        vm->destroyed_ms != r->destroyed_ms) {
        sim_fail(w, "s%u: answers VM %llx otherwise than its log has it", s->index,
                 (unsigned long long)vm->id);
    }
}

/* With those that were launched together with it: their keys follow its own. */
static void check_vm_answer(struct sim_world *w, struct sim_slice *s, const struct owner_answer *a)
{
    struct fly_key key = a->vm.key;

    if (a->vm.id != a->vm_id) {
        sim_fail(w, "s%u: answers VM %llx as %llx", s->index, (unsigned long long)a->vm.id,
                 (unsigned long long)a->vm_id);
    }
    check_vm_told(w, s, &a->vm);
    for (uint32_t i = 0; i < a->more; i++) {
        key = key_next(&key, 1);
        if (!key_equal(&a->others[i].key, &key)) {
            sim_fail(w, "s%u: VM %llx is told for another's key", s->index,
                     (unsigned long long)a->others[i].id);
        }
        check_vm_told(w, s, &a->others[i]);
    }
}

/* The machine has a VM with the one label that the launch keeps away from, or may get one. */
static bool keeps_away(const struct sim_slice *s, const struct owner_call *call, uint32_t machine)
{
    const struct book *book = &s->owner->book;

    for (uint32_t i = 0; i < book->fresh && call->not_with[0] != '\0'; i++) {
        const struct flight *f = &book->flights[i];
        if (f->state != FLIGHT_FREE && f->reserve.millicores > 0 && f->reserve.machine == machine &&
            strcmp(f->command.subject, call->subject) == 0 &&
            strstr(f->command.labels, call->not_with) != NULL) {
            return true;
        }
    }
    for (uint32_t i = 0; i < s->oracle->count && call->not_with[0] != '\0'; i++) {
        const struct slice_record *r = &s->oracle->records[i].r;
        if (r->kind == RECORD_VM && !r->brief && r->state != VM_DESTROYED &&
            r->machine == machine && strcmp(r->subject, call->subject) == 0 &&
            strstr(r->labels, call->not_with) != NULL) {
            return true;
        }
    }
    return false;
}

/* The leader's count of labels tells the same as all VMs and flights do. */
static void check_labels(struct sim_world *w, const struct sim_slice *s)
{
    static const char *const subjects[] = {"alice", "bob"};
    struct owner_call call = {.not_with = "db"};

    for (uint32_t i = 0; i < 2 * s->config.slice.machines_max; i++) {
        (void)fly_copy_string(call.subject, sizeof call.subject, subjects[i % 2]);
        if (labels_on(&s->owner->book.labels, call.subject, call.not_with, i / 2) !=
            keeps_away(s, &call, i / 2)) {
            sim_fail(w, "s%u: machine %u's labels are counted wrongly", s->index, i / 2);
        }
    }
}

/* ELSEWHERE is true: by the book no machine of the region has the room, and `room` says so. */
static void check_no_room(struct sim_world *w, struct sim_slice *s, const struct owner_call *call,
                          const struct owner_answer *a)
{
    bool runs = workload_given(&call->workload); /* only the host counts */
    bool fits_empty = false;
    uint32_t machines = 0;
    uint32_t cordoned = 0;

    if (call->purpose == PURPOSE_KEY) {
        return;
    }
    if (vm_terms_select(&call->terms)) {
        share_check_no_room(w, s, call);
        return;
    }
    for (uint32_t i = 0; i < s->config.slice.machines_max; i++) {
        const struct slice_machine *m = &s->oracle->machines[i];
        uint64_t cores;
        uint64_t memory_bytes;
        if (m->name[0] == '\0' || strcmp(m->region, call->region) != 0 ||
            (runs && strcmp(m->name, s->host) != 0)) {
            continue;
        }
        machines++;
        if (m->cordoned) {
            cordoned++;
            continue;
        }
        owner_book(s->owner, i, &cores, &memory_bytes);
        if ((uint64_t)m->cores * MILLICORES - cores >= (uint64_t)call->cores * MILLICORES &&
            m->memory_bytes - memory_bytes >= call->memory_bytes && !keeps_away(s, call, i) &&
            !share_is_promised_whole(s, i)) {
            sim_fail(w, "s%u: says that there is no room, machine %s has it", s->index, m->name);
        }
        fits_empty |= m->cores >= call->cores && m->memory_bytes >= call->memory_bytes;
    }
    if (a->room.machines != machines || a->room.cordoned != cordoned ||
        a->room.fits_empty != fits_empty ||
        (call->not_with[0] == '\0' && a->room.cores_free_max >= call->cores &&
         a->room.memory_free_max_bytes >= call->memory_bytes)) {
        sim_fail(w, "s%u: tells a room that is not so", s->index);
    }
}

void check_answer(struct sim_world *w, struct sim_slice *s, const struct sim_pending *p,
                  const struct owner_answer *a)
{
    cover_answer(a->kind, a->code);
    if (a->kind != p->call.kind) {
        sim_fail(w, "s%u: the answer's kind is not the call's", s->index);
    }
    if (!owner_ready(s->owner) && a->code != OWNER_REFUSED && a->code != OWNER_UNKNOWN &&
        !s->stopped) {
        sim_fail(w, "4.7: s%u speaks (code %d) before an entry of its own term was applied",
                 s->index, (int)a->code);
    }
    if (!owner_ready(s->owner) && a->code == OWNER_REFUSED) {
        cover_hit(COVER_NOT_READY);
    }
    if (s->silenced && a->code != OWNER_REFUSED && a->code != OWNER_UNKNOWN) {
        sim_fail(w, "4.10: s%u speaks (code %d) though it is quarantined", s->index, (int)a->code);
    }
    if (s->silenced && a->status == FLY_FAILED_PRECONDITION) {
        cover_hit(COVER_LAUNCH_REFUSED_QUARANTINE);
    }
    if (a->kind == OWNER_CLOSE && p->waited) {
        cover_hit(COVER_CLOSE_WAITED);
    }
    if (a->code == OWNER_EARMARKED) {
        earmark_given(w, s, p, a);
    } else if ((a->kind == OWNER_COMMIT || a->kind == OWNER_CLOSE) && a->code != OWNER_BUSY &&
               a->code != OWNER_REFUSED &&
               (a->code != OWNER_VM || earmark_equal(&a->earmark, &p->call.earmark))) {
        earmark_over(s, &p->call.earmark);
    } else if (a->kind == OWNER_CANCEL) {
        for (uint32_t i = s->earmark_count; i-- > 0;) { /* it may have ended an earmark at home */
            s->earmarks[i].touched |= !s->earmarks[i].elsewhere;
        }
    }
    share_check_answer(w, s, p, a);
    if (a->code == OWNER_ELSEWHERE) {
        check_no_room(w, s, &p->call, a);
    }
    if (a->code == OWNER_VM && !s->stopped) {
        check_vm_answer(w, s, a);
    }
}

void check_slice(struct sim_world *w, struct sim_slice *s)
{
    if (s->owner == NULL || s->stopped || s->held_back > 0) {
        return;
    }
    uint64_t beyond_cores = 0;
    uint64_t beyond_memory = 0;
    for (uint32_t i = 0; i < s->config.slice.machines_max; i++) {
        const struct slice_machine *m = &s->oracle->machines[i];
        uint64_t cores;
        uint64_t memory_bytes;
        owner_book(s->owner, i, &cores, &memory_bytes);
        if (cores > (uint64_t)m->cores * MILLICORES || memory_bytes > m->memory_bytes) {
            sim_fail(w, "I1: s%u: the book gives away %llu millicores of machine %u, it has %u",
                     s->index, (unsigned long long)cores, i, m->cores);
        }
        if (cores < m->millicores_used || memory_bytes < m->memory_used_bytes) {
            sim_fail(w, "I1: s%u: the book of machine %u is below what is committed", s->index, i);
        }
        beyond_cores += cores - m->millicores_used;
        beyond_memory += memory_bytes - m->memory_used_bytes;
    }
    uint64_t most_cores = 0;
    uint64_t least_cores = 0;
    uint64_t most_memory = 0;
    bool inventory = false; /* a shrinking or a whole machine reserves what no call names */
    for (uint32_t i = 0; i < s->pending_count; i++) {
        const struct owner_call *c = &s->pending[i].call;
        uint64_t vms = c->kind != OWNER_OPEN ? 0 : c->count > 1 ? c->count : 1;
        most_cores += vms * c->cores * MILLICORES;
        most_memory += vms * c->memory_bytes;
        inventory |= c->kind == OWNER_MACHINE || (vms > 0 && c->terms.whole);
    }
    for (uint32_t i = s->earmark_count; i-- > 0;) {
        const struct sim_earmark *h = &s->earmarks[i];
        bool committing = false;
        for (uint32_t k = 0; k < s->pending_count; k++) {
            committing |= s->pending[k].call.kind == OWNER_COMMIT &&
                          earmark_equal(&s->pending[k].call.earmark, &h->id);
        }
        if (!committing && s->ticked_ms > h->until_ms) {
            s->earmarks[i] =
                s->earmarks[--s->earmark_count]; /* I4: its time is over, and a tick was made */
            continue;
        }
        bool surely = !h->touched && h->elsewhere &&
                      s->ticked_ms < h->until_ms; /* nothing but time can have ended it */
        if (surely && !s->paused && s->mail_count == 0 && s->tick_at_ms == INT64_MAX) {
            sim_fail(w, "I4: s%u: an earmark will end and no tick is asked for", s->index);
        }
        inventory |= h->whole;
        most_cores += (uint64_t)h->cores * MILLICORES;
        most_memory += h->memory_bytes;
        least_cores += surely ? (uint64_t)h->cores * MILLICORES : 0;
    }
    if (!inventory && (beyond_cores > most_cores || beyond_memory > most_memory)) {
        sim_fail(w,
                 "I4: s%u: the book holds %llu millicores, known earmarks and proposals are %llu",
                 s->index, (unsigned long long)beyond_cores, (unsigned long long)most_cores);
    }
    if (beyond_cores < least_cores) {
        sim_fail(w, "I1: s%u: the book holds %llu millicores, but %llu are promised", s->index,
                 (unsigned long long)beyond_cores, (unsigned long long)least_cores);
    }
    check_labels(w, s);
}

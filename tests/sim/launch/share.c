/*
 * share - users who reserve whole machines and devices, extend their VMs, and renew leases that are
 * about to end. Their promises are checked against the owner's own state and against virtual time,
 * so a rule that apply() and the oracle both get wrong shows.
 */
#include <string.h>

#include "node/slice/core/leader/owner_parts.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"
#include "tests/sim/launch/sim.h"

enum { RECENT = 30, ROUTINE_LEFT_MS = 1800 };

static void draw_devices(struct sim_world *w, uint32_t gpus_max, struct devices *out)
{
    static const char *const texts[] = {"fpga=1", "gpu=1", "gpu=2", "gpu=2,fpga=1", "gpu=4"};
    struct fly_error error;

    FLY_CHECK(devices_parse(texts[sim_below(w, gpus_max < 4 ? 4 : 5)], out, &error) == FLY_OK);
}

void share_draw_terms(struct sim_world *w, struct sim_key *k)
{
    k->not_with[0] = '\0'; /* the oracle does not store conditions, as the newer snapshots do */
    if (workload_given(&k->workload)) {
        return;
    }
    k->terms.whole = sim_chance(w, 250);
    k->terms.reserved = sim_chance(w, 200);
    k->terms.lease_s = sim_chance(w, 500) ? (uint32_t)sim_between(w, 1, 3) : 0;
    if (sim_chance(w, 400)) {
        draw_devices(w, 2, &k->terms.devices);
    }
    if (k->terms.lease_s == 0 && sim_chance(w, 700)) {
        k->ttl_s = (uint32_t)sim_between(w, 1, 4);
    }
    if (k->terms.whole) {
        k->cores = 0;
        k->memory_bytes = 0;
    }
}

void share_draw_row(struct sim_world *w, struct owner_call *call)
{
    if (sim_chance(w, 800)) {
        draw_devices(w, 4, &call->terms.devices);
    }
    /* Some of the rows with four GPUs lose one. Another draw would change all later ones. */
    const struct device_kind *gpus = devices_find(&call->terms.devices, "gpu");
    if (gpus != NULL && gpus->count == 4 && call->cores % 2 == 1) {
        FLY_CHECK(devices_parse_row(call->cores % 4 == 1 ? "gpu=[0 1 3]" : "gpu=[1-4]",
                                    &call->terms.devices, NULL) == FLY_OK);
    }
    if (call->machine_change == OWNER_MACHINE_UNCORDON && sim_chance(w, 600)) {
        call->machine_change = OWNER_MACHINE_EQUIP;
    }
}

/* Mostly the living VM whose end is nearest. */
static struct sim_vm *draw_vm(struct sim_world *w)
{
    const uint32_t recent = w->vm_count < RECENT ? w->vm_count : RECENT;
    struct sim_vm *best = &w->vms[w->vm_count - 1 - sim_below(w, recent)];
    int64_t best_ms = INT64_MAX;

    for (uint32_t i = w->vm_count - (sim_chance(w, 800) ? recent : 0); i < w->vm_count; i++) {
        struct sim_vm *vm = &w->vms[i];
        const struct sim_slice *s = &w->slices[vm->slice];
        if (!vm->destroyed && vm->ends_ms != 0 && s->owner != NULL) {
            const int64_t left_ms = vm->ends_ms - owner_slice_ms(s->owner, authority_now(w, s));
            best = left_ms < best_ms ? vm : best;
            best_ms = left_ms < best_ms ? left_ms : best_ms;
        }
    }
    return best;
}

static void renew(struct sim_world *w, struct sim_vm *vm)
{
    const struct sim_key *k = &w->keys[vm->key];
    struct sim_raw raw = {.kind = SIM_RAW_OTHER, .slice = vm->slice, .call.vm = vm->id};

    memcpy(raw.call.subject, k->subject, sizeof raw.call.subject);
    if (k->terms.lease_s != 0 && sim_chance(w, 100)) {
        raw.call.kind = OWNER_DESTROY; /* the holder stops, and keeps the machine */
        raw.call.releases = true;
        vm->keep_asked = true;
        raw.call.ttl_s = (uint32_t)sim_between(w, 1, 3);
    } else if (k->terms.lease_s != 0 && sim_chance(w, 800)) {
        raw.call.kind = OWNER_RENEW;
        raw.call.terms.lease_s = (uint32_t)sim_between(w, 1, 3);
    } else {
        raw.call.kind = OWNER_EXTEND;
        raw.call.ttl_s = (uint32_t)sim_between(w, 1, 3);
        raw.call.keeps_later = sim_chance(w, 500);
        raw.call.addition = raw.call.keeps_later ? sim_below(w, 3) : 0; /* few, so they repeat */
    }
    if (!workload_given(&k->workload)) {
        (void)edge_raw(w, &w->edges[sim_below(w, w->edge_count)], &raw);
    }
}

/* The row of a machine that the VM has whole gains a core and memory. */
static void grow_machine(struct sim_world *w, const struct sim_vm *vm)
{
    const struct slice_record *r = oracle_vm(w->slices[vm->slice].oracle, vm->id);
    struct sim_raw raw = {.kind = SIM_RAW_OTHER,
                          .slice = vm->slice,
                          .call = {.kind = OWNER_MACHINE, .machine_change = OWNER_MACHINE_RESIZE}};

    if (r != NULL && r->tenure.whole) {
        memcpy(raw.call.name, r->machine_name, sizeof raw.call.name);
        raw.call.cores = r->cores + 1;
        raw.call.memory_bytes = r->memory_bytes + UINT64_C(2000000000);
        (void)edge_raw(w, &w->edges[sim_below(w, w->edge_count)], &raw);
    }
}

/* A renewal goes out so that it arrives about when the VM's time is up. */
void share_act(struct sim_world *w)
{
    if (w->vm_count == 0) {
        return;
    }
    const struct sim_vm *vm = draw_vm(w);
    const struct sim_slice *s = &w->slices[vm->slice];
    const int64_t left_ms =
        s->owner != NULL ? vm->ends_ms - owner_slice_ms(s->owner, authority_now(w, s)) : 0;
    const bool races = left_ms > 0 && left_ms < 5000 && sim_chance(w, 500);

    if (!vm->destroyed && sim_chance(w, 200)) {
        grow_machine(w, vm);
    }
    sim_at(w, w->now_ms + (races ? left_ms + sim_between(w, 0, ENDING_STEP_MS) : 0), SIM_RENEW,
           (uint32_t)(vm - w->vms), 0, 0, NULL);
}

void share_renew(struct sim_world *w, uint32_t vm)
{
    if (!w->healing) {
        renew(w, &w->vms[vm]);
    }
}

/* ---- checks ---- */

void share_check_answer(struct sim_world *w, const struct sim_slice *s, const struct sim_pending *p,
                        const struct owner_answer *a)
{
    for (uint32_t i = 0; a->kind == OWNER_RENEW && a->left_ms > 0 && i < w->vm_count; i++) {
        struct sim_vm *vm = &w->vms[i];
        const int64_t until_ms = p->came_ms + (int64_t)a->left_ms;
        if (vm->id != a->vm_id || vm->slice != s->index) {
            continue;
        }
        if (vm->destroyed && until_ms > w->now_ms && !vm->destroy_asked) {
            sim_fail(w, "the lease of VM %llx was renewed after its end",
                     (unsigned long long)vm->id);
        }
        vm->leased_until_ms = until_ms > vm->leased_until_ms ? until_ms : vm->leased_until_ms;
        cover_hit(COVER_RENEWED);
    }
}

/* After a tick, only renewals may still wait for the log, and the owner is woken for them. */
void share_check_gathering(struct sim_world *w, const struct sim_slice *s, struct owner_now now)
{
    if (s->stopped || !owner_may_speak(s->owner)) {
        return;
    }
    const struct fly_list *waiting = &s->owner->book.lists[FLIGHT_WAITING];
    for (struct fly_list *at = waiting->next; at != waiting; at = at->next) {
        if (FLY_CONTAINER(at, struct flight, link)->command.type != COMMAND_RENEW ||
            owner_deadline(s->owner) > now.boot_ms + OWNER_GATHER_MS) {
            sim_fail(w, "s%u: a command is kept from the log", s->index);
        }
        cover_hit(COVER_GATHERED);
    }
}

void share_check_end(struct sim_world *w, const struct sim_vm *vm)
{
    if (!vm->destroy_asked && w->now_ms < vm->leased_until_ms) {
        sim_fail(w, "an acknowledged renewal is lost: VM %llx has ended %lld ms early",
                 (unsigned long long)vm->id, (long long)(vm->leased_until_ms - w->now_ms));
    }
}

void share_follow_ends(struct sim_world *w, const struct sim_slice *s)
{
    for (uint32_t i = 0; i < w->vm_count; i++) {
        struct sim_vm *vm = &w->vms[i];
        const struct slice_record *r =
            vm->slice == s->index && !vm->destroyed ? oracle_vm(s->oracle, vm->id) : NULL;
        if (r != NULL && r->tenure.held && r->ends_ms != vm->ends_ms && sim_chance(w, 700)) {
            /* A holder's routine renewal, which may have to wait for others. */
            const int64_t left_ms = r->ends_ms - s->oracle->totals.slice_ms - ROUTINE_LEFT_MS;
            sim_at(w, w->now_ms + (left_ms > 0 ? left_ms : 0), SIM_RENEW, i, 0, 0, NULL);
        }
        if (r != NULL) {
            vm->ends_ms = r->ends_ms;
        }
    }
}

static void check_devices(struct sim_world *w, const struct slice_state *state,
                          const struct slice_record *r, struct devices *unheld)
{
    for (size_t i = 0; i < FLY_DEVICE_KINDS_MAX && r->tenure.devices.kinds[i].count != 0; i++) {
        const struct device_kind *held = &r->tenure.devices.kinds[i];
        size_t at = 0;
        while (at + 1 < FLY_DEVICE_KINDS_MAX && strcmp(unheld->kinds[at].name, held->name) != 0) {
            at++;
        }
        if ((held->numbers & ~unheld->kinds[at].numbers) != 0) {
            sim_fail(w, "a %s of machine %s has two holders, or is not in its row", held->name,
                     slice_machine_at(state, r->machine)->name);
        }
        unheld->kinds[at].numbers &= ~held->numbers;
    }
}

void share_check_holders(struct sim_world *w, const struct sim_slice *s)
{
    const struct slice_state *state = owner_state(s->owner);
    struct devices unheld[SIM_MACHINES_MAX];
    uint32_t vms[SIM_MACHINES_MAX] = {0};
    bool whole[SIM_MACHINES_MAX] = {false};

    for (uint32_t i = 0; i < SIM_MACHINES_MAX; i++) {
        slice_machine_devices(state, i, &unheld[i]);
        devices_set_free(&unheld[i], true);
    }
    for (uint32_t slot = 0; slot < slice_record_slots(state); slot++) {
        const struct slice_record *r = slice_record_at(state, slot);
        if (r->kind != RECORD_VM || r->state == VM_DESTROYED) {
            continue;
        }
        whole[r->machine] |= r->tenure.whole;
        if (++vms[r->machine] > 1 && whole[r->machine]) {
            sim_fail(w, "s%u: machine %s has two holders", s->index, r->machine_name);
        }
        if (r->tenure.whole && strcmp(r->machine_name, s->host) == 0) {
            sim_fail(w, "s%u: a VM has the whole host", s->index);
        }
        check_devices(w, state, r, &unheld[r->machine]);
    }
}

static bool is_promised(const struct sim_slice *s, uint32_t machine)
{
    const struct book *book = &s->owner->book;

    for (uint32_t i = 0; i < book->fresh; i++) {
        const struct flight *f = &book->flights[i];
        if (f->state != FLIGHT_FREE && f->reserve.machine == machine &&
            (f->reserve.memory_bytes != 0 || f->reserve.millicores != 0)) {
            return true;
        }
    }
    return false;
}

/* A machine on which nothing is under way must be given out if its log has the room. */
void share_check_no_room(struct sim_world *w, const struct sim_slice *s,
                         const struct owner_call *call)
{
    for (uint32_t i = 0; i < s->config.slice.machines_max; i++) {
        const struct slice_machine *m = &s->oracle->machines[i];
        const bool has_room =
            call->terms.whole ? m->vm_count == 0 && strcmp(m->name, s->host) != 0
                              : m->cores - m->cores_used >= call->cores &&
                                    m->memory_bytes - m->memory_used_bytes >= call->memory_bytes;
        if (m->name[0] != '\0' && !m->cordoned && strcmp(m->region, call->region) == 0 &&
            has_room && !is_promised(s, i) &&
            oracle_has_devices(s->oracle, i, &call->terms.devices)) {
            sim_fail(w, "s%u: says that no machine meets the terms, and %s does", s->index,
                     m->name);
        }
    }
}

bool share_is_promised_whole(const struct sim_slice *s, uint32_t machine)
{
    return s->owner->book.whole_held[machine];
}

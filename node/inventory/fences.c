#include "node/inventory/fences.h"

#include "node/inventory/assign.h"
#include "node/ledger/core/cordons.h"
#include "node/slice/core/leader/owner_booking.h"
#include "proto/base/id.h"

/* From this cursor on, a listing has left the catalog, and counts the versions of `ends`. */
#define REMEMBERED (UINT64_C(1) << 32)

enum { LEASE_MAX_MS = FLY_LEASE_MAX_S * 1000 };

static const struct cordon_note note = {CORDON_BY_CLUSTER,
                                        "a lost reservation's lease may not have ended yet"};

void fences_fini(struct fences *f)
{
    if (f->ends != NULL) {
        ledger_destroy(f->ends);
    }
    *f = (struct fences){.ends = NULL};
}

/* 0: there is none. */
static int64_t end_of(const struct fences *f, enum ledger_kind kind, uint32_t slice,
                      const char *name)
{
    const struct ledger_entry *e = f->ends != NULL ? ledger_find(f->ends, kind, slice, name) : NULL;

    return e != NULL ? (int64_t)e->number : 0;
}

static void postpone_end(struct fences *f, enum ledger_kind kind, uint32_t slice,
                         struct ledger_machine machine, int64_t end_ms)
{
    const struct ledger_entry e = {
        .kind = kind, .slice = slice, .machine = machine, .number = (uint64_t)end_ms};

    f->ends = f->ends != NULL ? f->ends : ledger_create();
    if (end_ms > end_of(f, kind, slice, machine.name)) {
        ledger_put(f->ends, e, 0);
    }
}

/* The smallest step of the stamp leaves a later fence of that machine in force. */
static void end_fence(struct ledger *l, uint32_t slice, const char *name)
{
    const struct ledger_entry *e = l != NULL ? ledger_find(l, LEDGER_FENCE, slice, name) : NULL;

    if (e != NULL) {
        const struct ledger_entry ended = {
            .kind = LEDGER_FENCE, .slice = slice, .machine = e->machine, .ended = true};
        ledger_put(l, ended, 0);
    }
}

/* --- every node --- */

void fences_remember(struct fences *f, uint32_t slice, const struct catalog_machine *m,
                     int64_t now_ms)
{
    postpone_end(f, LEDGER_MACHINE, slice, (struct ledger_machine){m->name, m->region, m->address},
                 now_ms + (int64_t)m->lease_s * 1000);
}

/* The catalog comes first, because its machines may be remembered between two pages. */
uint64_t fences_list(const struct fences *f, const struct catalog *catalog, uint64_t after,
                     size_t max, int64_t now_ms, fences_visit *visit, void *user)
{
    struct catalog_machine m;
    size_t count = 0;

    while (after < REMEMBERED && count < max) {
        const uint32_t slice = catalog_held_next(catalog, &after, &m);
        if (slice == 0) {
            after = REMEMBERED;
        } else {
            visit(user,
                  &(struct seen_lease){slice, {m.name, m.region, m.address}, m.lease_s * 1000});
            count++;
        }
    }
    if (count == max) {
        return after;
    }
    for (const struct ledger_entry *e = f->ends != NULL ? ledger_after(f->ends, after - REMEMBERED)
                                                        : NULL;
         e != NULL; e = ledger_next(f->ends, e)) {
        const int64_t left_ms = (int64_t)e->number - now_ms;
        if (e->kind != LEDGER_MACHINE || left_ms <= 0) {
            continue;
        }
        visit(user, &(struct seen_lease){e->slice, e->machine, (uint32_t)left_ms});
        if (++count == max) {
            return REMEMBERED + ledger_entry_version(e);
        }
    }
    return 0;
}

static void expect_end(struct fences *f, int64_t end_ms)
{
    f->due_ms = f->due_ms != 0 && f->due_ms < end_ms ? f->due_ms : end_ms;
}

/* No wall clock counts, so a node begins a fence's time when it learns of the fence. */
static void examine(struct fences *f, const struct ledger *l, int64_t now_ms)
{
    const bool has_news = ledger_kind_version(l, LEDGER_FENCE) > f->examined;

    for (const struct ledger_entry *e = has_news ? ledger_after(l, f->examined) : NULL; e != NULL;
         e = ledger_next(l, e)) {
        if (e->kind == LEDGER_FENCE && e->ended) {
            end_fence(f->ends, e->slice, e->machine.name);
        } else if (e->kind == LEDGER_FENCE && !cordons_is_of_restore(e)) {
            const int64_t end_ms =
                now_ms + (e->number < LEASE_MAX_MS ? (int64_t)e->number : LEASE_MAX_MS);
            postpone_end(f, LEDGER_FENCE, e->slice, e->machine, end_ms);
            expect_end(f, end_ms);
        }
    }
    f->examined = ledger_version(l);
}

void fences_turn(struct fences *f, struct ledger *l, int64_t now_ms)
{
    examine(f, l, now_ms);
    if (now_ms < fences_deadline(f)) {
        return;
    }
    f->due_ms = 0;
    for (const struct ledger_entry *e = ledger_after(f->ends, 0); e != NULL;
         e = ledger_next(f->ends, e)) {
        if (e->kind != LEDGER_FENCE || e->ended) {
            continue;
        }
        if ((int64_t)e->number > now_ms) {
            expect_end(f, (int64_t)e->number);
        } else {
            end_fence(l, e->slice, e->machine.name);
        }
    }
    examine(f, l, now_ms);
}

int64_t fences_deadline(const struct fences *f)
{
    return f->due_ms != 0 ? f->due_ms : INT64_MAX;
}

/* --- a peer that asks --- */

void fences_raise(struct fences *f, struct ledger *l, const struct seen_lease *lease,
                  struct owner_now now)
{
    const struct ledger_entry e = {.kind = LEDGER_FENCE,
                                   .slice = lease->slice,
                                   .machine = lease->machine,
                                   .note = note,
                                   .number = lease->left_ms};

    if (e.slice == 0 || !fly_name_ok(e.machine.name)) {
        return;
    }
    examine(f, l, now.boot_ms);
    if (end_of(f, LEDGER_FENCE, e.slice, e.machine.name) < now.boot_ms + lease->left_ms) {
        /* An equal fence must begin anew too, and ledger_put would not see a change in it. */
        end_fence(l, e.slice, e.machine.name);
        ledger_put(l, e, now.wall_ms);
        examine(f, l, now.boot_ms);
    }
}

static uint32_t tag_of(struct owner *owner)
{
    return slice_totals(owner_state(owner))->tag;
}

bool fences_are_due(const struct ledger *l, struct owner *owner)
{
    const int64_t loss = owner_unfenced_loss(owner);
    const struct ledger_entry *e =
        loss != 0 ? ledger_find(l, LEDGER_LOSS_FENCED, tag_of(owner), "") : NULL;

    return loss != 0 && (e == NULL || e->number != (uint64_t)loss);
}

bool fences_concern(struct owner *owner, const struct seen_lease *lease)
{
    return lease->slice == tag_of(owner) ||
           slice_machine_find(owner_state(owner), lease->machine.name) != SLICE_NONE;
}

void fences_complete(struct ledger *l, struct owner *owner, int64_t wall_ms)
{
    const struct ledger_entry e = {.kind = LEDGER_LOSS_FENCED,
                                   .slice = tag_of(owner),
                                   .number = (uint64_t)owner_unfenced_loss(owner)};

    ledger_put(l, e, wall_ms);
}

static bool is_fenced(const void *ledger, const struct slice_state *s, uint32_t slot)
{
    return cordons_fence(ledger, slice_totals(s)->tag, assign_locate(ledger, s, slot)) != NULL;
}

void fences_review(const struct ledger *l, struct owner *owner)
{
    const struct slice_state *s = owner_state(owner);

    owner_consult_fences(owner, is_fenced, l);
    if (owner_unfenced_loss(owner) == 0 || fences_are_due(l, owner)) {
        return;
    }
    for (uint32_t slot = 0; slot < slice_machine_slots(s); slot++) {
        const struct slice_machine *m = slice_machine_at(s, slot);
        if (m->name[0] != '\0' && !m->cordoned && is_fenced(l, s, slot)) {
            return;
        }
    }
    owner_set_fenced(owner);
}

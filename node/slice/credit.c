#include "node/slice/credit.h"

#include <string.h>

#include "node/inventory/assign.h"
#include "node/ledger/core/cordons.h"

enum { UNCORDON_FRESH_MS = 60000 };

void credit_note_closure(const struct reconcile *r, uint32_t slot, enum closure closure)
{
    if (r->terms.closures != NULL && slot != SLICE_NONE) {
        r->terms.closures[slot] = (uint8_t)closure;
    }
}

static enum closure closure_of(const struct reconcile *r, uint32_t slot)
{
    return r->terms.closures != NULL && slot != SLICE_NONE ? r->terms.closures[slot]
                                                           : CLOSURE_UNKNOWN;
}

bool credit_is_new_deletion(const struct reconcile *r, uint32_t slot)
{
    return r->marks[slot] == RECONCILE_DELETED && r->terms.closures != NULL &&
           closure_of(r, slot) != CLOSURE_DELETION;
}

/* Nobody is known to have edited a peer's own file. */
static const char *row_author(const struct reconcile *r, const struct inventory_machine *row,
                              uint32_t slot, const char *name)
{
    const bool is_deleted = slot != SLICE_NONE && r->marks[slot] == RECONCILE_DELETED;
    const bool of_cluster =
        row != NULL ? row->source == INVENTORY_CLUSTER
                    : is_deleted &&
                          (ledger_flags(r->terms.ledger, r->slice, name) & LEDGER_OF_CLUSTER) != 0;

    return of_cluster && r->terms.row_author != NULL ? r->terms.row_author(r->terms.user, name)
                                                     : "";
}

struct move_search {
    uint32_t slice;
    bool found;
};

static void find_former_slice(void *user, const struct ledger_entry *e, bool by_address)
{
    struct move_search *search = user;

    search->found |= !by_address && e->slice != search->slice;
}

/* The machine only comes from another peer, which the row's author has not asked for. */
static bool is_move(const struct reconcile *r, const struct inventory_machine *row)
{
    struct move_search search = {.slice = r->slice};

    ledger_search(r->terms.ledger, LEDGER_MACHINE, assign_identity(row), find_former_slice,
                  &search);
    return search.found;
}

static const char *or_cluster(const char *author)
{
    return author[0] != '\0' ? author : CORDON_BY_CLUSTER;
}

/* A pass may find an admin's decision in the ledger before that admin's call has logged it. */
static const char *cordon_author(const struct reconcile *r, uint32_t slot, const char *of_row,
                                 struct owner_call *call)
{
    const struct ledger *l = r->terms.ledger;

    if (slot != SLICE_NONE && r->marks[slot] == RECONCILE_DELETED) {
        call->note = "its row was deleted, renamed or moved";
        return or_cluster(of_row);
    }
    if (cordons_cover(l, r->slice, ledger_locate(l, r->slice, call->name))) {
        const struct cordon_note note = cordons_note(l, r->slice, call->name);
        call->note = note.reason;
        return or_cluster(note.author);
    }
    if (slot != SLICE_NONE && reconcile_closes(r->marks[slot])) {
        return or_cluster(of_row);
    }
    return closure_of(r, slot) == CLOSURE_BID ? "" : CORDON_BY_CLUSTER;
}

static const char *uncordon_author(const struct reconcile *r, uint32_t slot, const char *of_row,
                                   const char *name, int64_t wall_ms)
{
    const enum closure closure = closure_of(r, slot);

    if (closure == CLOSURE_BID) {
        return "";
    }
    return or_cluster(
        closure == CLOSURE_ROW || closure == CLOSURE_DELETION
            ? of_row
            : cordons_ended_by(r->terms.ledger, r->slice, name, wall_ms - UNCORDON_FRESH_MS));
}

void credit_change(const struct reconcile *r, const struct inventory_machine *row, int64_t wall_ms,
                   struct owner_call *call)
{
    const enum owner_machine_change what = call->machine_change;
    const uint32_t slot = slice_machine_find(reconcile_state(r), call->name);
    const char *author = row_author(r, row, slot, call->name);

    if (what == OWNER_MACHINE_CORDON) {
        author = cordon_author(r, slot, author, call);
    } else if (what == OWNER_MACHINE_UNCORDON) {
        author = uncordon_author(r, slot, author, call->name, wall_ms);
    } else if (what == OWNER_MACHINE_REMOVE) {
        author = slot != SLICE_NONE && r->marks[slot] == RECONCILE_DELETED ? author : "";
    } else if (slot == SLICE_NONE && row != NULL && is_move(r, row)) {
        author = "";
    } else if (what == OWNER_MACHINE_ADD_CORDONED && row != NULL && row->cordoned) {
        (void)fly_copy_string(call->by, sizeof call->by, or_cluster(author));
    }
    (void)fly_copy_string(call->subject, sizeof call->subject, author);
}

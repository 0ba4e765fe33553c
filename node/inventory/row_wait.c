#include "node/inventory/row_wait.h"

#include <string.h>

#include "node/ledger/core/row_identity.h"

enum { COPIES_MAX = 16 };

static bool exists(const struct catalog *c, const struct ledger_entry *machine)
{
    uint32_t slices[COPIES_MAX];

    for (uint32_t i = catalog_machine_slices(c, machine->machine.name, slices, COPIES_MAX);
         i-- > 0;) {
        if (slices[i] == machine->slice) {
            return true;
        }
    }
    return false;
}

/* The machines that exist, one for each relation to a row. */
struct relatives {
    const struct catalog *catalog;
    uint32_t home;   /* the row's slice, whose machine is preferred */
    uint32_t except; /* a slice */
    const struct ledger_entry *by_relation[ROW_SAME + 1];
};

static void add_relative(void *user, const struct ledger_entry *e, enum row_relation relation)
{
    struct relatives *r = user;

    if (e->slice != r->except && (r->by_relation[relation] == NULL || e->slice == r->home) &&
        exists(r->catalog, e)) {
        r->by_relation[relation] = e;
    }
}

static struct relatives find_relatives(const struct row_sources *from,
                                       const struct ledger_entry *row, uint32_t except)
{
    struct relatives r = {.catalog = from->catalog, .home = row->slice, .except = except};

    row_search(from->ledger, row, add_relative, &r);
    return r;
}

static bool is_host(const struct ledger_entry *machine)
{
    return machine != NULL && (machine->flags & LEDGER_HOST) != 0;
}

/* Whether the machine has a row of its own name in its peer's own file, or is that peer's host. */
static bool is_listed_by_peer(const struct ledger *l, const struct ledger_entry *machine)
{
    const struct ledger_entry *row =
        ledger_find(l, LEDGER_ROW, machine->slice, machine->machine.name);

    return is_host(machine) || (row != NULL && row_identify(row, machine) == ROW_SAME);
}

static struct row_wait wait_for(enum row_wait_kind kind, const struct ledger_entry *row,
                                const struct ledger_entry *machine)
{
    return (struct row_wait){kind, *row, machine != NULL ? machine->machine.name : "",
                             machine != NULL ? machine->slice : 0, is_host(machine)};
}

/* A twin keeps a machine closed if both have VMs. */
static struct row_wait judge_present(const struct row_sources *from, const struct ledger_entry *row)
{
    const struct ledger_entry *twin =
        (row->flags & LEDGER_OF_CLUSTER) == 0 && is_listed_by_peer(from->ledger, row)
            ? find_relatives(from, row, row->slice).by_relation[ROW_RENAMED]
            : NULL;

    return twin != NULL && is_listed_by_peer(from->ledger, twin)
               ? wait_for(ROW_WAITS_FOR_ADDRESS, row, twin)
               : wait_for(ROW_SETTLED, row, NULL);
}

static struct row_wait judge_absent(const struct row_sources *from, struct ledger_entry row)
{
    uint32_t holder = 0;

    row.flags &= ~(uint32_t)LEDGER_ESTABLISHED;
    const struct relatives r = find_relatives(from, &row, 0);
    const struct ledger_entry *renamed = r.by_relation[ROW_RENAMED];
    const struct ledger_entry *namesake = r.by_relation[ROW_NAMESAKE];

    if (is_host(r.by_relation[ROW_SAME]) && (row.flags & LEDGER_OF_CLUSTER) != 0) {
        return wait_for(ROW_WAITS_FOR_NAME, &row, r.by_relation[ROW_SAME]);
    }
    if (r.by_relation[ROW_SAME] != NULL) {
        return wait_for(ROW_SETTLED, &row, NULL);
    }
    if (renamed != NULL && !is_listed_by_peer(from->ledger, renamed)) {
        return wait_for(ROW_WAITS_RENAMED, &row, renamed);
    }
    if (renamed != NULL) {
        /* A peer's own row overrules the cluster's row, unless its address is a loopback one. */
        const bool is_overruled = (row.flags & LEDGER_OF_CLUSTER) != 0 &&
                                  row_for_other_peers(row.machine).address[0] != '\0';
        return wait_for(is_overruled ? ROW_SETTLED : ROW_WAITS_FOR_ADDRESS, &row, renamed);
    }
    if (namesake != NULL) {
        const bool is_overruled = !is_host(namesake) && is_listed_by_peer(from->ledger, namesake);
        return wait_for(is_overruled ? ROW_SETTLED : ROW_WAITS_FOR_NAME, &row, namesake);
    }
    /* A peer that was off since before 0.18.0 has machines that the ledger lacks. */
    return wait_for(catalog_machine_slices(from->catalog, row.machine.name, &holder, 1) > 0
                        ? ROW_SETTLED
                        : ROW_WAITS_FOR_PEER,
                    &row, NULL);
}

/* Nobody ends the entries of a removed peer. */
static bool is_current(const struct row_sources *from, const struct ledger_entry *e)
{
    struct catalog_slice_state state;
    const struct ledger_entry *gone = ledger_find(from->ledger, LEDGER_PEER_GONE, e->slice, "");

    return (gone == NULL || (gone->flags & LEDGER_RETIRED) != 0) &&
           catalog_slice_read(from->catalog, e->slice, &state) &&
           !catalog_slice_unheard(from->catalog, e->slice);
}

static bool is_row(const struct ledger_entry *e)
{
    return !e->ended && (e->kind == LEDGER_MACHINE || e->kind == LEDGER_WAITING_ROW) &&
           (e->flags & (LEDGER_UNLISTED | LEDGER_HOST)) == 0;
}

static struct row_wait judge(const struct row_sources *from, const struct ledger_entry *e)
{
    if (!is_current(from, e)) {
        return wait_for(ROW_SETTLED, e, NULL);
    }
    return e->kind == LEDGER_MACHINE && exists(from->catalog, e) ? judge_present(from, e)
                                                                 : judge_absent(from, *e);
}

void row_wait_search(const struct row_sources *from, row_wait_filter *wanted, row_wait_visit *visit,
                     void *user)
{
    for (const struct ledger_entry *e = ledger_after(from->ledger, 0); e != NULL;
         e = ledger_next(from->ledger, e)) {
        if (is_row(e) && (wanted == NULL || wanted(user, e))) {
            const struct row_wait wait = judge(from, e);
            if (wait.kind != ROW_SETTLED && !visit(user, &wait)) {
                return;
            }
        }
    }
    /* A peer that is down or behind has not stated the rows that the file gives it. */
    for (size_t i = 0; i < from->file_count; i++) {
        const struct inventory_machine *row = &from->file[i];
        struct ledger_entry e = assign_entry(LEDGER_WAITING_ROW, 0, row);
        e.flags = LEDGER_OF_CLUSTER | (row->cordoned ? LEDGER_CLOSED : 0);
        if (!row->unsized && (wanted == NULL || wanted(user, &e))) {
            /* Only there does a loopback address of a peer's own row stand in its way. */
            if (row_for_other_peers(e.machine).address[0] != row->address[0]) {
                e.slice = assign_slice(&from->peers, row->name);
            }
            const struct row_wait wait = judge_absent(from, e);
            if (wait.kind != ROW_SETTLED && !visit(user, &wait)) {
                return;
            }
        }
    }
}

struct name_search {
    const char *name;
};

static bool has_name(void *user, const struct ledger_entry *row)
{
    return strcmp(row->machine.name, ((const struct name_search *)user)->name) == 0;
}

static bool take_renamed(void *user, const struct row_wait *wait)
{
    struct name_search *s = user;

    s->name = wait->kind == ROW_WAITS_RENAMED ? wait->machine : s->name;
    return wait->kind != ROW_WAITS_RENAMED;
}

const char *row_wait_machine_name(const struct row_sources *from, const char *name)
{
    struct name_search s = {name};
    uint32_t holder = 0;

    if (catalog_machine_slices(from->catalog, name, &holder, 1) == 0) {
        row_wait_search(from, has_name, take_renamed, &s);
    }
    return s.name;
}

bool row_wait_has_rival(const struct row_sources *from, const struct ledger_entry *row)
{
    uint32_t slices[2];
    const uint32_t count = catalog_machine_slices(from->catalog, row->machine.name, slices, 2);

    return count > 1 || (count == 1 && slices[0] != row->slice) ||
           find_relatives(from, row, row->slice).by_relation[ROW_RENAMED] != NULL;
}

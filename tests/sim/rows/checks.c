/* checks - the invariants, judged by the logs and the disks rather than by what a peer believes. */
#include <stdio.h>
#include <string.h>

#include "node/inventory/row_wait.h"
#include "node/ledger/core/cordons.h"
#include "tests/sim/rows/world.h"

enum { MACHINES_MAX = 128, TEXT_SIZE = 256 };

struct machine {
    uint32_t slice;
    const struct slice_machine *m;
    const char *address;
};

static size_t list_machines(struct machine out[static MACHINES_MAX])
{
    size_t count = 0;

    for (uint32_t i = 0; i < world.count; i++) {
        const struct slice_state *s = slice_truth(i);
        for (uint32_t slot = 0; !world.slices[i].forgotten && slot < slice_machine_slots(s);
             slot++) {
            if (slice_machine_at(s, slot)->name[0] != '\0') {
                out[count++] = (struct machine){i + 1, slice_machine_at(s, slot),
                                                slice_machine_details(s, slot)->address};
            }
        }
    }
    return count;
}

void print_world(void)
{
    const struct file *file = &world.files[world.latest_file];
    struct machine all[MACHINES_MAX];

    for (size_t i = 0; i < file->count; i++) {
        (void)fprintf(stderr, "row %s %s%s\n", file->rows[i].name, file->rows[i].address,
                      file->rows[i].cordoned ? ", down" : "");
    }
    for (size_t i = 0, count = list_machines(all); i < count; i++) {
        (void)fprintf(stderr, "slice %u: %s %s, %u VMs%s\n", all[i].slice, all[i].m->name,
                      all[i].address, all[i].m->vm_count, all[i].m->cordoned ? ", cordoned" : "");
    }
}

bool is_address_shared(const char *name, const char *address)
{
    struct machine all[MACHINES_MAX];
    bool is_shared = false;

    for (size_t i = 0, count = list_machines(all); i < count; i++) {
        is_shared |= strcmp(all[i].address, address) == 0 && strcmp(all[i].m->name, name) != 0;
    }
    return is_shared;
}

/* --- at every moment --- */

static bool is_promised(const bool promised[static POOL], const char *text)
{
    return pool_place(text) != POOL && promised[pool_place(text)];
}

void check_open_machines(void)
{
    struct machine all[MACHINES_MAX];
    const size_t count = list_machines(all);

    for (const struct machine *a = all; a < all + count; a++) {
        if (a->m->cordoned) {
            continue;
        }
        require(!is_promised(world.promises.names, a->m->name) &&
                    !is_promised(world.promises.addresses, a->address),
                "no cordon ends, but %s %s is open", a->m->name, a->address);
        for (const struct machine *b = all; b < a; b++) {
            const bool is_same =
                strcmp(a->m->name, b->m->name) == 0 ||
                (strcmp(a->address, b->address) == 0 && strcmp(a->address, "localhost") != 0);
            require(b->m->cordoned || !is_same, "no machine is open twice, but %s %s is",
                    a->m->name, a->address);
        }
    }
}

void check_cordon_copies(const struct order *order)
{
    uint32_t peers = 0;
    uint32_t copies = 0;

    for (const struct peer *p = world.peers; p < world.peers + world.count; p++) {
        bool has_copy = false;
        for (size_t i = 0; i < p->disk.ledger.count; i++) {
            const struct ledger_entry *e = &p->disk.ledger.all[i];
            has_copy |=
                e->kind == LEDGER_CORDON && !e->ended && strcmp(e->machine.name, order->name) == 0;
        }
        peers += !p->removed;
        copies += has_copy;
    }
    require(!world.is_shared || !order->needs_majority || 2 * copies > peers,
            "a majority has stored the cordon of %s", order->name);
}

/* Removed voters cannot vote, so all others together take the place of a majority. */
void check_edition(const struct file_edition *e)
{
    uint32_t holders = 0;
    uint32_t remaining = 0;

    require(e->serial < SERIALS_MAX, "the voters stop changing");
    require(world.edition_ids[e->serial] == 0 || world.edition_ids[e->serial] == e->id,
            "each serial has one edition");
    world.edition_ids[e->serial] = e->id;
    if (e->serial <= world.latest_serial) {
        return;
    }
    for (uint32_t i = 0; i < e->voter_count; i++) {
        const struct peer *p = &world.peers[e->voters[i].slice - 1];
        const bool holds = p->disk.votes.decided.id == e->id || p->disk.votes.proposal.id == e->id;
        holders += holds;
        remaining += !holds && !p->removed;
    }
    require(2 * holders > e->voter_count || remaining == 0,
            "a majority of an edition's voters has its rows");
    cover.versions += world.latest_file != e->digest.bytes[0];
    world.latest_serial = e->serial;
    world.latest_file = e->digest.bytes[0];
    trace("edition %u has file %u", (unsigned)e->serial, world.latest_file);
}

/* --- once the faults have ended --- */

static const char *complain(const char *name, const char *what)
{
    static char text[TEXT_SIZE];

    (void)snprintf(text, sizeof text, "%s %s", name, what);
    return text;
}

static const struct slice_machine *machine_of(const struct inventory_machine *row)
{
    struct machine all[MACHINES_MAX];

    for (size_t i = 0, count = list_machines(all); i < count; i++) {
        if (strcmp(all[i].m->name, row->name) == 0 && strcmp(all[i].address, row->address) == 0) {
            return all[i].m;
        }
    }
    return NULL;
}

static size_t list_rows(const struct inventory_machine *out[static MACHINES_MAX])
{
    size_t count = 0;

    for (uint32_t i = 0; i <= world.count; i++) {
        const struct file *file =
            i < world.count ? &world.peers[i].disk.own_file : &world.files[world.latest_file];
        for (size_t k = 0; k < file->count; k++) {
            out[count++] = &file->rows[k];
        }
    }
    return count;
}

struct report {
    const char *row;
    struct row_wait wait;
};

static bool take_report(void *user, const struct row_wait *wait)
{
    struct report *report = user;

    if (strcmp(wait->row.machine.name, report->row) == 0) {
        report->wait = *wait;
    }
    return true;
}

/* The machine that a report blames must have what the report says, and a reason to keep it. */
static bool is_true(const struct row_wait *wait, const struct inventory_machine *row)
{
    if (wait->kind == ROW_SETTLED || wait->kind == ROW_WAITS_FOR_PEER) {
        return false;
    }
    const struct slice_state *s = slice_truth(wait->slice - 1);
    const uint32_t slot = slice_machine_find(s, wait->machine);
    return slot != SLICE_NONE &&
           (wait->kind == ROW_WAITS_FOR_ADDRESS || slice_machine_at(s, slot)->vm_count > 0) &&
           (wait->kind == ROW_WAITS_FOR_NAME
                ? strcmp(wait->machine, row->name)
                : strcmp(slice_machine_details(s, slot)->address, row->address)) == 0;
}

/* Each peer reports without its copy of the file, as an edge does that is no peer. */
static const char *check_report(const struct peer *p, const struct inventory_machine *row)
{
    const struct row_sources sources = {.ledger = p->m.exchange.ledger, .catalog = p->m.catalog};
    struct report report = {.row = row->name};

    row_wait_search(&sources, NULL, take_report, &report);
    if (machine_of(row) != NULL) {
        return report.wait.kind == ROW_SETTLED ? NULL
                                               : complain(row->name, "is reported without cause");
    }
    if (!is_true(&report.wait, row)) {
        return complain(row->name, "has neither a machine nor a true report");
    }
    cover.renamed_rows += report.wait.kind == ROW_WAITS_RENAMED;
    cover.taken_names += report.wait.kind == ROW_WAITS_FOR_NAME;
    cover.twins += report.wait.kind == ROW_WAITS_FOR_ADDRESS;
    return NULL;
}

static const char *check_ledgers(const struct peer *p, const struct peer *other)
{
    const struct ledger *l = p->m.exchange.ledger;

    for (const struct ledger_entry *e = ledger_after(l, 0); e != NULL; e = ledger_next(l, e)) {
        const struct ledger *theirs = other->m.exchange.ledger;
        if (e->kind == LEDGER_CORDON &&
            cordons_cover(l, e->slice, e->machine) != cordons_cover(theirs, e->slice, e->machine)) {
            return complain(e->machine.name, "is cordoned at some peers only");
        }
    }
    return NULL;
}

const char *check_rows_reported(void)
{
    const struct inventory_machine *rows[MACHINES_MAX];
    const size_t count = list_rows(rows);
    const char *wrong = NULL;

    for (const struct peer *p = world.peers; p < world.peers + world.count; p++) {
        for (size_t i = 0; i < count && p->up && wrong == NULL; i++) {
            wrong = check_report(p, rows[i]);
        }
        wrong = wrong != NULL || !p->up ? wrong : check_ledgers(p, &world.peers[0]);
    }
    return wrong;
}

/* Without VMs and cordons, only a twin may still wait. */
const char *check_rows_settled(void)
{
    const struct inventory_machine *rows[MACHINES_MAX];
    struct machine all[MACHINES_MAX];
    size_t unlisted = list_machines(all);
    size_t twins = 0;
    size_t absent_twins = 0;

    for (size_t i = 0, count = list_rows(rows); i < count; i++) {
        const struct slice_machine *m = machine_of(rows[i]);
        const bool is_twin = strncmp(rows[i]->name, "twin", strlen("twin")) == 0;
        twins += is_twin;
        absent_twins += is_twin && m == NULL;
        unlisted -= m != NULL;
        if (m == NULL ? !is_twin : m->cordoned != rows[i]->cordoned || m->cores != rows[i]->cores) {
            return complain(rows[i]->name, "has no machine that obeys it");
        }
    }
    for (uint32_t i = 0; i < world.count; i++) {
        if (world.peers[i].removed && !world.slices[i].forgotten) {
            return "a retired slice still has machines";
        }
    }
    return twins > 0 && absent_twins == twins ? "no twin has a machine"
           : unlisted > 0                     ? "a machine has no row"
                                              : check_rows_reported();
}

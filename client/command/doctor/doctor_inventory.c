#include "client/command/doctor/doctor_inventory.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/holdings.h"
#include "client/lib/output/waiting_rows.h"
#include "fly/v1/admin.rpc.h"
#include "proto/base/append.h"
#include "proto/model/machine.h"
#include "proto/model/note_kind.h"

enum { LOOK_MS = 5000, NAMES_SIZE = 160 };

bool doctor_report_inventory_note(struct doctor *d, const Fly__V1__Member *m)
{
    char fix[DOCTOR_TEXT_SIZE];

    if (m->note_kind == NOTE_KIND(INVENTORY_FILE)) {
        (void)snprintf(fix, sizeof fix,
                       "on %s: correct the file, and then sudo systemctl reload flynode, or send "
                       "the node SIGHUP",
                       m->name);
        doctor_put(d, FINDING_INVENTORY_REFUSED, m->name,
                   doctor_text(d, "%s has not applied %s", m->name, m->notes[0]), fix);
        return true;
    }
    if (m->note_kind == NOTE_KIND(MACHINES_WAIT)) {
        doctor_put(d, FINDING_MACHINES_WAITING, m->name,
                   doctor_text(d,
                               "%s: %s. A machine moves when it has no VMs, and its former peer no "
                               "longer lists it. If a peer is down, start it, or remove it with "
                               "flyrpc machines remove",
                               m->name, m->notes[0]),
                   NULL);
        return true;
    }
    return false;
}

static int by_name(const void *a, const void *b)
{
    return strcmp((*(const Fly__V1__Machine *const *)a)->name,
                  (*(const Fly__V1__Machine *const *)b)->name);
}

static void check_machine(struct doctor *d, const Fly__V1__Machine *const *copies, size_t count)
{
    struct reservation size = {0, 0};
    struct reservation used = {0, 0};
    size_t with_vms = 0;
    char texts[2][RESERVATION_TEXT_SIZE];
    char fix[DOCTOR_TEXT_SIZE];

    for (size_t i = 0; i < count; i++) {
        const Fly__V1__Machine *m = copies[i];
        if (m->memory_free_bytes < m->memory_bytes) {
            with_vms++;
            size = (struct reservation){m->cores * MILLICORES, m->memory_bytes};
            used.millicores += size.millicores - (uint32_t)MILLICORES_FREE(m);
            used.memory_bytes += m->memory_bytes - m->memory_free_bytes;
        }
    }
    if (with_vms < 2) {
        return;
    }
    const char *name = copies[0]->name;
    const bool over = used.millicores > size.millicores || used.memory_bytes > size.memory_bytes;
    (void)snprintf(fix, sizeof fix,
                   "it gets no new VMs until only one slice has VMs on it: destroy the others; "
                   "flyrpc list --machine %s --json shows each VM's slice",
                   name);
    doctor_put(d, over ? FINDING_MACHINE_OVERBOOKED : FINDING_MACHINE_DUPLICATED, name,
               doctor_text(d, "%s is %s: it has %s, and the VMs of %zu slices reserve %s", name,
                           over ? "overbooked" : "in several slices",
                           reservation_format(size, texts[0]), with_vms,
                           reservation_format(used, texts[1])),
               fix);
}

void doctor_check_copies(struct doctor *d, struct machine_list *list)
{
    if (list->count > 0) {
        qsort(list->machines, list->count, sizeof(const Fly__V1__Machine *), by_name);
    }
    for (size_t first = 0, end = 0; first < list->count; first = end) {
        while (end < list->count && by_name(&list->machines[first], &list->machines[end]) == 0) {
            end++;
        }
        check_machine(d, &list->machines[first], end - first);
    }
}

static void report_rows(struct doctor *d, enum finding_code code,
                        const Fly__V1__RowProblem *problem, const char *what, const char *remedy)
{
    char names[DOCTOR_TEXT_SIZE] = "";
    size_t used = 0;
    size_t shown = 0;

    if (problem == NULL || problem->count == 0) {
        return;
    }
    for (; shown < problem->n_names && used < NAMES_SIZE; shown++) {
        fly_text_append(names, sizeof names, &used, "%s%s", shown > 0 ? ", " : "",
                        problem->names[shown]);
    }
    if (problem->count > shown) {
        fly_text_append(names, sizeof names, &used, " and %llu more",
                        (unsigned long long)(problem->count - shown));
    }
    doctor_put(d, code, NULL, doctor_text(d, "%s: %s. %s", what, names, remedy), NULL);
}

static void report_deleted(struct doctor *d, const Fly__V1__RowProblem *problem)
{
    struct holdings found = {.count = 0};
    char text[HOLDING_TEXT_SIZE];
    char what[DOCTOR_TEXT_SIZE];

    if (problem == NULL || problem->n_names == 0) {
        return;
    }
    const struct holdings_query query = {HOLDINGS_STARTED | HOLDINGS_OF(HOLDING_BOOKING) |
                                             HOLDINGS_OF(HOLDING_CLEANING),
                                         .machines = (const char *const *)problem->names,
                                         .machine_count = problem->n_names, .timeout_ms = LOOK_MS};
    (void)holdings_fetch(&found, &d->command->session, &query);
    (void)snprintf(
        what, sizeof what,
        "%s%.160s%sMove VMs with flyrpc machines drain, destroy bookings, or restore the rows",
        found.count > 0 ? "They wait for " : "",
        found.count > 0 ? holding_describe(&found.items[0], text) : "",
        found.count > 1   ? ", and more. "
        : found.count > 0 ? ". "
                          : "");
    report_rows(d, FINDING_ROWS_DELETED, problem,
                "these machines are still in use, but their rows were deleted or moved", what);
    holdings_fini(&found);
}

static void report_waits(struct doctor *d, const Fly__V1__SlicesReply *told)
{
    char text[WAITING_ROW_TEXT_SIZE];

    for (size_t i = 0; i < told->n_waiting_rows && i < WAITING_ROWS_SHOWN_MAX; i++) {
        const Fly__V1__WaitingRow *row = told->waiting_rows[i];
        const bool has_more = i + 1 == WAITING_ROWS_SHOWN_MAX && told->waiting_row_count > i + 1;
        (void)waiting_row_text(row, text);
        doctor_put(d,
                   row->wait == FLY__V1__ROW_WAIT__ROW_WAIT_RENAMED ? FINDING_ROW_RENAMED
                                                                    : FINDING_ROW_WAITING,
                   NULL,
                   has_more ? doctor_text(d, "%s. %llu more rows wait or were renamed", text,
                                          (unsigned long long)(told->waiting_row_count - i - 1))
                            : text,
                   NULL);
    }
}

void doctor_check_rows(struct doctor *d)
{
    const Fly__V1__SlicesRequest request = FLY__V1__SLICES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    if (session_call(&d->command->session, &rpc_admin_slices, &request.base, LOOK_MS, &reply,
                     NULL) == FLY_OK) {
        const Fly__V1__SlicesReply *told = (const Fly__V1__SlicesReply *)reply.message;
        report_rows(
            d, FINDING_ROWS_UNOWNED, told->unowned, "no peer owns these rows",
            "Give the file to the cluster with flyrpc machines apply, or correct the peers' "
            "--share and --regions. A cordoned peer takes no rows of the cluster's file");
        report_waits(d, told);
        report_rows(d, FINDING_ROWS_EXCEEDED, told->exceeded,
                    "the VMs of these machines exceed their rows",
                    "They take no new VMs until you correct the rows, or destroy or move some VMs");
        report_deleted(d, told->deleted);
        report_rows(d, FINDING_MACHINES_UNLISTED, told->unlisted,
                    "these machines remain from a peer's former options, and no file lists them",
                    "Add them to the cluster's file, which can then also remove them");
    }
    rpc_reply_fini(&reply);
}

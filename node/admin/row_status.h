/*
 * row_status - what an edge can say about rows, from the ledger and the catalog.
 *
 * A row that no slice has added yet is in no catalog. Without this module, a refusal would call its
 * machine or its region missing, although the row only waits.
 */
#ifndef FLY_NODE_ADMIN_ROW_STATUS_H
#define FLY_NODE_ADMIN_ROW_STATUS_H

#include "fly/v1/admin.pb-c.h"
#include "node/cluster/peers/answer.h"
#include "node/server/front.h"

/* NULL and 0 match any row. */
struct row_query {
    const char *machine;
    const char *region;
    const char *where;
    uint32_t cores;
    uint64_t memory_bytes;
    const struct devices *devices;
    /* The caller has a temporary refusal already. A full region of a healthy cluster is common, and
     * then costs no search. */
    bool is_temporary;
};

/* True: such a row waits to be added, and `out` is a temporary refusal that says for what. */
bool row_status_explain_waiting(const struct front *f, struct row_query query, struct refusal *out);
/* Like front_region, but a region whose rows wait is not called unknown. */
const struct catalog_region *row_status_region(struct front *f, struct rpc_call *call,
                                               const char *code);
/* A busy machine also answers to the new name of its row. Returns the machine's name, which is
 * borrowed for this tick, or else `name`. */
const char *row_status_machine_name(const struct front *f, const char *name);
/* Whether another slice has this machine too, under any name. */
bool row_status_has_rival(const struct front *f, uint32_t slice, const char *machine);

enum { ROW_PROBLEM_NAMES_MAX = 8, ROW_WAITS_MAX = 32 };

struct row_problem {
    Fly__V1__RowProblem pb;
    char *names[ROW_PROBLEM_NAMES_MAX];
};

struct row_problems {
    struct row_problem unowned, deleted, unlisted, exceeded;
    Fly__V1__WaitingRow waits[ROW_WAITS_MAX];
    Fly__V1__WaitingRow *wait_pointers[ROW_WAITS_MAX];
    char peers[ROW_WAITS_MAX][FLY_NAME_SIZE];
};

/* Completes the reply, which then borrows from `memory` and from the ledger and the file. */
void row_status_list_problems(const struct front *f, struct row_problems *memory,
                              Fly__V1__SlicesReply *reply);

#endif

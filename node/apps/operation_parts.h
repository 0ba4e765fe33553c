/*
 * operation_parts - what operation.c shares with app_ports.c.
 */
#ifndef FLY_NODE_APPS_OPERATION_PARTS_H
#define FLY_NODE_APPS_OPERATION_PARTS_H

#include "node/admin/front_uses.h"
#include "node/apps/app_ports.h"
#include "node/apps/gather.h"
#include "node/apps/operation.h"
#include "node/apps/store.h"

enum stage { WAITING, GATHERING, COUNTING, OFFERING, SWAPPING, PUSHING };

struct operation {
    struct fly_list link;
    struct reconciler *r;
    char name[FLY_NAME_SIZE];
    char owner[FLY_SUBJECT_SIZE];
    enum stage stage;
    int64_t until_ms;
    struct front_timer timer;
    front_timer_fn *start; /* begins the operation, or begins it again */
    struct gather gather;
    struct store_swap swap;
    uint8_t *packed; /* the new record */
    size_t packed_size;
    /* a plan: */
    struct app_timers *timers;
    operation_planned *planned;
    void *user;
    /* a withdrawal: */
    uint64_t group;
    /* a change: */
    Fly__V1__ChangeAppRequest *request;
    struct gate_peer caller;
    uint64_t ticket;
    operation_answer *answer;
    bool counted;
    struct uses *uses;
    char *subject;
    struct slice_use used;
    Fly__V1__ChangeAppReply *reply; /* with the hosts */
};

/* --- app_ports.c --- */

bool operation_deploys(const struct operation *op);
/* Before the gather of a deploy. */
void operation_ask_about_ports(struct operation *op);
/* Changes of other apps run concurrently, so the records that they are committing count too. */
struct ports_view operation_all_records(struct operation *op);
/* Checks a deploy's ports, and assigns the stable port and the private addresses. */
bool operation_claim_ports(struct operation *op, struct app_refusal *why);

#endif

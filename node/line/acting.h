/*
 * acting - the line on the node that keeps it.
 *
 * This node answers every question at once, and wakes a waiter's edge when its turn comes. Each
 * handler gets the user's own request as `in->message`, whether or not an edge has forwarded it.
 */
#ifndef FLY_NODE_LINE_ACTING_H
#define FLY_NODE_LINE_ACTING_H

#include "fly/v1/line_nodes.pb-c.h"
#include "node/line/core/line.h"
#include "node/line/occupancy.h"
#include "node/server/handler.h"

enum { LINE_MACHINES_SHOWN = 8 };

struct acting;

/* The names of machines are borrowed until the next call of this module. */
struct acting_answer {
    Fly__V1__NodeWaitReply pb;
    Fly__V1__WaitReply reply;
    char ticket[LINE_TICKET_TEXT_SIZE];
    char *candidates[REGION_LIST_MAX];
    char *machines[LINE_MACHINES_SHOWN];
    Fly__V1__PartPlan plans[FLY_PARTS_MAX];
    Fly__V1__PartPlan *plan_pointers[FLY_PARTS_MAX];
    char *planned[FLY_PARTS_VMS_MAX + FLY_PARTS_MAX * REGION_LIST_MAX];
};

struct acting *acting_create(struct front *f, struct occupancy *occupancy, int64_t now_ms);
/* NULL is fine. */
void acting_destroy(struct acting *a);

/* `edge` has parked the user's call. False: `in->call` has been refused. */
bool acting_wait(struct acting *a, const struct front_request *in, const struct node_id *edge,
                 struct acting_answer *out);
/* Judges a launch that an edge is about to make. The request is a look, whose `wait_ms` says since
 * when the edge has been asking. False: as above. */
bool acting_judge(struct acting *a, const struct front_request *in, struct acting_answer *out);
/* Gives each machine its line_awaited_until. */
void acting_find_awaited(struct acting *a, const Fly__V1__AwaitedRequest *q, int64_t now_ms,
                         int64_t *until_ms);
/* These two answer the call. */
void acting_leave(struct acting *a, const struct front_request *in);
void acting_list(struct acting *a, const struct front_request *in);

/* `wake_here` gets the places whose calls this node has parked itself. */
void acting_tick(struct acting *a, struct owner_now now,
                 void (*wake_here)(struct front *f, uint64_t place));
int64_t acting_deadline(const struct acting *a);
struct line *acting_line(struct acting *a);

#endif

/*
 * store - app records in etcd, where the cluster has it: flylight/1/CLUSTER/apps/NAME/OWNER.
 */
#ifndef FLY_NODE_APPS_RECORDS_STORE_H
#define FLY_NODE_APPS_RECORDS_STORE_H

#include "node/platform/apps/records/extensions.h"

/* Whether changes must go through etcd. */
bool store_is_used(const struct reconciler *r);
/* The same for one record, which may be NULL. A record with a lease stays in etcd even while this
 * node's slice is not there. */
bool store_guards(const struct reconciler *r, const Fly__V1__App *app);
/* What the root slice's leader has decided, as the view of `app` needs it. */
enum entry_store store_outlook(const struct reconciler *r, const Fly__V1__App *app);
/* Changes whenever the cluster's decision does, or this node's use of etcd. */
unsigned store_outlook_key(const struct reconciler *r);

/* Whether this node has lost contact with a quorum, as its own slice shows. */
bool store_is_silent(const struct reconciler *r);

/* Embed it in the operation. */
struct store_swap {
    struct reconciler *r;
    struct fly_bytes record; /* borrowed until the end */
    /* `swapped`: etcd and the table have the record. Otherwise the table now has what etcd had. */
    void (*done)(struct store_swap *swap, bool swapped);
};

/* Replaces the record if etcd still has the version that this node saw last. */
void store_swap(struct store_swap *swap, const char *name, const char *owner);
/* `done` will not run. The swap may still happen. */
void store_give_up(struct store_swap *swap);

/* Embed it in the operation. */
struct store_read {
    struct reconciler *r;
    /* `ok`: the table has every version that was committed before the read began. */
    void (*done)(struct store_read *read, bool ok);
    int64_t press_ms;
};

void store_read_app(struct store_read *read, const char *name, const char *owner);
/* Call it often during a read. It asks again, or asks another member, if the answer is late. */
void store_press_read(struct store_read *read, int64_t now_ms);
/* `done` will not run. */
void store_give_up_read(struct store_read *read);

/* Reads what has changed in etcd: for a round of syncs, and periodically on the coordinator. */
void store_turn(struct reconciler *r, int64_t now_ms);
void store_close(struct reconciler *r);

#endif

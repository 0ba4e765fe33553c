/*
 * order - when the coordinator orders a certificate, and what an order changes in the record. Pure.
 *
 * The record notes an order before lego starts, so that the back-off survives a crash and a new
 * coordinator does not repeat an order that is still running elsewhere.
 */
#ifndef FLY_NODE_DOMAINS_CORE_ORDER_H
#define FLY_NODE_DOMAINS_CORE_ORDER_H

#include "node/platform/domains/core/record.h"

enum {
    ORDERS_MAX = 4, /* at a time */
    ORDERS_OF_OWNER_MAX = 3,
    /* With doubling, at most five orders fail in an hour, which public authorities tolerate. */
    ORDER_BACKOFF_MIN_MS = 2 * 60 * 1000,
    ORDER_BACKOFF_MAX_MS = 6 * 3600 * 1000,
};

struct order_view {
    int64_t wall_ms;
    char *node; /* this node's name */
    uint32_t generation;
    /* Whether the process that the record names as `order_node` may still work on that order. */
    bool (*works_on)(const void *user, const Fly__V1__DomainRecord *r);
    const void *user;
};

/* How long lego may run. */
int64_t order_limit_ms(const Fly__V1__DomainRecord *r);
bool order_is_running(const Fly__V1__DomainRecord *r, const struct order_view *v);
/* When the next order should begin, if none is running; INT64_MAX: never. */
int64_t order_due_ms(const Fly__V1__DomainRecord *r, int64_t wall_ms);
/* The record that has been due for longest; NULL: none may begin now. The set is resolved. */
const Fly__V1__DomainRecord *order_next(const struct domain_set *set, const struct order_view *v);

/* The next three borrow from their arguments. `step_id` is random. */
Fly__V1__DomainRecord order_begin(const Fly__V1__DomainRecord *r, const struct order_view *v,
                                  char *thumbprint, uint64_t step_id);
/* Whether the outcome of the order that stored `begun` still matters to the present version. */
bool order_matters(const Fly__V1__DomainRecord *r, const Fly__V1__DomainRecord *begun);

struct order_outcome {
    Fly__V1__DomainCertificate *certificate; /* NULL: the order failed; gets its `obtained_ms` */
    char *pem;
    char *error;
    int64_t wall_ms;
    uint64_t step_id;
};
/* False: the present version `r` stays. */
bool order_end(const Fly__V1__DomainRecord *r, const Fly__V1__DomainRecord *begun,
               const struct order_outcome *outcome, Fly__V1__DomainRecord *out);

#endif

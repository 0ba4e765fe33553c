/*
 * holdings - what a user, a machine or a node has.
 *
 * Whatever removes or changes one of the three asks here, so no operation has a list of its own
 * that a new kind could be missing from. tests/e2e/lib/holdings.sh crosses each kind with
 * each such operation.
 */
#ifndef FLY_CLIENT_LIB_HOLDINGS_H
#define FLY_CLIENT_LIB_HOLDINGS_H

#include <jansson.h>

#include "client/lib/session/session.h"
#include "fly/v1/line.pb-c.h"
#include "fly/v1/ssh_keys.pb-c.h"
#include "proto/model/holding_end.h"

/* The words are part of the JSON. */
#define HOLDING_KINDS(ROW)                                                                         \
    ROW(HOLDING_RESERVATION, "reservation")                                                        \
    ROW(HOLDING_VM, "vm") /* any other that has started */                                         \
    ROW(HOLDING_BOOKING, "booking")                                                                \
    ROW(HOLDING_MISSED_BOOKING, "missed_booking") /* it keeps nobody from its machine */           \
    ROW(HOLDING_GUEST, "guest") /* these two belong to the user whom they name */                  \
    ROW(HOLDING_OFFER, "offer")                                                                    \
    ROW(HOLDING_WAITER, "waiter")                                                                  \
    ROW(HOLDING_DETACHED_WAITER, "detached_waiter")                                                \
    ROW(HOLDING_CLEANING, "cleaning")                                                              \
    ROW(HOLDING_CORDON, "cordon")                                                                  \
    ROW(HOLDING_TEAM, "team") /* a membership; a machine's teams are part of its row */            \
    ROW(HOLDING_SSH_KEY, "ssh_key")

enum holding_kind {
#define ROW(name, word) name,
    HOLDING_KINDS(ROW)
#undef ROW
        HOLDING_KIND_COUNT
};

/* Sets of kinds. */
#define HOLDINGS_OF(kind) (UINT32_C(1) << (kind))
#define HOLDINGS_ALL (HOLDINGS_OF(HOLDING_KIND_COUNT) - 1)
#define HOLDINGS_STARTED (HOLDINGS_OF(HOLDING_RESERVATION) | HOLDINGS_OF(HOLDING_VM))
#define HOLDINGS_BOOKED (HOLDINGS_OF(HOLDING_BOOKING) | HOLDINGS_OF(HOLDING_MISSED_BOOKING))
#define HOLDINGS_SHARED (HOLDINGS_OF(HOLDING_GUEST) | HOLDINGS_OF(HOLDING_OFFER))
#define HOLDINGS_WAITING (HOLDINGS_OF(HOLDING_WAITER) | HOLDINGS_OF(HOLDING_DETACHED_WAITER))
#define HOLDINGS_CLOSING (HOLDINGS_OF(HOLDING_CLEANING) | HOLDINGS_OF(HOLDING_CORDON))

/* Each member that is not NULL narrows the answer. */
struct holdings_query {
    uint32_t kinds;
    const char *user;
    const char *const *machines; /* a waiter counts if it names one of them */
    size_t machine_count;
    const char *node;   /* what its slice has, and the detached waiters at its edge */
    int64_t timeout_ms; /* of each call */
};

struct holding {
    enum holding_kind kind;
    const char *owner;   /* of a cleaning: the last holder; of a cordon: its author. May be "" */
    const char *machine; /* of a waiter: the first that it names, or "" */
    /* One of these five is set. */
    const Fly__V1__Vm *vm;
    const Fly__V1__Demand *demand;
    const Fly__V1__Machine *closed;
    const Fly__V1__SshKey *key;
    const Fly__V1__TeamChange *membership;
};

/* Start with {0}. The items borrow from the replies. */
struct holdings {
    struct holding *items;
    size_t count;
    uint32_t incomplete; /* the kinds of which some may be missing */
    const char **silent; /* the slices and edges that did not answer */
    size_t silent_count;
    struct failure failure; /* of the first call that has failed */
    struct rpc_reply *replies;
    size_t reply_count;
    char **texts; /* what the items borrow that is in no reply */
    size_t text_count;
};

/* Replaces `out`, which has whatever could be read. Returns the status of `out->failure`. */
enum fly_status holdings_fetch(struct holdings *out, struct session *session,
                               const struct holdings_query *query);
void holdings_fini(struct holdings *holdings);
/* `name` is a slice's id or an edge's name. */
bool holdings_lack(const struct holdings *holdings, const char *name);

/* "the cordon of pi-03 by ada (the SD card is broken)". Returns `out`. */
const char *holding_describe(const struct holding *holding, char out[static HOLDING_TEXT_SIZE]);
json_t *shape_holding(const struct holding *holding);
json_t *shape_holdings(const struct holdings *holdings);

#endif

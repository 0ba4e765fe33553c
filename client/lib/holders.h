/*
 * holders - the reservations on each machine, for the lists of machines.
 *
 * An edge's catalog knows no VM, so `flyrpc machines` and the HTTP API ask the slices for their
 * reservations. A slice that does not answer delays the list only briefly.
 */
#ifndef FLY_CLIENT_LIB_HOLDERS_H
#define FLY_CLIENT_LIB_HOLDERS_H

#include "client/lib/output/json_out.h"
#include "client/lib/session/session.h"
#include "fly/v1/edge.pb-c.h"

enum { HOLDERS_PAGE_MS = 4000 };

/* Zero: no machine has a reservation. */
struct holders {
    struct rpc_reply *pages;
    size_t page_count;
    const Fly__V1__Vm **vms; /* by slice, machine and id */
    size_t count;
    bool has_failed; /* nothing is known of any slice */
};

struct machine_holders {
    const Fly__V1__Vm *const *vms;
    size_t count;
    bool are_unknown; /* the machine's slice did not answer */
};

/* Fetches the reservations on these machines, which are in `region` unless that is empty. With
 * `machines` NULL, it fetches those of all machines. */
void holders_fetch(struct holders *holders, struct session *session, const char *region,
                   const char *const *machines, size_t count);
/* The same for all machines, and with their bookings. */
void holders_fetch_with_bookings(struct holders *holders, struct session *session);
/* Borrows from `holders`. */
struct machine_holders holders_of(const struct holders *holders, const char *slice,
                                  const char *machine);
/* A machine that is not in use has none, whatever its slice has answered. */
bool machine_is_in_use(const Fly__V1__Machine *machine);
struct machine_holders holders_on_machine(const struct holders *holders,
                                          const Fly__V1__Machine *machine);
/* Adds `reservations` to the JSON of a machine that has any; null if they are unknown. */
void holders_put_json(struct json_out *out, struct machine_holders holders);
void holders_fini(struct holders *holders);

#endif

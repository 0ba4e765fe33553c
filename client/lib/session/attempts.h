/*
 * attempts - chooses the failure that a repeated call reports.
 *
 * The last attempt has the least time, so it often ends with a timeout that says nothing about the
 * cause. The call reports the last real answer instead. If an attempt of a change may have been
 * executed, the outcome stays unknown, and the answer is only added as the cause.
 */
#ifndef FLY_CLIENT_ATTEMPTS_H
#define FLY_CLIENT_ATTEMPTS_H

#include "client/lib/session/session.h"

/* Zero is the state before the first attempt. */
struct attempts {
    bool sent;             /* a request may have reached a handler */
    bool doubt;            /* a change may have been executed */
    struct failure answer; /* the last one; FLY_OK: none has come */
};

/* Counts a failed attempt. Its `sent` then speaks for all attempts. */
void attempts_count(struct attempts *attempts, const struct rpc_method *method,
                    struct failure *failure);
/* Finishes the failure of an attempt that another one follows, and keeps it if it is an answer. */
void attempts_keep(struct attempts *attempts, struct failure *failure);
/* Turns the last attempt's failure into that of the whole call, and returns its status. */
enum fly_status attempts_report(struct attempts *attempts, struct failure *last);
void attempts_fini(struct attempts *attempts);

#endif

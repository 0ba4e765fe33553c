/*
 * session - what flyinit does when it is not a VM's process 1: it runs one more program there, for
 * somebody outside, and ends with it.
 *
 * Descriptor 3 is a socket. From outside come orders; what flyinit tells before it ends goes back
 * (told.h). When the other end is closed, nobody is there any more: the program is hung up, as with
 * a terminal that was closed, and soon all that it has started is killed. A program that ends by
 * itself may leave others running, if an order of only zeros says that somebody is still there.
 */
#ifndef FLY_NODE_RUNTIME_GUEST_SESSION_H
#define FLY_NODE_RUNTIME_GUEST_SESSION_H

#include <stdint.h>

#include "node/platform/runtime/guest/user.h"

/* One packet each. */
struct session_order {
    /* For the program and its group. Negative: the stop signal with that number, as in stop.h. 0:
     * the terminal's size has changed. */
    int32_t signal;
    uint16_t rows;
    uint16_t columns;
};

/* For a child, with signals blocked: gives it its own process group, and the terminal if there is
 * one. */
void session_detach(void);
/* `user`: NULL: as it is. */
_Noreturn void session_run(char **argv, const struct user *user);

#endif

/*
 * terminal - the terminal of an exec session. flyinit makes it inside the VM, and copies between it
 * and its own input and output. The runtime could do both, but crun 1.21 (Debian 13) loses output.
 */
#ifndef FLY_NODE_RUNTIME_GUEST_TERMINAL_H
#define FLY_NODE_RUNTIME_GUEST_TERMINAL_H

#include <stdint.h>

/* Asks for a terminal, as the first packet on the session's socket (session.h). */
struct terminal_request {
    uint16_t rows;
    uint16_t columns;
};

/* Returns at once unless a request is waiting. Otherwise it returns in a child that leads a session
 * on the new terminal. The parent copies, and exits as that child does. */
void terminal_enter(void);

#endif

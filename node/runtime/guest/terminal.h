/*
 * terminal - the terminal of an exec session. flyinit makes it inside the VM, and copies between it
 * and its own input and output. The runtime could do both, but crun 1.21 (Debian 13) loses output.
 */
#ifndef FLY_NODE_RUNTIME_GUEST_TERMINAL_H
#define FLY_NODE_RUNTIME_GUEST_TERMINAL_H

/* Asks for a terminal, with the value "ROWS COLUMNS". It is no option, because an older flyinit
 * would take that for the program after a downgrade. */
#define TERMINAL_VARIABLE "FLYLIGHT_TERMINAL"

/* Returns at once if the variable is not set. Otherwise it returns in a child that leads a session
 * on the new terminal. The parent copies, and exits as that child does. */
void terminal_enter(void);

#endif

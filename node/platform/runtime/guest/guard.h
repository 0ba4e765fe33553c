/*
 * guard - what flyinit does outside a VM whose program is process 1: it kills the program when the
 * keeper dies. The program's own parent-death signal is lost as soon as it changes its user.
 *
 * Descriptor 3 is the write end of the keeper's pipe (told.h), and descriptor 4 is a pidfd of the
 * program. The guard exits with the program, which closes the pipe.
 */
#ifndef FLY_NODE_RUNTIME_GUEST_GUARD_H
#define FLY_NODE_RUNTIME_GUEST_GUARD_H

#define GUARD_OPTION "--guard"

enum { GUARD_PROGRAM_FD = 4 };

/* Returns the exit code. */
int guard_run(void);

#endif

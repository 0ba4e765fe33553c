/*
 * orphans - what goes on making a VM when the runtime's `create`, or its keeper, was killed. Shell.
 *
 * crun does that work in a process of its own, which dies with nobody. It is known by its
 * arguments.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_ORPHANS_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_ORPHANS_H

/* Ends those whose notes are at `root`, as the runtime was told it, and waits until they are gone.
 * Reads all of /proc. */
void orphans_end(const char *root);

#endif

/*
 * out_of_memory - ends a node that the system refuses memory, with the cause instead of an abort.
 *
 * Every allocation is followed by a FLY_CHECK, which errno tells apart from a mistake of ours.
 * Shell.
 */
#ifndef FLY_NODE_SLICE_OUT_OF_MEMORY_H
#define FLY_NODE_SLICE_OUT_OF_MEMORY_H

#define OUT_OF_MEMORY_HINT                                                                         \
    "raise `ulimit -d` and `ulimit -v` (LimitDATA, LimitAS), or set vm.overcommit_memory to 0"

/* Call it before the first thread starts. */
void out_of_memory_catch(void);

#endif

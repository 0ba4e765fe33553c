/*
 * out_of_memory - ends a node that the system refuses memory, with the cause instead of an abort.
 *
 * Every allocation is followed by a FLY_CHECK, and errno shows whether the system has refused
 * memory before it. That does not prove the cause: even a successful malloc may leave ENOMEM
 * behind. The log therefore names the check, and the event loop forgets a refusal that it has
 * survived. Shell.
 */
#ifndef FLY_NODE_SLICE_OUT_OF_MEMORY_H
#define FLY_NODE_SLICE_OUT_OF_MEMORY_H

#define OUT_OF_MEMORY_HINT                                                                         \
    "raise `ulimit -d` and `ulimit -v` (LimitDATA, LimitAS), or set vm.overcommit_memory to 0"

/* Call it before the first thread starts. */
void out_of_memory_catch(void);
/* This thread's refusals so far were harmless, and explain no later failure. */
void out_of_memory_forget(void);

#endif

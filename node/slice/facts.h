/*
 * facts - what this machine is: its processor, memory and load, and the runtimes that programs in
 * VMs can use. Shell.
 *
 * The numbers are read from /proc whenever somebody asks, which takes microseconds. A runtime says
 * its version only when it is run: a child does that once, and nobody waits for it.
 */
#ifndef FLY_NODE_SLICE_FACTS_H
#define FLY_NODE_SLICE_FACTS_H

#include <sys/types.h>

#include "proto/model/host/host_facts.h"

struct facts {
    struct host_facts fixed; /* what does not change */
    pid_t child;             /* 0: none */
    int output;              /* of it */
    size_t size;
    char text[1024];
};

/* Begins to ask the runtimes. */
void facts_open(struct facts *f);
void facts_close(struct facts *f);
/* As it is now; `slice` and `machine` are left to the caller. */
void facts_read(struct facts *f, struct host_facts *out);
/* The last of it: what programs could still take, whosever they are. */
uint64_t facts_memory_free(const struct facts *f);

/* Lines as "node v20.11.1" into versions by name. Pure. */
void facts_take_versions(const char *text, struct host_facts *out);

#endif

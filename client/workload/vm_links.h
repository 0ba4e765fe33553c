/*
 * vm_links - the VMs that a program is to reach by name: --link of `flyrpc launch`.
 */
#ifndef FLY_CLIENT_WORKLOAD_VM_LINKS_H
#define FLY_CLIENT_WORKLOAD_VM_LINKS_H

#include <stddef.h>

#include "fly/v1/common.pb-c.h"
#include "proto/model/placement.h"
#include "proto/model/workload.h"

enum { VM_LINK_TEXT_SIZE = FLY_NAME_SIZE + 16 };

struct vm_links {
    Fly__V1__Link links[WORKLOAD_LINKS_MAX];
    Fly__V1__Link *list[WORKLOAD_LINKS_MAX]; /* these, as a workload has them */
    char names[WORKLOAD_LINKS_MAX][FLY_NAME_SIZE];
    size_t count;
};

/* "db" or "db:5432". Calls command_usage if it is none, or one too many. */
void vm_links_take(struct vm_links *links, const char *value);
/* Returns the link as vm_links_take reads it, which may be stored in `out`. */
const char *vm_link_text(const Fly__V1__Link *link, char out[static VM_LINK_TEXT_SIZE]);
/* The options, on stderr, for a launch that is to be run again. */
void vm_links_put_options(const struct vm_links *links);

#endif

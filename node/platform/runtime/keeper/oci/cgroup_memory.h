/*
 * cgroup_memory - how the agent measures and kills a VM whose cgroup a keeper has made (cgroup.h),
 * and how the keeper learns of that. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_CGROUP_MEMORY_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_CGROUP_MEMORY_H

#include <stdbool.h>
#include <stdint.h>

enum cgroup_layout { CGROUP_V1, CGROUP_V2, CGROUP_V2_SCOPES };

enum cgroup_layout cgroup_memory_layout(void);
/* The VM's memory that the kernel cannot reclaim; 0 while its program does not run. Here and below,
 * `vms` is the directory that holds the VMs' directories. */
uint64_t cgroup_memory_used(enum cgroup_layout layout, int vms, const char *id);
/* Since the program started; 0 while it does not run. */
uint64_t cgroup_cpu_used_us(enum cgroup_layout layout, int vms, const char *id);
/* Pure: the same from the text of memory.stat. */
uint64_t cgroup_memory_parse(enum cgroup_layout layout, const char *stat);
/* Leaves a mark in the VM's directory, and kills the VM's processes. */
void cgroup_memory_evict(enum cgroup_layout layout, int vms, const char *id);
/* Removes that mark from the current directory, and returns whether it was there. */
bool cgroup_memory_take_mark(void);

#endif

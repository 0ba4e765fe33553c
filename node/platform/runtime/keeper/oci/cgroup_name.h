/*
 * cgroup_name - the name of a VM's cgroup and systemd scope. Shell.
 *
 * All clusters on a kernel share these names, and a copy of a state directory has its original's VM
 * ids. So a name also has the device and inode of the VM's directory, which no copy shares.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_CGROUP_NAME_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_CGROUP_NAME_H

#include <stdbool.h>

enum { CGROUP_NAME_SIZE = 128 };

/* "fly-ID-DEVICE-INODE". `path` leads from `at` to the VM's directory. */
void cgroup_name(int at, const char *path, const char *id, char out[static CGROUP_NAME_SIZE]);
/* "fly-ID", which keepers before 0.20.0 use. It may be another directory's VM. */
void cgroup_name_legacy(const char *id, char out[static CGROUP_NAME_SIZE]);
/* The legacy name if a keeper in this very directory runs its program there, and otherwise
 * cgroup_name. It reads several files. */
void cgroup_name_of_program(int at, const char *path, const char *id,
                            char out[static CGROUP_NAME_SIZE]);

#endif

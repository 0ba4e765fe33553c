/*
 * seccomp - the system calls that a VM's programs may make. The list allows what Docker's default
 * profile allows; every other call fails. Pure. Sources: syscalls(2), capabilities(7).
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_SECCOMP_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_SECCOMP_H

#include <jansson.h>
#include <stdbool.h>

/* `linux.seccomp` of an OCI config.json; the caller's. `capabilities`: names such as "CAP_KILL".
 * For a `builder`, CAP_SYS_ADMIN allows only mounts and namespaces. */
json_t *seccomp_profile(const json_t *capabilities, bool builder);

#endif

/*
 * seccomp - the system calls that a VM's programs are refused: those by which a process without
 * rights reaches parts of the kernel that only a host needs. Pure.
 */
#ifndef FLY_KEEPER_SECCOMP_H
#define FLY_KEEPER_SECCOMP_H

#include <jansson.h>

/* `linux.seccomp` of an OCI config.json; the caller's. */
json_t *seccomp_profile(void);

#endif

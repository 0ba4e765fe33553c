/*
 * seccomp_cache - compiling the seccomp filter takes crun longer than the rest of a start. The
 * keepers of a host therefore share the compiled filters, in a directory below /run that only root
 * can use. After any failure, crun compiles the filter itself. Shell.
 * Source: crun(1), the annotation run.oci.seccomp_bpf_data.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_SECCOMP_CACHE_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_SECCOMP_CACHE_H

#include "node/platform/runtime/keeper/base/vm.h"

/* Before `create`: adds the compiled filter to the bundle, if the cache has it. */
void seccomp_cache_use(const struct vm *vm);
/* After `create`. `root`: the runtime's state directory. */
void seccomp_cache_fill(const struct vm *vm, const char *root);

#endif

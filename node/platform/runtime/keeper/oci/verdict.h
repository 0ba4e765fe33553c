/* verdict - how and why a VM's program has ended. Shell. */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_VERDICT_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_VERDICT_H

#include "node/platform/runtime/keeper/oci/run.h"

/* Sets `end`, `is_refused` and `words`. `status`: of process 1, as waitpid(2) reports it. */
void keeper_verdict_judge(struct run *run, int status);

#endif

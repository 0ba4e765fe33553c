/* last_mount - how the last replica mounted a volume, in the file `last-mount` beside its image.
 * Shell.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_LAST_MOUNT_H
#define FLY_NODE_RUNTIME_AGENT_LAST_MOUNT_H

#include "fly/v1/edge.pb-c.h"
#include "node/platform/runtime/agent/agent_parts.h"

/* Records the volumes in the text of a VM's vm.json, if the VM is a replica. Without `replaces`, an
 * existing record stays. */
void last_mount_record(const char *vm_file, const char *process, bool replaces);
/* NULL: there is none. The caller frees it. */
Fly__V1__VolumeLastMount *last_mount_read(struct agent *a, const char *owner, const char *name);

#endif

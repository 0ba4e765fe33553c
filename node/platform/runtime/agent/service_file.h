/* service_file - the part of vm.json that describes a Compose service. */
#ifndef FLY_NODE_RUNTIME_AGENT_SERVICE_FILE_H
#define FLY_NODE_RUNTIME_AGENT_SERVICE_FILE_H

#include <jansson.h>

#include "fly/v1/common.pb-c.h"

/* Completes vm.json as node/platform/runtime/keeper/private_net/service_names.h describes, if the
 * workload is a service.
 */
void service_file_add(json_t *vm, const Fly__V1__Workload *w);

#endif

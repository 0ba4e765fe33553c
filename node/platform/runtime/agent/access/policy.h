/*
 * policy - reads the file in which root lists what VMs may use of this host. Shell.
 *
 *   {"paths": ["/srv/media", "/srv/photos:ro"], "devices": ["/dev/dri"],
 *    "capabilities": ["NET_ADMIN"], "privileged": false, "host_network": true}
 */
#ifndef FLY_NODE_RUNTIME_AGENT_ACCESS_POLICY_H
#define FLY_NODE_RUNTIME_AGENT_ACCESS_POLICY_H

#include <stddef.h>

#include "proto/base/status.h"
#include "proto/model/container/host_access.h"

/* A missing file allows nothing. PERMISSION_DENIED: the file is invalid, or a user other than root
 * could change it; *out is then empty. Any user may call this. */
enum fly_status policy_read(const char *file, struct host_access *out, struct fly_error *error);
/* The same for the text of a file. */
enum fly_status policy_parse(const char *text, size_t size, struct host_access *out,
                             struct fly_error *error);
void policy_free(struct host_access *policy);

#endif

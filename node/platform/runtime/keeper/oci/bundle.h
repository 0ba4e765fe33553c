/*
 * bundle - what an OCI runtime is told about a VM: the folder `bundle` with config.json and the few
 * files of /etc that are the VM's own.
 *
 * A VM sees the host's /usr and some of its /etc, its own /data, an empty /tmp, and /app if it has
 * a folder; or its image instead of the first four. Its user 0 is nobody on the host, and has no
 * capabilities but for an image's (within the VM). Source:
 * github.com/opencontainers/runtime-spec, config.md and config-linux.md.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_BUNDLE_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_BUNDLE_H

#include <stdbool.h>
#include <stddef.h>

#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/oci/cgroup.h"

/* What config.json needs to know of the host. All borrowed. */
struct bundle_host {
    const char *folder; /* the keeper's, absolute */
    const char *init;   /* flyinit, absolute */
    const char *site;   /* flysite, absolute; NULL: not installed */
    const char *const
        *etc; /* files and folders of the host's /etc that are there; NULL at the end */
    struct cgroup_limits limits;
    const char *cgroup;   /* as cgroupsPath has it */
    bool v2;              /* of cgroups */
    const json_t *access; /* from host_mounts_open, with "namespaces" to join; or NULL */
    bool private_home;    /* from app_mounts_choose */
    bool shared_app;      /* from app_share_choose */
};

/* Pure: the text of config.json, to be freed. */
char *bundle_config(const struct vm *vm, const struct bundle_host *host);

/* Pure: the same for one more program beside the VM's own; `command` is a list of texts. */
char *bundle_process(const struct vm *vm, const json_t *command);

/* Shell: writes the bundle anew below the current folder, which is the keeper's. `access`: as in
 * struct bundle_host. */
enum fly_status bundle_write(const struct vm *vm, const struct cgroup *cgroup, const json_t *access,
                             struct fly_error *error);

#endif

#include "node/platform/runtime/keeper/private_net/name_files.h"

#include <stdlib.h>
#include <string.h>

#include "node/platform/runtime/keeper/host/host_names.h"
#include "node/platform/runtime/keeper/private_net/host_resolver.h"
#include "node/platform/runtime/keeper/private_net/link_names.h"
#include "proto/base/file.h"

#define TEMPORARY "bundle/root/etc/.new" /* bundle/root is a mount of its own */

static bool has_text(const char *path, const char *text)
{
    char *old = fly_file_load(AT_FDCWD, path, FILE_FOLLOW, strlen(text), NULL);
    const bool same = old != NULL && strcmp(old, text) == 0;

    free(old);
    return same;
}

/* Frees `text`. On a full disk the old file stays. */
static bool replace(const char *path, char *text)
{
    const struct fly_replacement how = {
        .temporary = TEMPORARY, .mode = 0666, .durability = FILE_SYNC_NONE};
    const bool ok =
        has_text(path, text) || fly_file_replace(AT_FDCWD, path, text, strlen(text), &how);

    free(text);
    return ok;
}

static char *resolver_text(const struct vm_container *c)
{
    return host_resolver_override(c->host_network ? host_names_resolver() : host_resolver_for_vm(),
                                  c);
}

bool name_files_write(const struct vm *vm)
{
    return replace("bundle/root/etc/hosts", host_names_extend(vm, link_hosts(vm))) &&
           replace("bundle/root/etc/resolv.conf", resolver_text(&vm->container));
}

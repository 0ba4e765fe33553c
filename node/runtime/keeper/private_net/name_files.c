#include "node/runtime/keeper/private_net/name_files.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/runtime/keeper/host/host_names.h"
#include "node/runtime/keeper/private_net/host_resolver.h"
#include "node/runtime/keeper/private_net/link_names.h"

#define TEMPORARY "bundle/root/etc/.new" /* bundle/root is a mount of its own */

static bool has_text(const char *path, const char *text)
{
    FILE *file = fopen(path, "re");
    char *old = NULL;
    size_t room = 0;
    const bool same =
        file != NULL && getdelim(&old, &room, '\0', file) > 0 && strcmp(old, text) == 0;

    free(old);
    if (file != NULL) {
        (void)fclose(file);
    }
    return same;
}

/* Frees `text`. On a full disk the old file stays. */
static bool replace(const char *path, char *text)
{
    bool ok = has_text(path, text);
    FILE *file = ok ? NULL : fopen(TEMPORARY, "we");

    if (file != NULL) {
        ok = fputs(text, file) >= 0;
        ok = fclose(file) == 0 && ok;
        ok = ok && rename(TEMPORARY, path) == 0;
    }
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

/* ssh_settings - what the user's ssh would do with a destination, as `ssh -G` tells it. */
#ifndef FLY_CLIENT_COMMAND_LAB_SSH_SETTINGS_H
#define FLY_CLIENT_COMMAND_LAB_SSH_SETTINGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/machines/ssh.h"

struct ssh_settings {
    struct ssh_login server; /* the target is empty if ssh has refused its arguments */
    bool has_proxy;
    /* If its ProxyCommand names ssh by a path: an option that replaces it with an unshared one. */
    char proxy_option[4096];
    bool has_key_alias;
    uint8_t digest[16]; /* of all but the host's names */
};

/* `words` are ssh's arguments, without a command. `destination`, unless NULL, follows them. */
void ssh_settings_read(const char *const *words, size_t count, const char *destination,
                       struct ssh_settings *out);
bool ssh_host_resolves(const char *host);
/* Whether the two are equal, or resolve to a common address. */
bool ssh_hosts_are_same(const char *one, const char *other);

#endif

#include "proto/base/host_features.h"

#include <linux/landlock.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* systemd keeps such a link while a unit is active. */
#define ACTIVE_UNIT(name) "/run/systemd/units/invocation:" name ".service"

enum { LANDLOCK_MIN = 2 }; /* older versions forbid moving files between directories */

bool host_has_landlock(void)
{
    return syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION) >=
           LANDLOCK_MIN;
}

/* The unit of ufw is also active while the firewall is off. */
static bool is_ufw_enabled(void)
{
    FILE *in = fopen("/etc/ufw/ufw.conf", "re");
    char line[256];
    bool enabled = false;

    while (in != NULL && fgets(line, sizeof line, in) != NULL) {
        if (strncmp(line, "ENABLED=", strlen("ENABLED=")) == 0) {
            enabled = strcasestr(line, "yes") != NULL;
        }
    }
    if (in != NULL) {
        (void)fclose(in);
    }
    return enabled;
}

const char *host_firewall(void)
{
    struct stat link;

    /* A package that was removed leaves its settings. */
    if (is_ufw_enabled() && access("/usr/sbin/ufw", F_OK) == 0) {
        return "ufw";
    }
    if (lstat(ACTIVE_UNIT("firewalld"), &link) == 0) {
        return "firewalld";
    }
    return lstat(ACTIVE_UNIT("nftables"), &link) == 0 ? "nftables" : "";
}

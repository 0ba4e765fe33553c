#include "client/worker/sandbox.h"

#include <fcntl.h>
#include <linux/capability.h>
#include <linux/landlock.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/host_features.h"
#include "proto/model/edge_worker.h"

#define READ_FILE (LANDLOCK_ACCESS_FS_EXECUTE | LANDLOCK_ACCESS_FS_READ_FILE)
#define READ (READ_FILE | LANDLOCK_ACCESS_FS_READ_DIR)
#define ALL ((LANDLOCK_ACCESS_FS_REFER << 1) - 1) /* of version 2 */
#define DEVICES (LANDLOCK_ACCESS_FS_MAKE_CHAR | LANDLOCK_ACCESS_FS_MAKE_BLOCK)

/* What flyrpc, tar, git and skopeo need. Landlock also denies access to the memory, environment and
 * descriptors of other processes in /proc. */
static const char *const readable[] = {
    "/usr/bin",
    "/usr/sbin",
    "/usr/lib",
    "/usr/lib64",
    "/usr/libexec",
    "/usr/share",
    "/usr/local/bin",
    "/usr/local/lib",
    "/usr/local/libexec",
    "/usr/local/share",
    "/bin",
    "/lib",
    "/lib64",
    "/proc",
    "/proc/self/exe",
    "/dev/urandom",
    "/etc/containers/policy.json",
    "/etc/containers/registries.conf",
    "/etc/containers/registries.conf.d",
    "/etc/containers/registries.d",
    "/etc/flylight/flyrpc.json",
    "/etc/gai.conf",
    "/etc/group",
    "/etc/host.conf",
    "/etc/hosts",
    "/etc/ld.so.cache",
    "/etc/localtime",
    "/etc/nsswitch.conf",
    "/etc/passwd",
    "/etc/resolv.conf",
    "/etc/ssl/certs",
    "/etc/ssl/openssl.cnf",
};

/* A path that does not exist needs no rule. */
static bool allow(int ruleset, const char *path, uint64_t access)
{
    struct landlock_path_beneath_attr rule = {.allowed_access = access};
    struct stat info;

    rule.parent_fd = path != NULL ? open(path, O_PATH | O_CLOEXEC) : -1;
    if (rule.parent_fd < 0) {
        return true;
    }
    if (fstat(rule.parent_fd, &info) == 0 && !S_ISDIR(info.st_mode)) {
        rule.allowed_access &= READ_FILE | LANDLOCK_ACCESS_FS_WRITE_FILE;
    }
    const bool added =
        syscall(SYS_landlock_add_rule, ruleset, LANDLOCK_RULE_PATH_BENEATH, &rule, 0) == 0;
    (void)close(rule.parent_fd);
    return added;
}

/* Other capabilities would let root read memory through /proc. These serve to unpack a VM's files
 * as the user nobody, and to read them afterwards. */
static bool drop_capabilities(void)
{
    const uint32_t kept = 1U << CAP_CHOWN | 1U << CAP_DAC_OVERRIDE | 1U << CAP_FOWNER |
                          1U << CAP_KILL | 1U << CAP_SETGID | 1U << CAP_SETUID;
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct held[2];

    if (syscall(SYS_capget, &header, held) != 0) {
        return false;
    }
    const struct __user_cap_data_struct left[2] = {
        {.effective = held[0].effective & kept, .permitted = held[0].permitted & kept}};
    return syscall(SYS_capset, &header, left) == 0;
}

bool sandbox_enter(const char *directory)
{
    static const char *const trusted[] = {EDGE_WORKER_TRUST_VARIABLES};
    const struct landlock_ruleset_attr handled = {.handled_access_fs = ALL};

    if (!host_has_landlock()) {
        return true;
    }
    const int ruleset = (int)syscall(SYS_landlock_create_ruleset, &handled, sizeof handled, 0);
    if (ruleset < 0) {
        return false;
    }
    bool done = allow(ruleset, directory, ALL & ~(DEVICES | LANDLOCK_ACCESS_FS_EXECUTE)) &&
                allow(ruleset, "/dev/null", READ | LANDLOCK_ACCESS_FS_WRITE_FILE);
    for (size_t i = 0; done && i < FLY_ARRAY_COUNT(readable); i++) {
        done = allow(ruleset, readable[i], READ);
    }
    for (size_t i = 0; done && i < FLY_ARRAY_COUNT(trusted); i++) {
        done = allow(ruleset, getenv(trusted[i]), READ);
    }
    done = done && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && drop_capabilities() &&
           syscall(SYS_landlock_restrict_self, ruleset, 0) == 0;
    (void)close(ruleset);
    return done;
}

#include "proto/model/container/capability.h"

#include <string.h>

#include "proto/base/check.h"

/* In the order of their numbers: capabilities(7) and linux/capability.h. */
static const struct {
    const char *name;
    bool by_default;
} table[CAPABILITY_COUNT] = {
    {"CHOWN", true},
    {"DAC_OVERRIDE", true},
    {"DAC_READ_SEARCH", false},
    {"FOWNER", true},
    {"FSETID", true},
    {"KILL", true},
    {"SETGID", true},
    {"SETUID", true},
    {"SETPCAP", true},
    {"LINUX_IMMUTABLE", false},
    {"NET_BIND_SERVICE", true},
    {"NET_BROADCAST", false},
    {"NET_ADMIN", false},
    {"NET_RAW", true},
    {"IPC_LOCK", false},
    {"IPC_OWNER", false},
    {"SYS_MODULE", false},
    {"SYS_RAWIO", false},
    {"SYS_CHROOT", true},
    {"SYS_PTRACE", false},
    {"SYS_PACCT", false},
    {"SYS_ADMIN", false},
    {"SYS_BOOT", false},
    {"SYS_NICE", false},
    {"SYS_RESOURCE", false},
    {"SYS_TIME", false},
    {"SYS_TTY_CONFIG", false},
    {"MKNOD", true},
    {"LEASE", false},
    {"AUDIT_WRITE", true},
    {"AUDIT_CONTROL", false},
    {"SETFCAP", true},
    {"MAC_OVERRIDE", false},
    {"MAC_ADMIN", false},
    {"SYSLOG", false},
    {"WAKE_ALARM", false},
    {"BLOCK_SUSPEND", false},
    {"AUDIT_READ", false},
    {"PERFMON", false},
    {"BPF", false},
    {"CHECKPOINT_RESTORE", false},
};

const char *capability_name(unsigned number)
{
    FLY_CHECK(number < CAPABILITY_COUNT);
    return table[number].name;
}

uint64_t capability_parse(const char *name)
{
    char upper[32] = "";

    if (strlen(name) >= sizeof upper) {
        return 0;
    }
    for (size_t i = 0; name[i] != '\0'; i++) {
        upper[i] = (char)(name[i] >= 'a' && name[i] <= 'z' ? name[i] - 'a' + 'A' : name[i]);
    }
    const char *bare = strncmp(upper, "CAP_", 4) == 0 ? upper + 4 : upper;
    for (unsigned i = 0; i < CAPABILITY_COUNT; i++) {
        if (strcmp(bare, table[i].name) == 0) {
            return UINT64_C(1) << i;
        }
    }
    return strcmp(upper, "ALL") == 0 ? CAPABILITY_ALL : 0;
}

uint64_t capability_defaults(void)
{
    uint64_t set = 0;

    for (unsigned i = 0; i < CAPABILITY_COUNT; i++) {
        set |= table[i].by_default ? UINT64_C(1) << i : 0;
    }
    return set;
}

static uint64_t parse_list(char *const *names, size_t count)
{
    uint64_t set = 0;

    for (size_t i = 0; i < count; i++) {
        set |= capability_parse(names[i]);
    }
    return set;
}

uint64_t capability_set(const Fly__V1__Container *c)
{
    if (c == NULL) {
        return capability_defaults();
    }
    if (c->privileged) {
        return CAPABILITY_ALL;
    }
    const uint64_t added = parse_list(c->cap_add, c->n_cap_add);
    const uint64_t dropped = parse_list(c->cap_drop, c->n_cap_drop);
    if (added == CAPABILITY_ALL) {
        return dropped == CAPABILITY_ALL ? added : added & ~dropped;
    }
    return (capability_defaults() & ~dropped) | added;
}

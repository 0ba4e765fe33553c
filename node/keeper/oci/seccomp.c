#include "node/keeper/oci/seccomp.h"

#include <errno.h>
#include <sched.h>

#include "proto/base/check.h"

static const char *const refused[] = {
    /* mounts, and what opens files past them */
    "mount", "umount", "umount2", "pivot_root", "chroot", "fsopen", "fsconfig", "fsmount", "fspick",
    "move_mount", "open_tree", "mount_setattr", "open_by_handle_at", "name_to_handle_at",
    "quotactl", "quotactl_fd", "swapon", "swapoff",
    /* namespaces */
    "unshare", "setns",
    /* other processes, and the kernel's own programs */
    "ptrace", "process_vm_readv", "process_vm_writev", "process_madvise", "kcmp", "pidfd_getfd",
    "bpf", "perf_event_open", "userfaultfd", "io_uring_setup", "io_uring_enter",
    "io_uring_register", "lookup_dcookie",
    /* keys belong to the host's users, not to a namespace */
    "keyctl", "add_key", "request_key",
    /* the machine */
    "init_module", "finit_module", "delete_module", "kexec_load", "kexec_file_load", "reboot",
    "settimeofday", "clock_settime", "clock_settime64", "clock_adjtime", "clock_adjtime64",
    "adjtimex", "stime", "syslog", "acct", "iopl", "ioperm", "vhangup", "nfsservctl", "uselib",
    "ustat", "sysfs", "_sysctl", "vm86", "vm86old", "modify_ldt"};

json_t *seccomp_profile(void)
{
    json_t *names = json_array();

    for (size_t i = 0; i < FLY_ARRAY_COUNT(refused); i++) {
        (void)json_array_append_new(names, json_string(refused[i]));
    }
    /* The flags of clone3 lie in memory, where no filter sees them: told that it does not exist,
     * libraries fall back to clone. */
    return json_pack("{s:s, s:[{s:o, s:s, s:i}, {s:[s], s:s, s:i}, {s:[s], s:s, s:i, "
                     "s:[{s:i, s:I, s:I, s:s}]}]}",
                     "defaultAction", "SCMP_ACT_ALLOW", "syscalls", "names", names, "action",
                     "SCMP_ACT_ERRNO", "errnoRet", EPERM, "names", "clone3", "action",
                     "SCMP_ACT_ERRNO", "errnoRet", ENOSYS, "names", "clone", "action",
                     "SCMP_ACT_ERRNO", "errnoRet", EPERM, "args", "index", 0, "value",
                     (json_int_t)CLONE_NEWUSER, "valueTwo", (json_int_t)CLONE_NEWUSER, "op",
                     "SCMP_CMP_MASKED_EQ");
}

#include "node/platform/runtime/layer/confine/confine.h"

#include <errno.h>
#include <linux/audit.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proto/base/check.h"

#if defined __x86_64__
#define NATIVE AUDIT_ARCH_X86_64
#elif defined __aarch64__
#define NATIVE AUDIT_ARCH_AARCH64
#else
#error "name the architecture as linux/audit.h does"
#endif
#define X32_BIT 0x40000000 /* other numbers for the same calls */

/* CAP_SYS_ADMIN is there for trusted attributes alone, and this is what else it would open. */
static const uint32_t refused[] = {
    SYS_mount,
    SYS_umount2,
    SYS_pivot_root,
    SYS_fsopen,
    SYS_fsconfig,
    SYS_fsmount,
    SYS_fspick,
    SYS_move_mount,
    SYS_open_tree,
    SYS_chroot,
    SYS_open_by_handle_at,
    SYS_mount_setattr,
    SYS_swapon,
    SYS_swapoff,
    SYS_quotactl,
    SYS_ioctl,
    SYS_setns,
    SYS_unshare,
    SYS_clone,
    SYS_clone3,
    SYS_execve,
    SYS_execveat,
    SYS_ptrace,
    SYS_bpf,
    SYS_socket,
    SYS_perf_event_open,
    SYS_io_uring_setup,
    SYS_sethostname,
    SYS_keyctl,
    SYS_setdomainname,
    SYS_fanotify_init,
#ifdef SYS_fork
    SYS_fork,
    SYS_vfork,
#endif
};

static bool refuse_calls(void)
{
    enum { COUNT = FLY_ARRAY_COUNT(refused), HEAD = 5 };
    struct sock_filter steps[HEAD + COUNT + 2] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, NATIVE, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, X32_BIT, COUNT + 1, 0),
    };
    const struct sock_fprog program = {.len = FLY_ARRAY_COUNT(steps), .filter = steps};

    for (size_t i = 0; i < COUNT; i++) {
        steps[HEAD + i] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, refused[i],
                                                       (uint8_t)(COUNT - i), 0);
    }
    steps[HEAD + COUNT] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
    steps[HEAD + COUNT + 1] =
        (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM);
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

static bool drop_rights(void)
{
    struct __user_cap_header_struct head = {.version = _LINUX_CAPABILITY_VERSION_3};
    const uint32_t kept = 1U << CAP_CHOWN | 1U << CAP_DAC_OVERRIDE | 1U << CAP_FOWNER |
                          1U << CAP_FSETID | 1U << CAP_SYS_ADMIN | 1U << CAP_SETFCAP;
    const struct __user_cap_data_struct rights[2] = {{.effective = kept, .permitted = kept}};

    return syscall(SYS_capset, &head, rights) == 0;
}

bool confine(void)
{
    return chroot(".") == 0 && chdir("/") == 0 && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
           drop_rights() && refuse_calls();
}

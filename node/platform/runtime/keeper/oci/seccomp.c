#include "node/platform/runtime/keeper/oci/seccomp.h"

#include <errno.h>
#include <sched.h>
#include <stdbool.h>
#include <string.h>
#include <sys/personality.h>
#include <sys/socket.h>

#include "proto/base/check.h"

/* Runtimes skip the names that an architecture or their libseccomp does not know. */
static const char *const always[] = {
    /* opening, reading and writing */
    "open openat openat2 creat close close_range dup dup2 dup3 fcntl fcntl64 ioctl flock pipe "
    "pipe2 "
    "read readv pread64 preadv preadv2 write writev pwrite64 pwritev pwritev2 lseek _llseek "
    "sendfile sendfile64 splice tee vmsplice copy_file_range truncate truncate64 ftruncate "
    "ftruncate64 fallocate readahead fadvise64 fadvise64_64 cachestat sync syncfs fsync fdatasync "
    "sync_file_range",
    /* names and directories */
    "chdir fchdir getcwd getdents getdents64 mkdir mkdirat rmdir mknod mknodat link linkat symlink "
    "symlinkat readlink readlinkat rename renameat renameat2 unlink unlinkat name_to_handle_at",
    /* attributes of files and file systems */
    "stat stat64 lstat lstat64 fstat fstat64 fstatat64 newfstatat statx statfs statfs64 fstatfs "
    "fstatfs64 statmount listmount access faccessat faccessat2 umask chmod fchmod fchmodat "
    "fchmodat2 chown chown32 lchown lchown32 fchown fchown32 fchownat utime utimes futimesat "
    "utimensat utimensat_time64",
    "getxattr lgetxattr fgetxattr getxattrat setxattr lsetxattr fsetxattr setxattrat listxattr "
    "llistxattr flistxattr listxattrat removexattr lremovexattr fremovexattr removexattrat",
    /* waiting for events */
    "select _newselect pselect6 pselect6_time64 poll ppoll ppoll_time64 epoll_create epoll_create1 "
    "epoll_ctl epoll_ctl_old epoll_wait epoll_wait_old epoll_pwait epoll_pwait2 eventfd eventfd2 "
    "inotify_init inotify_init1 inotify_add_watch inotify_rm_watch fanotify_mark io_setup "
    "io_destroy io_submit io_cancel io_getevents io_pgetevents io_pgetevents_time64",
    /* memory */
    "brk mmap mmap2 munmap mremap mprotect mseal msync madvise mincore remap_file_pages mlock "
    "mlock2 mlockall munlock munlockall membarrier memfd_create memfd_secret map_shadow_stack "
    "pkey_alloc pkey_free pkey_mprotect",
    /* processes and threads */
    "fork vfork execve execveat exit exit_group wait4 waitid waitpid getpid getppid gettid getpgid "
    "getpgrp setpgid getsid setsid pidfd_open process_mrelease prctl set_tid_address "
    "get_thread_area set_thread_area get_robust_list set_robust_list rseq futex futex_time64 "
    "futex_wait futex_waitv futex_wake futex_requeue restart_syscall",
    /* debugging: the kernel's own access checks apply */
    "ptrace process_vm_readv process_vm_writev uretprobe",
    /* credentials and sandboxes */
    "getuid getuid32 geteuid geteuid32 getresuid getresuid32 getgid getgid32 getegid getegid32 "
    "getresgid getresgid32 getgroups getgroups32 setuid setuid32 setreuid setreuid32 setresuid "
    "setresuid32 setfsuid setfsuid32 setgid setgid32 setregid setregid32 setresgid setresgid32 "
    "setfsgid setfsgid32 setgroups setgroups32 capget capset seccomp landlock_create_ruleset "
    "landlock_add_rule landlock_restrict_self",
    /* scheduling and limits */
    "sched_yield sched_getaffinity sched_setaffinity sched_getattr sched_setattr sched_getparam "
    "sched_setparam sched_getscheduler sched_setscheduler sched_get_priority_min "
    "sched_get_priority_max sched_rr_get_interval sched_rr_get_interval_time64 getpriority "
    "setpriority ioprio_get ioprio_set getcpu getrlimit ugetrlimit setrlimit prlimit64 getrusage",
    /* signals */
    "kill tkill tgkill pidfd_send_signal pause sigaltstack signalfd signalfd4 sigprocmask "
    "sigreturn "
    "rt_sigaction rt_sigpending rt_sigprocmask rt_sigqueueinfo rt_tgsigqueueinfo rt_sigreturn "
    "rt_sigsuspend rt_sigtimedwait rt_sigtimedwait_time64",
    /* time: without CAP_SYS_TIME, adjtimex and clock_adjtime can only read */
    "time times gettimeofday clock_gettime clock_gettime64 clock_getres clock_getres_time64 "
    "adjtimex clock_adjtime clock_adjtime64 nanosleep clock_nanosleep clock_nanosleep_time64 alarm "
    "getitimer setitimer timer_create timer_delete timer_getoverrun timer_gettime timer_gettime64 "
    "timer_settime timer_settime64 timerfd_create timerfd_gettime timerfd_gettime64 "
    "timerfd_settime timerfd_settime64",
    /* sockets; `socket` itself depends on the address family */
    "socketcall socketpair bind listen accept accept4 connect shutdown getsockname getpeername "
    "getsockopt setsockopt send sendto sendmsg sendmmsg recv recvfrom recvmsg recvmmsg "
    "recvmmsg_time64",
    /* System V and POSIX IPC */
    "ipc shmget shmat shmdt shmctl semget semop semctl semtimedop semtimedop_time64 msgget msgsnd "
    "msgrcv msgctl mq_open mq_unlink mq_notify mq_getsetattr mq_timedsend mq_timedsend_time64 "
    "mq_timedreceive mq_timedreceive_time64",
    /* the system */
    "uname sysinfo getrandom",
#if defined(__x86_64__) || defined(__i386__)
    "arch_prctl modify_ldt",
#elif defined(__aarch64__) || defined(__arm__)
    "arm_fadvise64_64 arm_sync_file_range sync_file_range2 breakpoint cacheflush set_tls",
#elif defined(__riscv)
    "riscv_flush_icache riscv_hwprobe",
#endif
};

static const struct {
    const char *capability;
    const char *calls;
} privileged[] = {
    {"CAP_SYS_ADMIN",
     "unshare setns mount umount umount2 mount_setattr move_mount open_tree fsopen "
     "fsconfig fsmount fspick quotactl quotactl_fd sethostname setdomainname fanotify_init bpf "
     "perf_event_open lookup_dcookie syslog lsm_get_self_attr lsm_set_self_attr lsm_list_modules"},
    {"CAP_BPF", "bpf"},
    {"CAP_DAC_READ_SEARCH", "open_by_handle_at"},
    {"CAP_PERFMON", "perf_event_open"},
    {"CAP_SYSLOG", "syslog"},
    {"CAP_SYS_BOOT", "reboot"},
    {"CAP_SYS_CHROOT", "chroot"},
    {"CAP_SYS_MODULE", "init_module finit_module delete_module"},
    {"CAP_SYS_NICE", "mbind get_mempolicy set_mempolicy set_mempolicy_home_node"},
    {"CAP_SYS_PACCT", "acct"},
    {"CAP_SYS_PTRACE", "kcmp pidfd_getfd process_madvise"},
    {"CAP_SYS_RAWIO", "iopl ioperm"},
    {"CAP_SYS_TIME", "settimeofday stime clock_settime clock_settime64"},
    {"CAP_SYS_TTY_CONFIG", "vhangup"},
};

/* What buildah needs for its layers and for the root of a RUN step. */
static const char for_builders[] = "unshare setns mount umount umount2 mount_setattr move_mount "
                                   "open_tree fsopen fsconfig fsmount pivot_root sethostname";

/* These exist, and no capability allows them. */
static const char never[] =
    "add_key request_key keyctl io_uring_setup io_uring_enter io_uring_register userfaultfd "
    "pivot_root swapon swapoff kexec_load kexec_file_load migrate_pages move_pages nfsservctl "
    "uselib ustat sysfs _sysctl vm86 vm86old";

static json_t *architectures(void)
{
#if defined(__x86_64__)
    return json_pack("[s, s, s]", "SCMP_ARCH_X86_64", "SCMP_ARCH_X86", "SCMP_ARCH_X32");
#elif defined(__aarch64__)
    return json_pack("[s, s]", "SCMP_ARCH_AARCH64", "SCMP_ARCH_ARM");
#else
    return json_array();
#endif
}

static bool has(const json_t *names, const char *name)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        if (strcmp(json_string_value(json_array_get(names, i)), name) == 0) {
            return true;
        }
    }
    return false;
}

/* Leaves out the words that `except` has. */
static void add_names(json_t *names, const char *words, const json_t *except)
{
    for (size_t size = 0; *words != '\0'; words += size + (words[size] == ' ')) {
        size = strcspn(words, " ");
        json_t *name = json_stringn(words, size);
        if (!has(except, json_string_value(name))) {
            (void)json_array_append(names, name);
        }
        json_decref(name);
    }
}

/* A rule on the first argument. `error`: 0 allows the call. */
static void add_rule(json_t *rules, const char *call, int error, const char *comparison,
                     json_int_t value, json_int_t masked)
{
    json_t *rule = json_pack("{s:[s], s:s, s:[{s:i, s:I, s:I, s:s}]}", "names", call, "action",
                             error != 0 ? "SCMP_ACT_ERRNO" : "SCMP_ACT_ALLOW", "args", "index", 0,
                             "value", value, "valueTwo", masked, "op", comparison);

    if (error != 0) {
        (void)json_object_set_new(rule, "errnoRet", json_integer(error));
    }
    (void)json_array_append_new(rules, rule);
}

static void add_argument_rules(json_t *rules)
{
    static const json_int_t personalities[] = {PER_LINUX, PER_LINUX32, UNAME26,
                                               UNAME26 | PER_LINUX32, 0xffffffff /* a query */};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(personalities); i++) {
        add_rule(rules, "personality", 0, "SCMP_CMP_EQ", personalities[i], 0);
    }
    add_rule(rules, "personality", EPERM, "SCMP_CMP_EQ", ADDR_NO_RANDOMIZE, 0);
    /* An upper bound keeps out the values that the kernel would truncate to a refused family. */
    add_rule(rules, "socket", 0, "SCMP_CMP_LT", AF_ALG, 0);
    for (json_int_t family = AF_ALG; family < AF_MAX; family++) {
        add_rule(rules, "socket", family == AF_ALG || family == AF_VSOCK ? EPERM : 0, "SCMP_CMP_EQ",
                 family, 0);
    }
}

/* A filter cannot read the flags of clone3. After ENOSYS, libraries fall back to clone. */
static void forbid_namespaces(json_t *rules)
{
    static const json_int_t flags[] = {CLONE_NEWNS,   CLONE_NEWCGROUP, CLONE_NEWUTS, CLONE_NEWIPC,
                                       CLONE_NEWUSER, CLONE_NEWPID,    CLONE_NEWNET};
    json_int_t all = 0;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(flags); i++) {
        add_rule(rules, "clone", EPERM, "SCMP_CMP_MASKED_EQ", flags[i], flags[i]);
        all |= flags[i];
    }
    add_rule(rules, "clone", 0, "SCMP_CMP_MASKED_EQ", all, 0);
}

json_t *seccomp_profile(const json_t *capabilities, bool builder)
{
    json_t *allowed = json_array();
    json_t *refused = json_array();
    json_t *rules =
        json_pack("[{s:o, s:s}, {s:o, s:s, s:i}]", "names", allowed, "action", "SCMP_ACT_ALLOW",
                  "names", refused, "action", "SCMP_ACT_ERRNO", "errnoRet", EPERM);

    for (size_t i = 0; i < FLY_ARRAY_COUNT(always); i++) {
        add_names(allowed, always[i], NULL);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(privileged); i++) {
        if (has(capabilities, privileged[i].capability)) {
            const bool narrow = builder && strcmp(privileged[i].capability, "CAP_SYS_ADMIN") == 0;
            add_names(allowed, narrow ? for_builders : privileged[i].calls, allowed);
        }
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(privileged); i++) {
        add_names(refused, privileged[i].calls, allowed);
    }
    add_names(refused, never, allowed);
    add_argument_rules(rules);
    if (has(capabilities, "CAP_SYS_ADMIN")) {
        add_names(allowed, "clone clone3", NULL);
    } else {
        forbid_namespaces(rules);
    }
    /* Calls that are newer than this list or than libseccomp must seem not to exist: libraries
     * fall back to older calls after ENOSYS, but not after EPERM. */
    return json_pack("{s:s, s:i, s:o, s:o}", "defaultAction", "SCMP_ACT_ERRNO", "defaultErrnoRet",
                     ENOSYS, "architectures", architectures(), "syscalls", rules);
}

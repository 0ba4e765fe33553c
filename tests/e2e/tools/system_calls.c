/* system_calls - prints how the seccomp filter answers some calls, one "NAME ERRNO" on each line.
 */
#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/personality.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timex.h>
#include <unistd.h>

enum { UNASSIGNED_CALL = 1000 };

static void report(const char *name, long result)
{
    (void)printf("%s %s\n", name, result >= 0 ? "ok" : strerrorname_np(errno));
}

int main(void)
{
    struct timex query = {.modes = 0};
    int mode = 0;

    report("adjtimex", adjtimex(&query));
    report("process_vm_readv", syscall(SYS_process_vm_readv, getpid(), NULL, 0, NULL, 0, 0));
    report("personality", personality(0xffffffff));
    report("no_randomize", personality(ADDR_NO_RANDOMIZE));
    report("get_mempolicy", syscall(SYS_get_mempolicy, &mode, NULL, 0, NULL, 0));
    report("io_uring_setup", syscall(SYS_io_uring_setup, 0, NULL));
    report("af_alg", socket(AF_ALG, SOCK_SEQPACKET, 0));
    report("raw_socket", socket(AF_INET, SOCK_RAW, 1));
    report("clone3", syscall(SYS_clone3, NULL, 0));
    /* the kernel itself refuses this pair of flags, with EINVAL */
    report("clone_newns", syscall(SYS_clone, CLONE_NEWNS | CLONE_FS, NULL, NULL, NULL, NULL));
    report("unshare", unshare(CLONE_NEWUTS));
    report("unassigned", syscall(UNASSIGNED_CALL));
    return 0;
}

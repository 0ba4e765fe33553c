#include "node/platform/runtime/standby/stream/jail.h"

#include <fcntl.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "node/platform/runtime/psk/channel.h"

bool stream_jail_enter(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    const struct __user_cap_data_struct none[2] = {{.effective = 0}};
    const struct sigaction ignore = {.sa_handler = SIG_IGN};
    const int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

    if (score >= 0) {
        (void)dprintf(score, "-900");
        (void)close(score);
    }
    (void)prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0);
    psk_channel_prepare();
    return sigaction(SIGPIPE, &ignore, NULL) == 0 && chroot(".") == 0 && chdir("/") == 0 &&
           prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && syscall(SYS_capset, &header, none) == 0;
}

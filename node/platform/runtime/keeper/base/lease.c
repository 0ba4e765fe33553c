#include "node/platform/runtime/keeper/base/lease.h"

#include <stddef.h>
#include <sys/stat.h>
#include <sys/timerfd.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"

static void look(struct loop_watch *alarm, uint32_t events)
{
    struct lease *lease = FLY_CONTAINER(alarm, struct lease, alarm);

    (void)events;
    if (fly_clock_boot_ms() >= lease->until_ms) {
        lease->until_ms = 0;
        lease->loop->first = NULL;
        loop_close(lease->loop, alarm);
        lease->over(lease);
    }
}

static void set_alarm(const struct lease *lease)
{
    const struct itimerspec at = {.it_value = {.tv_sec = lease->until_ms / 1000,
                                               .tv_nsec = lease->until_ms % 1000 * 1000000}};

    FLY_CHECK(timerfd_settime(lease->alarm.fd, TFD_TIMER_ABSTIME, &at, NULL) == 0);
}

bool lease_open(struct lease *lease, int64_t until_ms)
{
    const int fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);

    lease->alarm.ready = look;
    if (fd < 0 || !loop_watch(lease->loop, &lease->alarm, fd, EPOLLIN)) {
        return false;
    }
    lease->until_ms = until_ms > 0 ? until_ms : 1;
    lease->loop->first = &lease->alarm;
    set_alarm(lease);
    return true;
}

void lease_renew(struct lease *lease, int64_t until_ms)
{
    if (lease->until_ms != 0 && until_ms > 0) {
        lease->until_ms = until_ms;
        set_alarm(lease);
    }
}

void lease_note_end(void)
{
    (void)mknod(LEASE_ENDED_FILE, S_IFREG | 0600, 0);
}

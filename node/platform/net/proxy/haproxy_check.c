/*
 * haproxy_check - notices an HAProxy that is dead, hangs or does not listen.
 *
 * An edge requests the cluster's own name, which HAProxy answers without a replica. The HAProxy of
 * a host that is no edge has no such name, so the node asks its runtime socket.
 */
#include "node/platform/net/proxy/haproxy_parts.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum {
    EVERY_MS = 5000, /* at most; the thread also wakes to read the counters */
    AGAIN_MS = 2000,
    SURE_MS = 15000, /* longer than a start on a busy host */
};

static bool works(const struct haproxy_config *config, int dir, enum haproxy_state state)
{
    char answer[HAPROXY_ANSWER_SIZE];

    if (state != HAPROXY_SERVES) { /* edges bypass a host's proxy that is not running */
        return state == HAPROXY_SHARED || !config->names.on;
    }
    return config->names.on ? haproxy_is_ours(&config->names.address, config->cluster)
                            : haproxy_ask(dir, "show version\n", answer);
}

int64_t haproxy_check(const struct haproxy_config *config, int dir, enum haproxy_state state,
                      struct blocked_set *b, int64_t due_ms)
{
    const int64_t now_ms = fly_clock_boot_ms();

    if (now_ms >= b->proxy_due_ms) {
        const int64_t since_ms = b->proxy_failing_ms != 0 ? b->proxy_failing_ms : now_ms;
        const bool fails = !works(config, dir, state);
        const bool sure = fails && now_ms - since_ms >= SURE_MS;
        b->proxy_failing_ms = fails ? since_ms : 0;
        b->proxy_due_ms = fly_clock_boot_ms() + (fails ? AGAIN_MS : EVERY_MS);
        if (!atomic_exchange(&b->proxy_fails, sure) && sure && state == HAPROXY_SERVES) {
            fly_log_warn("names.not_answering", F_U64("seconds", SURE_MS / 1000));
        }
    }
    return b->proxy_failing_ms != 0 && b->proxy_due_ms < due_ms ? b->proxy_due_ms : due_ms;
}

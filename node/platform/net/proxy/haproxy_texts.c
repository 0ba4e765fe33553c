/* haproxy_texts - describes the faults of this node's HAProxy for doctor and the health of apps. */
#include "node/platform/net/proxy/haproxy.h"

const char *const *haproxy_fault_texts(enum haproxy_state state)
{
    static const char *const texts[][2] = {
        [HAPROXY_STARTS] = {"its HAProxy does not start", "see the log of node"},
        [HAPROXY_SERVES] = {"its HAProxy does not answer", "kill HAProxy, to restart it, on"},
        [HAPROXY_MISSING] = {"HAProxy is not installed", "apt install haproxy, on"},
        [HAPROXY_TAKEN] = {"another program is using it", "stop that program, or set --names, on"},
        [HAPROXY_FAILED] = {"its HAProxy is not running", "see the log of node"},
    };

    return texts[state];
}

#define WITHOUT_TLS "edges reach its apps without TLS: "

const char *haproxy_hosts_problem(const struct haproxy *h, const struct config_names *names)
{
    static const char *const texts[] = {
        [HAPROXY_STARTS] = "",
        [HAPROXY_SERVES] = WITHOUT_TLS "free its --names-hosts port, by default 7406",
        [HAPROXY_MISSING] = WITHOUT_TLS "install haproxy",
        [HAPROXY_TAKEN] = WITHOUT_TLS "free its --names port, by default 7480",
        [HAPROXY_SHARED] = WITHOUT_TLS "give the node its own --names address",
        [HAPROXY_FAILED] = WITHOUT_TLS "its HAProxy is not running",
    };
    const enum haproxy_state state = haproxy_state(h); /* it changes after the port */

    if (!names->hosts || haproxy_hosts_port(h) != 0) {
        return "";
    }
    return texts[state == HAPROXY_TAKEN && !names->on ? HAPROXY_SERVES : state];
}

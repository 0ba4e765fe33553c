/*
 * session_transport - opens a session's channel through libnng or through a plain socket.
 */
#include <stdio.h>

#include "client/lib/session/session_parts.h"
#include "proto/base/clock.h"
#include "proto/nng/transport_nng.h"

enum fly_status session_open_channel(struct session *session, struct rpc_channel_config config,
                                     struct rpc_reply *refusal)
{
    const int64_t until_ms = fly_clock_boot_ms() + config.connect_timeout_ms;
    const bool wants_nng = session->prefers_nng && session->way == NULL;

    session->fallback_reason[0] = '\0';
    if (wants_nng && !transport_nng_threads_available()) {
        (void)fly_copy_string(session->fallback_reason, sizeof session->fallback_reason,
                              "this process may not start enough threads for libnng");
    } else if (wants_nng) {
        config.dialer = &transport_nng_dialer;
        const enum fly_status status =
            rpc_channel_open_detailed(&session->channel, &config, refusal);
        if (status != TRANSPORT_NNG_CANNOT_DIAL) {
            session->transport = SESSION_NNG_STREAM;
            return status;
        }
        (void)fly_copy_string(session->fallback_reason, sizeof session->fallback_reason,
                              refusal->text);
        rpc_reply_fini(refusal);
        const int64_t left_ms = until_ms - fly_clock_boot_ms();
        config.connect_timeout_ms = left_ms > 0 ? left_ms : 1;
        config.dialer = NULL;
    }
    session->transport = session->way != NULL ? SESSION_NNG_GATEWAY : SESSION_SOCKET;
    return rpc_channel_open_detailed(&session->channel, &config, refusal);
}

void session_describe_transport(const struct session *session, char *out, size_t size)
{
    if (session->transport == SESSION_NNG_STREAM) {
        (void)snprintf(out, size, "libnng");
    } else if (session->transport == SESSION_NNG_GATEWAY) {
        (void)snprintf(out, size, "libnng and the edge's nng gateway");
    } else if (session->fallback_reason[0] != '\0') {
        (void)snprintf(out, size, "a plain socket (%s)", session->fallback_reason);
    } else {
        (void)snprintf(out, size, "a plain socket");
    }
}

/* session_transport - names the transport of a session's connection. */
#include <stdio.h>

#include "client/lib/session/session.h"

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

/* probe_tcp - whether a TCP port accepts a connection, without blocking. Shell. */
#ifndef FLY_CLIENT_COMMAND_LAB_PROBE_TCP_H
#define FLY_CLIENT_COMMAND_LAB_PROBE_TCP_H

#include <stdbool.h>
#include <stdint.h>

struct probe_tcp {
    int fd;       /* the caller closes it; -1: `error` is known already */
    short events; /* to poll for */
    int error;    /* 0: it has connected; above: an errno; below: a code of getaddrinfo */
};

/* A name is looked up by a thread, which then tries each of its addresses. */
struct probe_tcp probe_tcp_start(const char *host, unsigned port, int64_t timeout_ms);
/* After poll has reported `fd`. Returns the error. */
int probe_tcp_finish(const struct probe_tcp *probe);
/* Whether the error is this computer's, and so says nothing about the machine. */
bool probe_tcp_is_local(int error);
const char *probe_tcp_text(int error);

#endif

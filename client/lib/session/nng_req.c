#include "client/lib/session/nng_req.h"

#include <errno.h>
#include <nng/protocol/reqrep0/req.h>
#include <nng/supplemental/tls/tls.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/feed/sp.h"

static void *close_socket(void *user)
{
    nng_socket *socket = user;

    (void)nng_close(*socket);
    free(socket);
    return NULL;
}

/* libnng 1.5's nng_close may never return while a message is being received. The questions have
 * ended by then, so nobody has to wait with it. */
void nng_req_close(nng_socket socket)
{
    nng_socket *copy = malloc(sizeof *copy);
    pthread_t thread;

    FLY_CHECK(copy != NULL);
    *copy = socket;
    if (pthread_create(&thread, NULL, close_socket, copy) == 0) {
        FLY_CHECK(pthread_detach(thread) == 0);
    } else {
        (void)close_socket(copy); /* its callbacks must end before their memory goes */
    }
}

static int dial_tls(nng_socket socket, const char *url, const char *ca_pem, const char *name)
{
    nng_tls_config *tls = NULL;
    nng_dialer dialer;
    int error = nng_tls_config_alloc(&tls, NNG_TLS_MODE_CLIENT);

    error = error == 0 ? nng_tls_config_ca_chain(tls, ca_pem, NULL) : error;
    error = error == 0 ? nng_tls_config_server_name(tls, name) : error;
    error = error == 0 ? nng_tls_config_auth_mode(tls, NNG_TLS_AUTH_MODE_REQUIRED) : error;
    error = error == 0 ? nng_dialer_create(&dialer, socket, url) : error;
    error = error == 0 ? nng_dialer_set_ptr(dialer, NNG_OPT_TLS_CONFIG, tls) : error;
    error = error == 0 ? nng_dialer_start(dialer, 0) : error;
    if (tls != NULL) {
        nng_tls_config_free(tls);
    }
    return error;
}

/* nng's own dialling ends with the kernel's patience, or says nothing: 0, or an errno. */
static int reach(const char *url, int64_t timeout_ms)
{
    struct pollfd fd = {.fd = -1, .events = POLLOUT};
    struct sp_address at;
    int failure = EINVAL;
    socklen_t size = sizeof failure;

    if (!sp_address_parse(url, &at)) {
        return failure;
    }
    fd.fd = socket(at.kernel.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    failure = connect(fd.fd, (const struct sockaddr *)&at.kernel, at.size) == 0 ? 0 : errno;
    if (failure == EINPROGRESS) {
        failure = poll(&fd, 1, (int)timeout_ms) != 1 ? ETIMEDOUT : 0;
        if (failure == 0 && getsockopt(fd.fd, SOL_SOCKET, SO_ERROR, &failure, &size) != 0) {
            failure = errno;
        }
    }
    if (fd.fd >= 0) {
        (void)close(fd.fd);
    }
    return failure;
}

enum fly_status nng_req_connect(nng_socket *out, const struct nng_way_config *config,
                                struct fly_error *error)
{
    const char *url = config->url + strlen("nng+");
    bool tls = strncmp(url, "tls+", 4) == 0;
    int failure = reach(tls ? url + 4 : url, config->timeout_ms);

    if (failure != 0) {
        return fly_error_set(error, FLY_UNAVAILABLE, "%s: %s", config->url, strerror(failure));
    }
    failure = nng_req0_open(out);
    if (failure != 0) {
        return fly_error_set(error, FLY_RESOURCE_EXHAUSTED, "nng: %s", nng_strerror(failure));
    }
    (void)nng_socket_set_size(*out, NNG_OPT_RECVMAXSZ, NNG_REQ_REPLY_MAX);
    failure = tls ? dial_tls(*out, url, config->ca_pem, config->server_name)
                  : nng_dial(*out, url, NULL, 0);
    if (failure != 0) {
        nng_req_close(*out);
        return fly_error_set(error, FLY_UNAVAILABLE, "%s: %s", config->url, nng_strerror(failure));
    }
    return FLY_OK;
}

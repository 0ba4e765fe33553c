#include "dash/http/tls.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/descriptors.h"
#include "proto/base/list.h"

enum {
    WAY_BYTES = 16 * 1024, /* a record of TLS */
    INSIDE_BYTES = 32 * 1024,
    LINGER_S = 3,
    GROUP_P256 = 23, /* IANA, TLS Supported Groups */
    GROUP_X25519 = 29,
};

struct tls {
    SSL_CTX *context;
    uv_loop_t *loop;
    struct fly_list tunnels;
    uint32_t count;
};

/* What was read at one end and not yet written at the other. */
struct way {
    size_t begin;
    size_t end;
    bool ended;  /* nothing more will be read */
    bool passed; /* and the other end knows */
    char bytes[WAY_BYTES];
};

struct end {
    uv_poll_t poll;
    int fd;
    int wants; /* UV_READABLE, UV_WRITABLE */
};

struct tunnel {
    struct fly_list link;
    struct tls *tls;
    SSL *ssl;
    struct end outside;
    struct end inside;
    int server_fd; /* the other end of `inside`; the server may have closed it */
    struct way in;
    struct way out;
    unsigned closing_s;
    unsigned open; /* polls */
};

static void on_closed(uv_handle_t *handle)
{
    struct tunnel *t = handle->data;

    if (--t->open == 0) {
        free(t);
    }
}

static void tunnel_close(struct tunnel *t)
{
    fly_list_drop(&t->link);
    t->tls->count--;
    uv_close((uv_handle_t *)&t->outside.poll, on_closed);
    uv_close((uv_handle_t *)&t->inside.poll, on_closed);
    SSL_free(t->ssl);
    (void)close(t->outside.fd);
    (void)close(t->inside.fd);
}

/* --- one step at each of four places; above 0: bytes moved; below: the connection is broken --- */

static int ssl_result(struct tunnel *t, int n)
{
    switch (n > 0 ? SSL_ERROR_NONE : SSL_get_error(t->ssl, n)) {
    case SSL_ERROR_NONE:
        return n;
    case SSL_ERROR_WANT_READ:
        t->outside.wants |= UV_READABLE;
        return 0;
    case SSL_ERROR_WANT_WRITE:
        t->outside.wants |= UV_WRITABLE;
        return 0;
    default:
        return -1;
    }
}

static int socket_result(struct tunnel *t, ssize_t n, int wants)
{
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
        t->inside.wants |= wants;
        return 0;
    }
    return (int)n;
}

static int read_outside(struct tunnel *t)
{
    ERR_clear_error();
    int n = SSL_read(t->ssl, t->in.bytes, WAY_BYTES);
    t->in.ended = n <= 0 && SSL_get_error(t->ssl, n) == SSL_ERROR_ZERO_RETURN;
    t->in.begin = 0;
    t->in.end = n > 0 ? (size_t)n : 0;
    return t->in.ended ? 0 : ssl_result(t, n);
}

static int write_outside(struct tunnel *t)
{
    ERR_clear_error();
    int n = ssl_result(
        t, SSL_write(t->ssl, t->out.bytes + t->out.begin, (int)(t->out.end - t->out.begin)));
    t->out.begin += n > 0 ? (size_t)n : 0;
    return n;
}

static int read_inside(struct tunnel *t)
{
    ssize_t got = recv(t->inside.fd, t->out.bytes, WAY_BYTES, 0);
    int n = socket_result(t, got, UV_READABLE);
    t->out.ended = got == 0 || n < 0;
    t->out.begin = 0;
    t->out.end = n > 0 ? (size_t)n : 0;
    return n > 0 ? n : 0;
}

/* To who has had enough nothing more is said, but their answer still leaves. What else comes waits
 * for the loop's next turn: a client that sends faster than we read would keep this one. */
static int write_inside(struct tunnel *t)
{
    size_t left = t->in.end - t->in.begin;
    int n = socket_result(t, send(t->inside.fd, t->in.bytes + t->in.begin, left, MSG_NOSIGNAL),
                          UV_WRITABLE);
    if (n < 0) {
        t->in.begin = t->in.end;
        t->outside.wants |= UV_READABLE;
        return 0;
    }
    t->in.begin += (size_t)n;
    return n;
}

static int step(struct tunnel *t)
{
    int in = t->in.begin < t->in.end ? write_inside(t) : t->in.ended ? 0 : read_outside(t);
    int out = t->out.begin < t->out.end ? write_outside(t) : t->out.ended ? 0 : read_inside(t);

    return in < 0 || out < 0 ? -1 : in + out;
}

static void pass_ends(struct tunnel *t)
{
    if (t->in.ended && !t->in.passed && t->in.begin == t->in.end) {
        t->in.passed = true;
        (void)shutdown(t->inside.fd, SHUT_WR);
    }
    if (t->out.ended && !t->out.passed && t->out.begin == t->out.end) {
        t->out.passed = true;
        (void)SSL_shutdown(t->ssl);
        (void)shutdown(t->outside.fd, SHUT_WR);
    }
}

static void on_ready(uv_poll_t *poll, int status, int events);

static void wait_for(struct end *end)
{
    if (end->wants != 0) {
        FLY_CHECK(uv_poll_start(&end->poll, end->wants, on_ready) == 0);
    } else {
        uv_poll_stop(&end->poll);
    }
}

static void turn(struct tunnel *t)
{
    int moved = 0;

    do {
        t->outside.wants = 0;
        t->inside.wants = 0;
        moved = step(t);
    } while (moved > 0);
    pass_ends(t);
    if (moved < 0 || (t->in.passed && t->out.passed)) {
        tunnel_close(t);
        return;
    }
    wait_for(&t->outside);
    wait_for(&t->inside);
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    turn(poll->data);
}

/* --- beginning and end --- */

static void end_init(struct tunnel *t, struct end *end, uv_loop_t *loop, int fd)
{
    end->fd = fd;
    FLY_CHECK(uv_poll_init(loop, &end->poll, fd) == 0);
    end->poll.data = t;
    t->open++;
}

int tls_open(struct tls *tls, int fd)
{
    int pair[2] = {-1, -1};
    int size = INSIDE_BYTES;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) != 0 ||
        !descriptors_spare(pair[0]) || !descriptors_spare(pair[1])) {
        (void)close(fd);
        if (pair[0] >= 0) {
            (void)close(pair[0]);
            (void)close(pair[1]);
        }
        return -1;
    }
    /* more waits in the server, where it can still be left out */
    (void)setsockopt(pair[0], SOL_SOCKET, SO_SNDBUF, &size, sizeof size);
    (void)setsockopt(pair[1], SOL_SOCKET, SO_SNDBUF, &size, sizeof size);
    struct tunnel *t = calloc(1, sizeof *t);
    FLY_CHECK(t != NULL);
    t->ssl = SSL_new(tls->context);
    FLY_CHECK(t->ssl != NULL && SSL_set_fd(t->ssl, fd) == 1);
    SSL_set_accept_state(t->ssl);
    end_init(t, &t->outside, tls->loop, fd);
    end_init(t, &t->inside, tls->loop, pair[0]);
    t->tls = tls;
    t->server_fd = pair[1];
    tls->count++;
    fly_list_append(&tls->tunnels, &t->link);
    turn(t);
    return pair[1];
}

static bool is_quiet(const struct way *way, const struct end *source)
{
    char byte = 0;

    return way->begin == way->end && recv(source->fd, &byte, 1, MSG_PEEK) <= 0;
}

/* An older tunnel may remember the same descriptor, so the search begins with the newest. */
bool tls_close_if_quiet(struct tls *tls, int fd)
{
    for (struct fly_list *at = tls->tunnels.prev; at != &tls->tunnels; at = at->prev) {
        struct tunnel *t = FLY_CONTAINER(at, struct tunnel, link);
        if (t->server_fd != fd) {
            continue;
        }
        if (!is_quiet(&t->in, &t->outside) || !is_quiet(&t->out, &t->inside)) {
            return false;
        }
        (void)SSL_shutdown(t->ssl);
        tunnel_close(t);
        break;
    }
    return true;
}

uint32_t tls_count(const struct tls *tls)
{
    return tls->count;
}

void tls_tick(struct tls *tls)
{
    struct fly_list *next = NULL;

    for (struct fly_list *at = tls->tunnels.next; at != &tls->tunnels; at = next) {
        struct tunnel *t = FLY_CONTAINER(at, struct tunnel, link);
        next = at->next;
        t->closing_s += t->out.passed;
        if (t->closing_s > LINGER_S) {
            tunnel_close(t);
        }
    }
}

/* The certificate, then those that lead from it to a known one. */
static bool use_chain(SSL_CTX *context, const char *pem)
{
    BIO *bio = BIO_new_mem_buf(pem, -1);
    X509 *next = PEM_read_bio_X509_AUX(bio, NULL, NULL, NULL);
    bool good = next != NULL && SSL_CTX_use_certificate(context, next) == 1;

    X509_free(next);
    while (good && (next = PEM_read_bio_X509(bio, NULL, NULL, NULL)) != NULL) {
        good = SSL_CTX_add1_chain_cert(context, next) == 1;
        X509_free(next);
    }
    /* the end of the text is "no start line"; anything else is a certificate that is none */
    good = good && ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
    BIO_free(bio);
    return good;
}

/* Else OpenSSL asks on the terminal. */
static int no_password(char *out, int size, int writes, void *user)
{
    (void)out;
    (void)size;
    (void)writes;
    (void)user;
    return -1;
}

static bool use_key(SSL_CTX *context, const char *pem)
{
    BIO *bio = BIO_new_mem_buf(pem, -1);
    EVP_PKEY *key = PEM_read_bio_PrivateKey(bio, NULL, no_password, NULL);
    bool good = key != NULL && SSL_CTX_use_PrivateKey(context, key) == 1 &&
                SSL_CTX_check_private_key(context) == 1;

    EVP_PKEY_free(key);
    BIO_free(bio);
    return good;
}

/* Who speaks no HTTP/1.1 is not let in with another protocol. */
static int choose_protocol(SSL *ssl, const unsigned char **out, unsigned char *out_size,
                           const unsigned char *in, unsigned in_size, void *user)
{
    static const unsigned char ours[] = "\x08http/1.1";

    (void)ssl;
    (void)user;
    return SSL_select_next_proto((unsigned char **)(uintptr_t)out, out_size, ours, sizeof ours - 1,
                                 in, in_size) == OPENSSL_NPN_NEGOTIATED
               ? SSL_TLSEXT_ERR_OK
               : SSL_TLSEXT_ERR_NOACK;
}

/* P-384, which some clients name first, takes five times as long as X25519 or P-256: it is for who
 * knows neither. */
static int choose_groups(SSL *ssl, int *alert, void *user)
{
    const unsigned char *groups = NULL; /* their size, then each: RFC 8446, 4.2.7 */
    size_t size = 0;
    bool cheap = SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_supported_groups, &groups, &size) != 1;

    (void)user;
    for (size_t i = 2; !cheap && i + 1 < size; i += 2) {
        int group = groups[i] << 8 | groups[i + 1];
        cheap = group == GROUP_X25519 || group == GROUP_P256;
    }
    if (cheap || SSL_set1_groups_list(ssl, "P-384:P-521") == 1) {
        return SSL_CLIENT_HELLO_SUCCESS;
    }
    *alert = SSL_AD_INTERNAL_ERROR;
    return SSL_CLIENT_HELLO_ERROR;
}

enum fly_status tls_create(struct tls **out, uv_loop_t *loop, const char *cert_pem,
                           const char *key_pem, struct fly_error *error)
{
    struct tls *tls = calloc(1, sizeof *tls);

    FLY_CHECK(tls != NULL);
    fly_list_init(&tls->tunnels);
    tls->loop = loop;
    tls->context = SSL_CTX_new(TLS_server_method());
    FLY_CHECK(tls->context != NULL);
    (void)SSL_CTX_set_min_proto_version(tls->context, TLS1_2_VERSION);
    FLY_CHECK(SSL_CTX_set1_groups_list(tls->context, "X25519:P-256") == 1);
    SSL_CTX_set_client_hello_cb(tls->context, choose_groups, NULL);
    (void)SSL_CTX_set_mode(tls->context, SSL_MODE_ENABLE_PARTIAL_WRITE |
                                             SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                             SSL_MODE_RELEASE_BUFFERS);
    /* who closed their half without a word of TLS is answered all the same */
    (void)SSL_CTX_set_options(tls->context, SSL_OP_IGNORE_UNEXPECTED_EOF);
    SSL_CTX_set_alpn_select_cb(tls->context, choose_protocol, NULL);
    ERR_clear_error();
    bool good = use_chain(tls->context, cert_pem) && use_key(tls->context, key_pem);
    ERR_clear_error();
    if (!good) {
        tls_destroy(tls);
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "dash: the certificate and key are not a matching PEM pair");
    }
    *out = tls;
    return FLY_OK;
}

void tls_destroy(struct tls *tls)
{
    if (tls == NULL) {
        return;
    }
    while (!fly_list_empty(&tls->tunnels)) {
        tunnel_close(FLY_CONTAINER(tls->tunnels.next, struct tunnel, link));
    }
    SSL_CTX_free(tls->context);
    free(tls);
}

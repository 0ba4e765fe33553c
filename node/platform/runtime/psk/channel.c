#include "node/platform/runtime/psk/channel.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/check.h"

enum {
    BUFFER_SIZE = 1 << 18, /* one system call moves many TLS records */
    RECORD_SIZE = 16384,
    RECORD_ROOM = RECORD_SIZE + 1024,
    GREETING_MAX = 256, /* the RPC server's preface and PSK_CHANNEL_ANSWER */
    KEY_UPDATE_BYTES = 1 << 30,
};

enum phase { AWAITS_ANSWER, SHAKES_HANDS, OPEN };

struct buffer {
    size_t start;
    size_t end;
    uint8_t bytes[BUFFER_SIZE];
};

struct psk_channel {
    int fd;
    enum phase phase;
    SSL *ssl;
    uint32_t own_slice;
    uint8_t key[PSK_KEY_SIZE];
    psk_find_key *find_key;
    void *user;
    size_t sealed; /* bytes since the last key update */
    bool blocked;  /* the socket takes nothing more now */
    struct buffer in;
    struct buffer out;
};

/* --- the socket --- */

static int fill(struct psk_channel *c)
{
    struct buffer *in = &c->in;

    memmove(in->bytes, in->bytes + in->start, in->end - in->start);
    in->end -= in->start;
    in->start = 0;
    const ssize_t size = recv(c->fd, in->bytes + in->end, BUFFER_SIZE - in->end, MSG_DONTWAIT);
    if (size < 0) {
        return errno == EAGAIN ? 0 : errno;
    }
    in->end += (size_t)size;
    return size > 0 ? 0 : ECONNRESET;
}

static int flush(struct psk_channel *c)
{
    struct buffer *out = &c->out;

    if (out->start < out->end) {
        const ssize_t size = send(c->fd, out->bytes + out->start, out->end - out->start,
                                  MSG_DONTWAIT | MSG_NOSIGNAL);
        if (size < 0 && errno != EAGAIN) {
            return errno;
        }
        out->start += size > 0 ? (size_t)size : 0;
    }
    c->blocked = out->start < out->end;
    if (!c->blocked) {
        out->start = out->end = 0;
    }
    return 0;
}

static size_t put(struct buffer *b, const void *data, size_t size)
{
    const size_t fits = size < BUFFER_SIZE - b->end ? size : BUFFER_SIZE - b->end;

    memcpy(b->bytes + b->end, data, fits);
    b->end += fits;
    return fits;
}

/* --- OpenSSL reads and writes the two buffers --- */

static int bio_read(BIO *bio, char *out, size_t max, size_t *size)
{
    struct buffer *in = &((struct psk_channel *)BIO_get_data(bio))->in;

    *size = max < in->end - in->start ? max : in->end - in->start;
    memcpy(out, in->bytes + in->start, *size);
    in->start += *size;
    BIO_clear_retry_flags(bio);
    if (*size == 0) {
        BIO_set_retry_read(bio);
    }
    return *size > 0;
}

static int bio_write(BIO *bio, const char *data, size_t size, size_t *written)
{
    *written = put(&((struct psk_channel *)BIO_get_data(bio))->out, data, size);
    BIO_clear_retry_flags(bio);
    if (*written == 0) {
        BIO_set_retry_write(bio);
    }
    return *written > 0;
}

static long bio_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio;
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

static unsigned offer_key(SSL *ssl, const char *hint, char *identity, unsigned identity_max,
                          unsigned char *key, unsigned key_max)
{
    const struct psk_channel *c = SSL_get_app_data(ssl);

    (void)hint;
    FLY_CHECK(key_max >= PSK_KEY_SIZE);
    (void)snprintf(identity, identity_max, "%u", c->own_slice);
    memcpy(key, c->key, PSK_KEY_SIZE);
    return PSK_KEY_SIZE;
}

/* A client may list several identities. Only the first counts, so that it is the one proved. */
static unsigned look_up_key(SSL *ssl, const char *identity, unsigned char *key, unsigned key_max)
{
    struct psk_channel *c = SSL_get_app_data(ssl);
    psk_find_key *find_key = c->find_key;
    char *end = NULL;
    const unsigned long slice = strtoul(identity, &end, 10);

    FLY_CHECK(key_max >= PSK_KEY_SIZE);
    c->find_key = NULL;
    return find_key != NULL && *end == '\0' && slice <= UINT32_MAX &&
                   find_key(c->user, (uint32_t)slice, key)
               ? PSK_KEY_SIZE
               : 0;
}

/* Neither end has or trusts a certificate, so only the key can complete a handshake. */
static SSL *create_session(struct psk_channel *c)
{
    static SSL_CTX *context;
    static BIO_METHOD *method;

    if (context == NULL) {
        context = SSL_CTX_new(TLS_method());
        method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "channel");
        FLY_CHECK(context != NULL && method != NULL &&
                  SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1 &&
                  SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") == 1 &&
                  SSL_CTX_set_num_tickets(context, 0) == 1 &&
                  BIO_meth_set_read_ex(method, bio_read) == 1 &&
                  BIO_meth_set_write_ex(method, bio_write) == 1 &&
                  BIO_meth_set_ctrl(method, bio_control) == 1);
        (void)SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    }
    SSL *ssl = SSL_new(context);
    BIO *bio = BIO_new(method);
    FLY_CHECK(ssl != NULL && bio != NULL && SSL_set_app_data(ssl, c) == 1);
    BIO_set_data(bio, c);
    BIO_set_init(bio, 1);
    SSL_set_bio(ssl, bio, bio);
    return ssl;
}

/* For a call of OpenSSL that has not succeeded. */
static int tls_error(const struct psk_channel *c, int result)
{
    const int error = SSL_get_error(c->ssl, result);

    ERR_clear_error();
    return error == SSL_ERROR_WANT_READ ? 0 : EPROTO;
}

/* --- opening --- */

void psk_channel_prepare(void)
{
    SSL_free(create_session(NULL));
}

int psk_channel_open_socket(const struct in6_addr *address, uint16_t port)
{
    const bool is_v4 = IN6_IS_ADDR_V4MAPPED(address);
    const struct sockaddr_in v4 = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = address->s6_addr32[3]};
    const struct sockaddr_in6 v6 = {
        .sin6_family = AF_INET6, .sin6_port = htons(port), .sin6_addr = *address};
    const struct sockaddr *to = is_v4 ? (const struct sockaddr *)&v4 : (const struct sockaddr *)&v6;
    const int fd =
        socket(is_v4 ? AF_INET : AF_INET6, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd >= 0 && connect(fd, to, is_v4 ? sizeof v4 : sizeof v6) != 0 && errno != EINPROGRESS) {
        const int error = errno;
        (void)close(fd);
        errno = error;
        return -1;
    }
    return fd;
}

static struct psk_channel *begin(int fd, enum phase phase, const char *first_words)
{
    struct psk_channel *c = calloc(1, sizeof *c);

    FLY_CHECK(c != NULL);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    c->fd = fd;
    c->phase = phase;
    c->ssl = create_session(c);
    c->blocked = true;
    (void)put(&c->out, first_words, strlen(first_words));
    return c;
}

struct psk_channel *psk_channel_dial(int fd, const char *marker, uint32_t own_slice,
                                     const uint8_t key[static PSK_KEY_SIZE])
{
    struct psk_channel *c = begin(fd, AWAITS_ANSWER, marker);

    c->own_slice = own_slice;
    memcpy(c->key, key, PSK_KEY_SIZE);
    SSL_set_verify(c->ssl, SSL_VERIFY_PEER, NULL);
    SSL_set_psk_client_callback(c->ssl, offer_key);
    SSL_set_connect_state(c->ssl);
    return c;
}

struct psk_channel *psk_channel_accept(int fd, psk_find_key *find_key, void *user)
{
    struct psk_channel *c = begin(fd, SHAKES_HANDS, PSK_CHANNEL_ANSWER);

    c->find_key = find_key;
    c->user = user;
    SSL_set_psk_server_callback(c->ssl, look_up_key);
    SSL_set_accept_state(c->ssl);
    return c;
}

void psk_channel_destroy(struct psk_channel *c)
{
    SSL_free(c->ssl);
    explicit_bzero(c->key, sizeof c->key);
    free(c);
}

static int await_answer(struct psk_channel *c)
{
    const size_t size = strlen(PSK_CHANNEL_ANSWER);
    struct buffer *in = &c->in;

    if (in->end >= size && memcmp(in->bytes + in->end - size, PSK_CHANNEL_ANSWER, size) == 0) {
        in->end = 0;
        c->phase = SHAKES_HANDS;
    }
    return in->end <= GREETING_MAX ? 0 : EPROTO;
}

int psk_channel_handshake(struct psk_channel *c)
{
    int error = fill(c);

    if (error == 0 && c->phase == AWAITS_ANSWER) {
        error = await_answer(c);
    }
    if (error == 0 && c->phase == SHAKES_HANDS) {
        const int result = SSL_do_handshake(c->ssl);
        if (result != 1) {
            error = tls_error(c, result);
        } else if (SSL_session_reused(c->ssl) == 1) { /* OpenSSL's name for a pre-shared key */
            c->phase = OPEN;
        } else {
            error = EPROTO;
        }
    }
    return error != 0 ? error : flush(c);
}

bool psk_channel_is_open(const struct psk_channel *c)
{
    return c->phase == OPEN;
}

bool psk_channel_waits_to_write(const struct psk_channel *c)
{
    return c->blocked;
}

/* --- bytes --- */

int psk_channel_receive(struct psk_channel *c, psk_deliver *deliver, void *user)
{
    uint8_t record[RECORD_SIZE];

    int error = fill(c);
    while (error == 0 && c->in.start < c->in.end) {
        const int size = SSL_read(c->ssl, record, sizeof record);
        if (size <= 0) {
            return tls_error(c, size);
        }
        error = deliver(user, (struct fly_bytes){record, (size_t)size}) ? 0 : EPROTO;
    }
    return error;
}

/* Encrypts as many records as the buffer has room for. */
static int seal(struct psk_channel *c, struct fly_bytes *waiting)
{
    while (waiting->size > 0 && BUFFER_SIZE - c->out.end >= RECORD_ROOM) {
        const size_t size = waiting->size < RECORD_SIZE ? waiting->size : RECORD_SIZE;
        if (c->sealed >= KEY_UPDATE_BYTES && /* RFC 8446, 5.5 */
            SSL_key_update(c->ssl, SSL_KEY_UPDATE_NOT_REQUESTED) == 1) {
            c->sealed = 0;
        }
        if (SSL_write(c->ssl, waiting->data, (int)size) != (int)size) {
            ERR_clear_error();
            return EPROTO;
        }
        c->sealed += size;
        waiting->data += size;
        waiting->size -= size;
    }
    return 0;
}

int psk_channel_send(struct psk_channel *c, struct fly_bytes *waiting)
{
    int error = 0;

    do {
        error = seal(c, waiting);
        error = error != 0 ? error : flush(c);
    } while (error == 0 && !c->blocked && waiting->size > 0);
    return error;
}

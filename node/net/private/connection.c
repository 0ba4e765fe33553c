#include "node/net/private/connection.h"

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
    GREETING_MAX = 256, /* the RPC server's preface and CONNECTION_ANSWER */
    RELAY_BATCH = 64,
    KEY_UPDATE_BYTES = 1 << 30,
    IDLE_S = 2,
    UNACKNOWLEDGED_MS = 5000,
};

enum phase { AWAITS_ANSWER, SHAKES_HANDS, OPEN };

struct buffer {
    size_t start;
    size_t end;
    uint8_t bytes[BUFFER_SIZE];
};

struct connection {
    int fd;
    enum phase phase;
    SSL *ssl; /* NULL: a relay */
    uint32_t own_slice;
    uint8_t key[CARRIER_KEY_SIZE];
    connection_find_key *find_key;
    void *user;
    size_t sealed; /* bytes since the last key update */
    bool blocked;  /* the socket takes nothing more now */
    struct packet_reader reader;
    struct buffer in;
    struct buffer out;
};

/* --- the socket --- */

static int fill(struct connection *c)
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

static int flush(struct connection *c)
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

/* The kernel notices a host that has lost its power, also while no replica sends. */
static void tune(int fd)
{
    static const struct {
        int level;
        int name;
        int value;
    } options[] = {{IPPROTO_TCP, TCP_NODELAY, 1},
                   {SOL_SOCKET, SO_KEEPALIVE, 1},
                   {IPPROTO_TCP, TCP_KEEPIDLE, IDLE_S},
                   {IPPROTO_TCP, TCP_KEEPINTVL, 1},
                   {IPPROTO_TCP, TCP_USER_TIMEOUT, UNACKNOWLEDGED_MS}};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(options); i++) {
        (void)setsockopt(fd, options[i].level, options[i].name, &options[i].value, sizeof(int));
    }
}

/* --- OpenSSL reads and writes the two buffers --- */

static int bio_read(BIO *bio, char *out, size_t max, size_t *size)
{
    struct buffer *in = &((struct connection *)BIO_get_data(bio))->in;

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
    *written = put(&((struct connection *)BIO_get_data(bio))->out, data, size);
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
    const struct connection *c = SSL_get_app_data(ssl);

    (void)hint;
    FLY_CHECK(key_max >= CARRIER_KEY_SIZE);
    (void)snprintf(identity, identity_max, "%u", c->own_slice);
    memcpy(key, c->key, CARRIER_KEY_SIZE);
    return CARRIER_KEY_SIZE;
}

/* A client may list several identities. Only the first counts, so that it is the one proved. */
static unsigned look_up_key(SSL *ssl, const char *identity, unsigned char *key, unsigned key_max)
{
    struct connection *c = SSL_get_app_data(ssl);
    connection_find_key *find_key = c->find_key;
    char *end = NULL;
    const unsigned long slice = strtoul(identity, &end, 10);

    FLY_CHECK(key_max >= CARRIER_KEY_SIZE);
    c->find_key = NULL;
    return find_key != NULL && *end == '\0' && slice <= UINT32_MAX &&
                   find_key(c->user, (uint32_t)slice, key)
               ? CARRIER_KEY_SIZE
               : 0;
}

/* Neither end has or trusts a certificate, so only the key can complete a handshake. */
static SSL *create_session(struct connection *c)
{
    static SSL_CTX *context;
    static BIO_METHOD *method;

    if (context == NULL) {
        context = SSL_CTX_new(TLS_method());
        method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "carrier");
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
static int tls_error(const struct connection *c, int result)
{
    const int error = SSL_get_error(c->ssl, result);

    ERR_clear_error();
    return error == SSL_ERROR_WANT_READ ? 0 : EPROTO;
}

/* --- opening --- */

int connection_open_socket(const struct in6_addr *address, uint16_t port)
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

struct connection *connection_relay(int fd)
{
    struct connection *c = calloc(1, sizeof *c);

    FLY_CHECK(c != NULL);
    c->fd = fd;
    c->phase = OPEN;
    return c;
}

static struct connection *begin(int fd, enum phase phase, const char *first_words)
{
    struct connection *c = connection_relay(fd);

    tune(fd);
    c->phase = phase;
    c->ssl = create_session(c);
    c->blocked = true;
    (void)put(&c->out, first_words, strlen(first_words));
    return c;
}

struct connection *connection_dial(int fd, uint32_t own_slice,
                                   const uint8_t key[static CARRIER_KEY_SIZE])
{
    struct connection *c = begin(fd, AWAITS_ANSWER, CARRIER_MARKER);

    c->own_slice = own_slice;
    memcpy(c->key, key, CARRIER_KEY_SIZE);
    SSL_set_verify(c->ssl, SSL_VERIFY_PEER, NULL);
    SSL_set_psk_client_callback(c->ssl, offer_key);
    SSL_set_connect_state(c->ssl);
    return c;
}

struct connection *connection_accept(int fd, connection_find_key *find_key, void *user)
{
    struct connection *c = begin(fd, SHAKES_HANDS, CONNECTION_ANSWER);

    c->find_key = find_key;
    c->user = user;
    SSL_set_psk_server_callback(c->ssl, look_up_key);
    SSL_set_accept_state(c->ssl);
    return c;
}

void connection_destroy(struct connection *c)
{
    SSL_free(c->ssl);
    explicit_bzero(c->key, sizeof c->key);
    free(c);
}

static int await_answer(struct connection *c)
{
    const size_t size = strlen(CONNECTION_ANSWER);
    struct buffer *in = &c->in;

    if (in->end >= size && memcmp(in->bytes + in->end - size, CONNECTION_ANSWER, size) == 0) {
        in->end = 0;
        c->phase = SHAKES_HANDS;
    }
    return in->end <= GREETING_MAX ? 0 : EPROTO;
}

int connection_handshake(struct connection *c)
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

bool connection_is_open(const struct connection *c)
{
    return c->phase == OPEN;
}

bool connection_waits_to_write(const struct connection *c)
{
    return c->blocked;
}

/* --- frames --- */

static int receive_relayed(struct connection *c, connection_deliver *deliver, void *user)
{
    for (int i = 0; i < RELAY_BATCH; i++) {
        const ssize_t size = recv(c->fd, c->in.bytes, PACKET_FRAME_MAX, MSG_DONTWAIT);
        if (size <= 0) {
            return size == 0 ? ECONNRESET : errno == EAGAIN ? 0 : errno;
        }
        deliver(user, (struct fly_bytes){c->in.bytes, (size_t)size});
    }
    return 0;
}

int connection_receive(struct connection *c, connection_deliver *deliver, void *user)
{
    uint8_t record[RECORD_SIZE];

    if (c->ssl == NULL) {
        return receive_relayed(c, deliver, user);
    }
    int error = fill(c);
    while (error == 0 && c->in.start < c->in.end) {
        const int size = SSL_read(c->ssl, record, sizeof record);
        if (size <= 0) {
            return tls_error(c, size);
        }
        struct fly_bytes in = {record, (size_t)size};
        struct fly_bytes frame;
        enum packet_result result = PACKET_MORE;
        while ((result = packet_read(&c->reader, &in, &frame)) == PACKET_FRAME) {
            deliver(user, frame);
        }
        error = result == PACKET_BROKEN ? EPROTO : 0;
    }
    return error;
}

static int send_relayed(struct connection *c, struct queue *queue)
{
    struct fly_bytes waiting;

    c->blocked = false;
    while ((waiting = queue_waiting(queue)).size > 0) {
        const size_t size = packet_get_prefix(waiting.data);
        if (send(c->fd, waiting.data + PACKET_PREFIX_SIZE, size, MSG_DONTWAIT | MSG_NOSIGNAL) < 0) {
            c->blocked = true;
            return errno == EAGAIN ? 0 : errno;
        }
        queue_remove(queue, PACKET_PREFIX_SIZE + size);
    }
    return 0;
}

/* Encrypts as many records as the buffer has room for. */
static int seal(struct connection *c, struct queue *queue)
{
    struct fly_bytes waiting;

    while ((waiting = queue_waiting(queue)).size > 0 && BUFFER_SIZE - c->out.end >= RECORD_ROOM) {
        const size_t size = waiting.size < RECORD_SIZE ? waiting.size : RECORD_SIZE;
        if (c->sealed >= KEY_UPDATE_BYTES && /* RFC 8446, 5.5 */
            SSL_key_update(c->ssl, SSL_KEY_UPDATE_NOT_REQUESTED) == 1) {
            c->sealed = 0;
        }
        if (SSL_write(c->ssl, waiting.data, (int)size) != (int)size) {
            ERR_clear_error();
            return EPROTO;
        }
        c->sealed += size;
        queue_remove(queue, size);
    }
    return 0;
}

int connection_send(struct connection *c, struct queue *queue)
{
    int error = 0;

    if (c->ssl == NULL) {
        return send_relayed(c, queue);
    }
    do {
        error = seal(c, queue);
        error = error != 0 ? error : flush(c);
    } while (error == 0 && !c->blocked && queue_waiting(queue).size > 0);
    return error;
}

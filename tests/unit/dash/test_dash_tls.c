/*
 * Tests of the dash over https: the chain it shows, what it adds to its answers, a WebSocket.
 */
#include "tests/unit/support/dash_fixture.h"

#include <openssl/pem.h>
#include <openssl/ssl.h>

#include "node/statedir/x509.h"
#include "proto/base/clock.h"

enum { CONNECTIONS_MAX = 4 };

static struct x509_authority ca;
static struct x509_authority issuer;
static char key[X509_KEY_TEXT_SIZE];
static char chain[X509_CERT_TEXT_SIZE];
static struct dash *dash;
static SSL_CTX *client;

static void make_chain(void)
{
    struct fly_error error = {0};
    struct x509_spki spki;
    int64_t now_ms = fly_clock_wall_ms();
    int64_t ends_ms = now_ms + 3600000;
    assert_int_equal(x509_key_make(ca.key, &error), FLY_OK);
    assert_int_equal(x509_ca_make(&ca, "test", now_ms, ends_ms, &error), FLY_OK);
    assert_int_equal(x509_key_make(issuer.key, &error), FLY_OK);
    assert_int_equal(x509_key_spki(issuer.key, &spki, &error), FLY_OK);
    assert_int_equal(
        x509_issuer_make(&ca, &spki, "test", now_ms, ends_ms, issuer.certificate, &error), FLY_OK);
    assert_int_equal(x509_key_make(key, &error), FLY_OK);
    assert_int_equal(x509_key_spki(key, &spki, &error), FLY_OK);
    assert_int_equal(x509_node_make(&issuer, &spki, "n1", now_ms, ends_ms, chain, &error), FLY_OK);
}

/* Files as other programs write them: with words and parameters before what counts. */
static int setup(void **state)
{
    static char told_chain[X509_CERT_TEXT_SIZE + 64];
    static char told_key[X509_KEY_TEXT_SIZE + 128];
    struct dash_config config = fixture_config();
    (void)state;
    make_chain();
    snprintf(told_chain, sizeof told_chain, "subject=CN = n1\n\n%s\n", chain);
    snprintf(told_key, sizeof told_key,
             "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n%s",
             key);
    config.cert_pem = told_chain;
    config.key_pem = told_key;
    config.connections_max = CONNECTIONS_MAX;
    dash = fixture_dash(&config);
    client = SSL_CTX_new(TLS_client_method());
    FLY_CHECK(client != NULL);
    BIO *bio = BIO_new_mem_buf(ca.certificate, -1);
    X509 *root = PEM_read_bio_X509(bio, NULL, NULL, NULL);
    FLY_CHECK(root != NULL);
    X509_STORE_add_cert(SSL_CTX_get_cert_store(client), root);
    X509_free(root);
    BIO_free(bio);
    SSL_CTX_set_verify(client, SSL_VERIFY_PEER, NULL);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    SSL_CTX_free(client);
    dash_destroy(dash);
    return 0;
}

static void ask(const char *request, char *out, size_t max)
{
    struct browser b = browser_dial(dash, 0);
    SSL *ssl = SSL_new(client);
    SSL_set_fd(ssl, b.fd);
    assert_int_equal(SSL_connect(ssl), 1);
    assert_int_equal(SSL_get_verify_result(ssl), X509_V_OK);
    assert_int_equal(SSL_write(ssl, request, (int)strlen(request)), strlen(request));
    size_t size = 0;
    out[0] = '\0';
    while (strstr(out, "\r\n\r\n") == NULL) {
        int n = SSL_read(ssl, out + size, (int)(max - 1 - size));
        assert_true(n > 0);
        size += (size_t)n;
        out[size] = '\0';
    }
    SSL_free(ssl);
    browser_hang_up(&b);
}

static void test_answers(void **state)
{
    char out[8192];
    (void)state;
    ask("POST /v1/session HTTP/1.1\r\nHost: a\r\nContent-Length: 16\r\n\r\n{\"token\":\"good\"}",
        out, sizeof out);
    assert_int_equal(strncmp(out, "HTTP/1.1 200 ", 13), 0);
    /* it would count for every other port of this host */
    assert_null(strcasestr(out, "strict-transport-security"));
    assert_non_null(strstr(out, "; HttpOnly; SameSite=Strict; Path=/; Secure\r\n"));
    ask("GET /v1/live HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
        "Authorization: Bearer good\r\nSec-WebSocket-Version: 13\r\n"
        "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n",
        out, sizeof out);
    assert_int_equal(strncmp(out, "HTTP/1.1 101 ", 13), 0);
}

/* What is no TLS gets no answer, and nobody else notices. */
static void test_plain_text(void **state)
{
    char out[8192];
    struct browser b = browser_dial(dash, 0);
    (void)state;
    browser_send(&b, "GET / HTTP/1.1\r\nHost: a\r\n\r\n", 27);
    while (browser_read(&b)) {
        assert_null(memmem(b.bytes, b.size, "HTTP/1.1 2", 10));
    }
    browser_hang_up(&b);
    ask("GET /v1/session HTTP/1.1\r\nHost: a\r\n\r\n", out, sizeof out);
    assert_int_equal(strncmp(out, "HTTP/1.1 401 ", 13), 0);
}

/* Bits of the curve's key that the dash chose for a client with these. */
static int curve_for(const char *groups)
{
    struct browser b = browser_dial(dash, 0);
    SSL *ssl = SSL_new(client);
    EVP_PKEY *key_of_server = NULL;
    assert_int_equal(SSL_set1_groups_list(ssl, groups), 1);
    SSL_set_fd(ssl, b.fd);
    assert_int_equal(SSL_connect(ssl), 1);
    assert_int_equal(SSL_get_server_tmp_key(ssl, &key_of_server), 1);
    int bits = EVP_PKEY_bits(key_of_server);
    EVP_PKEY_free(key_of_server);
    SSL_free(ssl);
    browser_hang_up(&b);
    return bits;
}

/* A handshake takes no more of the dash than it must, whatever the client would like best; who may
 * use the costly curves alone is served all the same. */
static void test_curves(void **state)
{
    (void)state;
    assert_int_equal(curve_for("P-384:P-256"), 256);
    assert_int_equal(curve_for("P-384:P-521"), 384);
    assert_int_equal(curve_for("P-521"), 521);
}

static void test_old_protocols(void **state)
{
    struct browser b = browser_dial(dash, 0);
    SSL *ssl = SSL_new(client);
    (void)state;
    SSL_set_security_level(ssl, 0);
    assert_int_equal(SSL_set_min_proto_version(ssl, TLS1_VERSION), 1);
    assert_int_equal(SSL_set_max_proto_version(ssl, TLS1_1_VERSION), 1);
    SSL_set_fd(ssl, b.fd);
    assert_int_not_equal(SSL_connect(ssl), 1);
    SSL_free(ssl);
    browser_hang_up(&b);
}

/* Who has had their answer and stays takes a place until they are left. */
static void test_who_stays_counts(void **state)
{
    static const char request[] = "GET /v1/session HTTP/1.1\r\nHost: a\r\n\r\n";
    struct browser stay[CONNECTIONS_MAX];
    SSL *ssl[CONNECTIONS_MAX];
    char out[8192];
    (void)state;
    for (size_t i = 0; i < CONNECTIONS_MAX; i++) {
        stay[i] = browser_dial(dash, 0);
        ssl[i] = SSL_new(client);
        SSL_set_fd(ssl[i], stay[i].fd);
        assert_int_equal(SSL_connect(ssl[i]), 1);
        assert_int_equal(SSL_write(ssl[i], request, sizeof request - 1), sizeof request - 1);
        while (SSL_read(ssl[i], out, sizeof out) > 0) {
        }
    }
    struct browser more = browser_dial(dash, 0);
    assert_false(browser_read(&more));
    browser_hang_up(&more);
    for (size_t i = 0; i < CONNECTIONS_MAX; i++) {
        SSL_free(ssl[i]);
        browser_hang_up(&stay[i]);
    }
}

/* Sends HEAD, and returns whether a response arrives. */
static bool is_served(SSL *ssl)
{
    static const char request[] =
        "HEAD /v1/session HTTP/1.1\r\nHost: a\r\nConnection: keep-alive\r\n\r\n";
    char out[8192];

    return SSL_write(ssl, request, sizeof request - 1) > 0 && SSL_read(ssl, out, sizeof out) > 13 &&
           memcmp(out, "HTTP/1.1 401 ", 13) == 0;
}

/* The clients neither read nor close while they are idle, as in a pool of connections. */
static void test_idle_connections_make_room(void **state)
{
    enum { COUNT = 3 * CONNECTIONS_MAX };
    struct browser all[COUNT];
    SSL *ssl[COUNT];
    char byte = 0;
    (void)state;
    for (size_t i = 0; i < COUNT; i++) {
        all[i] = browser_dial(dash, 0);
        ssl[i] = SSL_new(client);
        SSL_set_fd(ssl[i], all[i].fd);
        assert_int_equal(SSL_connect(ssl[i]), 1);
        assert_true(is_served(ssl[i]));
    }
    for (size_t i = 0; i < COUNT; i++) {
        if (i < COUNT - CONNECTIONS_MAX) {
            assert_int_equal(SSL_get_error(ssl[i], SSL_read(ssl[i], &byte, 1)),
                             SSL_ERROR_ZERO_RETURN);
        } else {
            assert_true(is_served(ssl[i]));
        }
        SSL_free(ssl[i]);
        browser_hang_up(&all[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_answers, setup, teardown),
        cmocka_unit_test_setup_teardown(test_plain_text, setup, teardown),
        cmocka_unit_test_setup_teardown(test_curves, setup, teardown),
        cmocka_unit_test_setup_teardown(test_old_protocols, setup, teardown),
        cmocka_unit_test_setup_teardown(test_who_stays_counts, setup, teardown),
        cmocka_unit_test_setup_teardown(test_idle_connections_make_room, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

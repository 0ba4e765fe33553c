/*
 * request: heads in a table; then what ordinary clients and proxies send, to a real dash
 * (dash_fixture.h).
 */
#include "tests/unit/support/dash_fixture.h"

#include "dash/http/request.h"

#define LINE "GET / HTTP/1.1\r\n"
#define WORDS "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static unsigned read_head(const char *head, struct request *out, struct request_fault *fault,
                          char room[static 2048])
{
    size_t size = strlen(head);

    assert_true(size < 2048);
    assert_int_equal(request_head_size(head, size), size);
    memcpy(room, head, size + 1);
    return request_read(out, room, size, fault) ? 200 : fault->status;
}

static void test_heads(void **state)
{
    static const struct {
        const char *what;
        const char *head;
        unsigned status; /* 200: it is taken, and */
        enum request_field field;
        const char *value;
    } rows[] = {
        {"no lines", LINE "\r\n", 200, REQUEST_HOST, ""},
        {"line feeds alone", "GET / HTTP/1.0\nHost: a\n\n", 200, REQUEST_HOST, "a"},
        {"blanks around", LINE "HOST:\t a b \t\r\n\r\n", 200, REQUEST_HOST, "a b"},
        {"names that begin like others", LINE "Ho: x\r\nHosts: y\r\nHost: a\r\n\r\n", 200,
         REQUEST_HOST, "a"},
        {"another scheme before ours",
         LINE "Authorization: Basic eA==\r\nAuthorization: bearer t\r\n\r\n", 200,
         REQUEST_AUTHORIZATION, "bearer t"},
        {"another scheme alone", LINE "Authorization: Basic eA==\r\n\r\n", 200,
         REQUEST_AUTHORIZATION, ""},
        {"ours in the second line of cookies", LINE "Cookie: a=b\r\nCookie: flylight=c\r\n\r\n",
         200, REQUEST_COOKIE, "flylight=c"},
        {"ours in the first", LINE "Cookie: flylight=c\r\nCookie: a=b\r\n\r\n", 200, REQUEST_COOKIE,
         "flylight=c"},
        {"a key without a text", LINE "Idempotency-Key:\r\n\r\n", 200, REQUEST_IDEMPOTENCY_KEY,
         " "},
        {"a list in two lines", LINE "Accept-Encoding: gzip\r\nAccept-Encoding: br\r\n\r\n", 200,
         REQUEST_ACCEPT_ENCODING, "gzip"},
        {"the same host twice", LINE "Host: a\r\nHost: a\r\n\r\n", 200, REQUEST_HOST, "a"},
        {"two hosts", LINE "Host: a\r\nHost: b\r\n\r\n", 400, 0, NULL},
        {"two lengths", LINE "Content-Length: 1\r\nContent-Length: 2\r\n\r\n", 400, 0, NULL},
        {"a folded line", LINE "Host: a\r\n b\r\n\r\n", 400, 0, NULL},
        {"a blank before the colon", LINE "Host : a\r\n\r\n", 400, 0, NULL},
        {"no colon", LINE "Host\r\n\r\n", 400, 0, NULL},
        {"an empty line before", "\r\n" LINE "Host: a\r\n\r\n", 200, REQUEST_HOST, "a"},
        {"empty lines alone", "\r\n\r\n", 400, 0, NULL},
        {"chunks", LINE "Transfer-Encoding: Chunked\r\n\r\n", 200, REQUEST_TRANSFER_ENCODING,
         "Chunked"},
        {"chunks of something packed", LINE "Transfer-Encoding: gzip, chunked\r\n\r\n", 411, 0,
         NULL},
        {"chunks and a length", LINE "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n", 411,
         0, NULL},
        {"a length with a sign", LINE "Content-Length: +1\r\n\r\n", 400, 0, NULL},
        {"a length past all numbers", LINE "Content-Length: 99999999999999999999\r\n\r\n", 413, 0,
         NULL},
        {"HTTP/2 without a word before", "PRI * HTTP/2.0\r\n\r\n", 400, 0, NULL},
        {"one that nobody knows", "BREW / HTTP/1.1\r\n\r\n", 501, 0, NULL},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct request request;
        struct request_fault fault = {0};
        char room[2048];
        unsigned status = read_head(rows[i].head, &request, &fault, room);
        if (status != rows[i].status ||
            (status == 200 && strcmp(request.fields[rows[i].field], rows[i].value) != 0)) {
            fail_msg("%s: %u %s", rows[i].what, status, fault.message);
        }
    }
}

static void test_paths(void **state)
{
    static const char *const rows[][2] = {
        {"/", "/"},
        {"/a", "/a"},
        {"/a/", "/a/"},
        {"//a///b", "/a/b"},
        {"/./a/.", "/a/"},
        {"/a/../b", "/b"},
        {"/a/..", "/"},
        {"/../../a", "/a"},
        {"/.a/..b", "/.a/..b"},
        {"/%61%2Fb", "/a/b"},
        {"/%2e%2e/a", "/a"},
        {"/a+b", "/a+b"},
        {"http://h:1/a", "/a"},
        {"https://h", "/"},
        {"http://h?region=/a", "/"},
        {"/%4A", "/J"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct request request;
        struct request_fault fault = {0};
        char room[2048];
        char head[128];
        (void)snprintf(head, sizeof head, "GET %s HTTP/1.1\r\n\r\n", rows[i][0]);
        assert_int_equal(read_head(head, &request, &fault, room), 200);
        assert_string_equal(request.path, rows[i][1]);
    }
}

/* In pieces of `piece` bytes. */
static void take_chunks(const char *what, const char *sent, size_t piece, const char *expected)
{
    struct request request = {.chunk = CHUNK_SIZE};
    struct request_fault fault = {0};
    enum request_body body = REQUEST_BODY_MORE;
    char room[REQUEST_BODY_ROOM] = "";
    size_t size = 0;

    for (size_t at = 0; at < strlen(sent) && body == REQUEST_BODY_MORE; at += piece) {
        size_t n = strlen(sent) - at < piece ? strlen(sent) - at : piece;
        memcpy(room + size, sent + at, n);
        size += n;
        body = request_take_body(&request, room, &size, &fault);
    }
    if (body != (expected != NULL ? REQUEST_BODY_WHOLE : REQUEST_BODY_REFUSED) ||
        (expected != NULL && (request.body_size != strlen(expected) ||
                              memcmp(room, expected, strlen(expected)) != 0))) {
        fail_msg("%s, %zu at a time: %d %.*s %s", what, piece, (int)body, (int)request.body_size,
                 room, fault.message);
    }
}

static void test_chunks(void **state)
{
    static const struct {
        const char *what;
        const char *sent;
        const char *body; /* NULL: it is refused */
    } rows[] = {
        {"nothing", "0\r\n\r\n", ""},
        {"one", "5\r\nhello\r\n0\r\n\r\n", "hello"},
        {"several", "1\r\nh\r\nA\r\nello, worl\r\n1\r\nd\r\n0\r\n\r\n", "hello, world"},
        {"line ends in the data", "4\r\n\r\n\r\n\r\n0\r\n\r\n", "\r\n\r\n"},
        {"an extension", "5;a=\"b\"\r\nhello\r\n000 \r\n\r\n", "hello"},
        {"lines behind the last", "2\r\nhi\r\n0\r\nA: b\r\nC: d\r\n\r\n", "hi"},
        {"line feeds alone", "2\nhi\n0\n\n", "hi"},
        {"a return inside a size", "2\r0\r\nhi\r\n0\r\n\r\n", NULL},
        {"no size", "\r\nhello\r\n0\r\n\r\n", NULL},
        {"a size with a sign", "+5\r\nhello\r\n0\r\n\r\n", NULL},
        {"a size like none", "0x5\r\nhello\r\n0\r\n\r\n", NULL},
        {"more than its size", "4\r\nhello\r\n0\r\n\r\n", NULL},
        {"more than a body may be", "4001\r\nhello", NULL},
        {"much more than that", "ffffffffffffffffffffff\r\nhello", NULL},
        {"a line without end", WORDS WORDS WORDS WORDS WORDS, NULL},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        for (size_t piece = 1; piece < 8; piece++) {
            take_chunks(rows[i].what, rows[i].sent, piece, rows[i].body);
        }
        take_chunks(rows[i].what, rows[i].sent, strlen(rows[i].sent), rows[i].body);
    }
}

static void test_long_lines_between_chunks(void **state)
{
    static const size_t pieces[] = {1, 7, 300, REQUEST_CHUNK_ROOM, HTTP_BODY_MAX};
    static char sent[REQUEST_HEAD_MAX + 64];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(pieces); i++) {
        for (int excess = 0; excess <= 1; excess++) {
            const int size = REQUEST_HEAD_MAX - 2 + excess;
            (void)snprintf(sent, sizeof sent, "2;%0*d\r\nhi\r\n0\r\n\r\n", size, 0);
            take_chunks("a long extension", sent, pieces[i], excess == 0 ? "hi" : NULL);
            (void)snprintf(sent, sizeof sent, "2\r\nhi\r\n0\r\nA:%0*d\r\n\r\n", size, 0);
            take_chunks("a long trailer", sent, pieces[i], excess == 0 ? "hi" : NULL);
        }
    }
}

/* --- a real dash --- */

static struct dash *dash;

static int setup(void **state)
{
    struct dash_config config = fixture_config();

    (void)state;
    dash = fixture_dash(&config);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    dash_destroy(dash);
    return 0;
}

static void test_ordinary_clients(void **state)
{
    static char cookies[60 * 1024] = "Cookie: ";
    static char ticket[6000] = "Authorization: Negotiate ";
    const struct {
        const char *what;
        const char *headers;
    } rows[] = {
        {"Java's client asks for HTTP/2",
         "Connection: Upgrade, HTTP2-Settings\r\nHTTP2-Settings: AAEAAEAAAAIAAAABAAMAAABk\r\n"
         "Upgrade: h2c\r\n"},
        {"a proxy that asked for a password", "Authorization: Basic dXNlcjp3b3Jk\r\n"},
        {"names that begin like known ones", "X-Auth: a\r\nUser: b\r\nAccept-: c\r\nX-Real: d\r\n"},
        {"60 KB of other programs' cookies", cookies},
        {"a ticket of Kerberos for a proxy", ticket},
    };
    char own[256];

    (void)state;
    memset(cookies + 8, 'a', sizeof cookies - 11);
    memcpy(cookies + sizeof cookies - 3, "\r\n", 3);
    memset(ticket + strlen(ticket), 'a', sizeof ticket - 3 - strlen(ticket));
    memcpy(ticket + sizeof ticket - 3, "\r\n", 3);
    dash_sign_in(dash, "good", own, sizeof own);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        static char headers[62 * 1024];
        (void)snprintf(headers, sizeof headers, "%s%s", rows[i].headers, own);
        unsigned status = dash_ask(dash, "GET", "/v1/session", headers, NULL, NULL);
        if (status != 200) {
            fail_msg("%s: %u", rows[i].what, status);
        }
    }
}

static void test_waits_with_its_body(void **state)
{
    static const char head[] = "POST /v1/session HTTP/1.1\r\nHost: a\r\nContent-Length: 16\r\n"
                               "Expect: 100-continue\r\n\r\n";
    struct browser b = browser_dial(dash, 0);
    struct answer a;

    (void)state;
    browser_send(&b, head, sizeof head - 1);
    assert_true(browser_answer(&b, false, &a));
    assert_int_equal(a.status, 100);
    free(a.body);
    browser_send(&b, "{\"token\":\"good\"}", 16);
    assert_true(browser_answer(&b, true, &a));
    assert_int_equal(a.status, 200);
    free(a.body);
    browser_hang_up(&b);
}

/* Node's http.request sends chunks, unless it is told the length. */
static void test_body_in_chunks(void **state)
{
    static const char head[] = "POST /v1/session HTTP/1.1\r\nHost: a\r\n"
                               "Transfer-Encoding: chunked\r\nExpect: 100-continue\r\n\r\n";
    struct browser b = browser_dial(dash, 0);
    struct answer a;

    (void)state;
    browser_send(&b, head, sizeof head - 1);
    assert_true(browser_answer(&b, false, &a));
    assert_int_equal(a.status, 100);
    free(a.body);
    browser_send(&b, "9\r\n{\"token\":\r\n", 14);
    browser_send(&b, "6\r\n\"good\"\r\n1\r\n}\r\n0\r\n\r\n", 22);
    assert_true(browser_answer(&b, true, &a));
    assert_int_equal(a.status, 200);
    free(a.body);
    browser_hang_up(&b);
}

/* Browsers leave the usual port out of Origin; proxies may put it into Host. */
static void test_usual_ports(void **state)
{
    static const struct {
        const char *host;
        const char *origin;
        unsigned status;
    } rows[] = {
        {"a.test:443", "https://a.test", 200},
        {"a.test:80", "http://a.test", 200},
        {"a.test", "https://a.test", 200},
        {"a.test:80", "https://a.test", 403},
        {"a.test:8080", "http://a.test", 403},
        {"a.test.evil:80", "http://a.test", 403},
        {":80", "http://", 403},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        char request[256];
        struct browser b = browser_dial(dash, 0);
        struct answer a;
        int size = snprintf(request, sizeof request,
                            "POST /v1/session HTTP/1.1\r\nHost: %s\r\nOrigin: %s\r\n"
                            "Content-Length: 16\r\n\r\n{\"token\":\"good\"}",
                            rows[i].host, rows[i].origin);
        browser_send(&b, request, (size_t)size);
        assert_true(browser_answer(&b, true, &a));
        if (a.status != rows[i].status) {
            fail_msg("%s, %s: %u", rows[i].host, rows[i].origin, a.status);
        }
        free(a.body);
        browser_hang_up(&b);
    }
}

/* Whoever is still sending reads why, too: the connection is not cut. */
static void test_too_large(void **state)
{
    static const char *const rows[][2] = {
        {"POST /v1/session HTTP/1.1\r\nContent-Length: 1000000\r\n\r\n", "HTTP/1.1 413 "},
        {"GET / HTTP/1.1\r\nX: ", "HTTP/1.1 431 "},
    };
    static char more[1000000];

    (void)state;
    memset(more, 'x', sizeof more);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct browser b = browser_dial(dash, 0);
        browser_send(&b, rows[i][0], strlen(rows[i][0]));
        browser_send(&b, more, sizeof more);
        assert_int_equal(shutdown(b.fd, SHUT_WR), 0);
        while (browser_read(&b)) {
        }
        assert_memory_equal(b.bytes, rows[i][1], strlen(rows[i][1]));
        assert_non_null(memmem(b.bytes, b.size, "{\"error\":{", 10));
        assert_non_null(memmem(b.bytes, b.size, " bytes", 6));
        browser_hang_up(&b);
    }
}

static void test_methods(void **state)
{
    static const struct {
        const char *method;
        const char *path;
        unsigned status;
        const char *allow;
    } rows[] = {
        {"PUT", "/v1/vms", 405, "GET, POST"},
        {"DELETE", "/v1/regions", 405, "GET"},
        {"POST", "/v1/fleet", 405, "GET, HEAD"},
        {"POST", "/v1/live", 405, "GET, HEAD"},
        {"OPTIONS", "/v1/session", 405, "GET, HEAD, POST, DELETE"},
        {"POST", "/", 405, "GET, HEAD"},
        {"POST", "/v1/nothing", 404, ""},
        {"MKCOL", "/v1/vms", 501, ""},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct answer a;
        char allow[64];
        unsigned status = dash_ask(dash, rows[i].method, rows[i].path,
                                   "Authorization: Bearer good\r\n", "{}", &a);
        answer_header(&a, "Allow", allow, sizeof allow);
        if (status != rows[i].status || strncmp(allow, rows[i].allow, strlen(rows[i].allow)) != 0) {
            fail_msg("%s %s: %u, %s", rows[i].method, rows[i].path, status, allow);
        }
        if (a.body == NULL || strstr((const char *)a.body, "{\"error\":{") == NULL) {
            fail_msg("%s %s: no error", rows[i].method, rows[i].path);
        }
        free(a.body);
    }
}

/* HAProxy asks so whether a server lives, and takes 405 for no. */
static void test_options(void **state)
{
    struct answer a;
    char allow[64];

    (void)state;
    assert_int_equal(dash_ask(dash, "OPTIONS", "/", "", NULL, &a), 204);
    answer_header(&a, "Allow", allow, sizeof allow);
    assert_string_equal(allow, "GET, HEAD, OPTIONS");
    free(a.body);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_heads),
        cmocka_unit_test(test_paths),
        cmocka_unit_test(test_chunks),
        cmocka_unit_test(test_long_lines_between_chunks),
        cmocka_unit_test_setup_teardown(test_ordinary_clients, setup, teardown),
        cmocka_unit_test_setup_teardown(test_waits_with_its_body, setup, teardown),
        cmocka_unit_test_setup_teardown(test_body_in_chunks, setup, teardown),
        cmocka_unit_test_setup_teardown(test_usual_ports, setup, teardown),
        cmocka_unit_test_setup_teardown(test_options, setup, teardown),
        cmocka_unit_test_setup_teardown(test_too_large, setup, teardown),
        cmocka_unit_test_setup_teardown(test_methods, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

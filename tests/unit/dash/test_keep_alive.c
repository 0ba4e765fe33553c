/* A connection to the dashboard carries several requests, and each of them stands alone. */
#include "dash/http/http.h"
#include "tests/unit/support/dash_fixture.h"

enum { CONNECTIONS_MAX = 4, LARGE_BODIES = 200 };

#define KEEP "Connection: keep-alive\r\n"
#define GOOD "Authorization: Bearer good\r\n"
#define TOKEN "{\"token\":\"good\"}"
#define SIGN_IN "POST /v1/session HTTP/1.1\r\n" KEEP "Host: a\r\n"
#define CHUNKED SIGN_IN "Transfer-Encoding: chunked\r\n\r\n"
#define NEXT "GET /v1/session HTTP/1.1\r\n" KEEP "Host: a\r\n" GOOD "\r\n"

static struct dash *dash;

static int setup(void **state)
{
    struct dash_config config = fixture_config();

    config.connections_max = *state != NULL ? CONNECTIONS_MAX : 0;
    dash = fixture_dash(&config);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    dash_destroy(dash);
    return 0;
}

static unsigned ask(struct browser *b, const char *method, const char *path, const char *headers,
                    const char *body)
{
    struct answer a;
    char all[1024];

    (void)snprintf(all, sizeof all, KEEP "%s", headers);
    const unsigned status = browser_ask(b, method, path, all, body, &a);

    free(a.body);
    return status;
}

static void test_identity_stays_with_its_request(void **state)
{
    struct browser b = browser_dial(dash, 0);
    char cookie[512];

    (void)state;
    dash_sign_in(dash, "good", cookie, sizeof cookie);
    assert_int_equal(ask(&b, "GET", "/v1/fleet", GOOD, NULL), 200);
    assert_int_equal(ask(&b, "GET", "/v1/fleet", "", NULL), 401);
    assert_int_equal(ask(&b, "GET", "/v1/fleet", "Authorization: Bearer plain\r\n", NULL), 403);
    assert_int_equal(ask(&b, "GET", "/v1/fleet", cookie, NULL), 200);
    assert_int_equal(ask(&b, "GET", "/v1/fleet", "", NULL), 401);
    assert_int_equal(ask(&b, "POST", "/v1/session", "", TOKEN), 200);
    assert_int_equal(ask(&b, "GET", "/v1/fleet", "", NULL), 401);
    assert_int_equal(ask(&b, "POST", "/v1/session", "", ""), 400);
    assert_int_equal(browser_upgrade(&b, "/v1/live", ""), 401);
    assert_false(browser_read(&b));
    browser_hang_up(&b);
}

static void test_limits_stay_with_their_request(void **state)
{
    static char body[HTTP_BODY_MAX + 2];
    struct browser b = browser_dial(dash, 0);

    (void)state;
    memset(body, 'x', sizeof body - 1);
    for (int i = 0; i < LARGE_BODIES; i++) { /* more than the server has room for at once */
        assert_int_equal(ask(&b, "POST", "/v1/work/mail", "", body), 401);
    }
    assert_int_equal(ask(&b, "POST", "/v1/session", "", body), 413);
    assert_false(browser_read(&b));
    browser_hang_up(&b);
}

static void test_each_kind_of_response(void **state)
{
    struct browser b = browser_dial(dash, 2048); /* so that writes are partial */
    struct answer a;
    char headers[256];
    char tag[128];

    (void)state;
    assert_int_equal(browser_ask(&b, "GET", "/", KEEP, NULL, &a), 200);
    answer_header(&a, "ETag", tag, sizeof tag);
    free(a.body);
    (void)snprintf(headers, sizeof headers, "If-None-Match: %s\r\n", tag);
    assert_int_equal(ask(&b, "GET", "/", headers, NULL), 304);
    assert_int_equal(ask(&b, "HEAD", "/", "", NULL), 200);
    assert_int_equal(ask(&b, "HEAD", "/v1/fleet", "", NULL), 401);
    assert_int_equal(ask(&b, "OPTIONS", "/", "", NULL), 204);
    assert_int_equal(ask(&b, "GET", "/v1/vms", GOOD, NULL), 503); /* a deferred one */
    assert_int_equal(b.size, 0);
    assert_int_equal(browser_upgrade(&b, "/v1/live", GOOD), 101);
    browser_hang_up(&b);
}

/* After each response, the client sends a request that the server would answer with 200. */
static void test_which_requests_end_the_connection(void **state)
{
    static const struct {
        const char *what;
        const char *request;
        unsigned status;
        bool stays;
    } rows[] = {
        {"a length", SIGN_IN "Content-Length: 16\r\n\r\n" TOKEN, 200, true},
        {"chunks", CHUNKED "10\r\n" TOKEN "\r\n0\r\nA: b\r\n\r\n", 200, true},
        {"a refused body that looks like a request",
         "POST /v1/vms HTTP/1.1\r\n" KEEP "Content-Length: 18\r\n\r\nGET / HTTP/1.1\r\n\r\n", 401,
         true},
        {"a body of a GET", "GET /v1/fleet HTTP/1.1\r\n" KEEP "Content-Length: 2\r\n\r\n{}", 401,
         true},
        {"a similar header",
         "GET / HTTP/1.1\r\n" KEEP "Connect: close\r\nConnections: close\r\n\r\n", 200, true},
        {"no wish", "GET / HTTP/1.1\r\nHost: a\r\n\r\n", 200, false},
        {"another wish", "GET / HTTP/1.1\r\nConnection: TE\r\nKeep-Alive: 5\r\n\r\n", 200, false},
        {"the wish in a list", "GET / HTTP/1.1\r\nconnection: TE, Keep-Alive\r\n\r\n", 200, true},
        {"close", "GET / HTTP/1.1\r\n" KEEP "connection: TE, Close\r\n\r\n", 200, false},
        {"close in an earlier line", "GET / HTTP/1.1\r\nConnection: close\r\n" KEEP "\r\n", 200,
         false},
        {"HTTP/1.0", "GET / HTTP/1.0\r\n" KEEP "\r\n", 200, false},
        {"an unread archive",
         "PUT /v1/apps/a/archive HTTP/1.1\r\n" KEEP "Content-Length: 500\r\n\r\n", 401, false},
        {"an unread push",
         "POST /git/a/git-receive-pack HTTP/1.1\r\n" KEEP "Transfer-Encoding: chunked\r\n\r\n", 401,
         false},
        {"an unread body that is too long", SIGN_IN "Content-Length: 99999\r\n\r\n", 413, false},
        {"a length and chunks", SIGN_IN "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n",
         411, false},
        {"a broken chunk", CHUNKED "x\r\n", 400, false},
        {"bytes behind the body", SIGN_IN "Content-Length: 16\r\n\r\n" TOKEN "x", 200, false},
        {"bytes behind the chunks", CHUNKED "10\r\n" TOKEN "\r\n0\r\n\r\nx", 200, false},
        {"the length twice", SIGN_IN "Content-Length: 16\r\nContent-Length: 16\r\n\r\n" TOKEN, 200,
         false},
        {"an empty coding", "GET / HTTP/1.1\r\n" KEEP "Transfer-Encoding:\r\n\r\n", 200, false},
        {"an LF alone", "GET / HTTP/1.1\r\n" KEEP "A: b\n\r\n", 200, false},
        {"a CR alone", "GET / HTTP/1.1\r\n" KEEP "A: b\rContent-Length: 70\r\n\r\n", 200, false},
        {"an LF alone between chunks", CHUNKED "10;\n" TOKEN "\r\n0\r\n\r\n", 200, false},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct browser b = browser_dial(dash, 0);
        struct answer first;
        struct answer second;
        char said[32];
        assert_int_equal(ask(&b, "GET", "/v1/session", "", NULL), 401);
        browser_send(&b, rows[i].request, strlen(rows[i].request));
        assert_true(browser_answer(&b, true, &first));
        answer_header(&first, "Connection", said, sizeof said);
        (void)send(b.fd, NEXT, sizeof NEXT - 1, MSG_NOSIGNAL);
        (void)browser_answer(&b, true, &second);
        if (first.status != rows[i].status || second.status != (rows[i].stays ? 200 : 0) ||
            strcmp(said, rows[i].stays ? "keep-alive" : "close") != 0) {
            fail_msg("%s: %u with %s, then %u", rows[i].what, first.status, said, second.status);
        }
        free(first.body);
        free(second.body);
        browser_hang_up(&b);
    }
}

static void test_the_longest_idle_connection_makes_room(void **state)
{
    struct browser all[CONNECTIONS_MAX];

    (void)state;
    for (size_t i = 0; i < CONNECTIONS_MAX; i++) {
        all[i] = browser_dial(dash, 0);
        assert_int_equal(ask(&all[i], "GET", "/v1/session", "", NULL), 401);
    }
    browser_send(&all[0], NEXT, 10); /* a request has begun */
    assert_int_equal(ask(&all[1], "GET", "/v1/session", "", NULL), 401);
    assert_int_equal(dash_ask(dash, "GET", "/v1/session", "", NULL, NULL), 401);
    assert_false(browser_read(&all[2]));

    struct answer a;
    browser_send(&all[0], &NEXT[10], sizeof NEXT - 11);
    assert_true(browser_answer(&all[0], true, &a));
    assert_int_equal(a.status, 200);
    free(a.body);
    assert_int_equal(ask(&all[1], "GET", "/v1/session", "", NULL), 401);
    assert_int_equal(ask(&all[3], "GET", "/v1/session", "", NULL), 401);
    for (size_t i = 0; i < CONNECTIONS_MAX; i++) {
        browser_hang_up(&all[i]);
    }
}

static void test_a_stop_closes_idle_connections(void **state)
{
    struct browser b = browser_dial(dash, 0);

    (void)state;
    assert_int_equal(ask(&b, "GET", "/v1/session", "", NULL), 401);
    dash_destroy(dash);
    dash = NULL;
    assert_false(browser_read(&b));
    browser_hang_up(&b);
}

int main(void)
{
    static bool few = true;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_identity_stays_with_its_request, setup, teardown),
        cmocka_unit_test_setup_teardown(test_limits_stay_with_their_request, setup, teardown),
        cmocka_unit_test_setup_teardown(test_each_kind_of_response, setup, teardown),
        cmocka_unit_test_setup_teardown(test_which_requests_end_the_connection, setup, teardown),
        cmocka_unit_test_prestate_setup_teardown(test_the_longest_idle_connection_makes_room, setup,
                                                 teardown, &few),
        cmocka_unit_test_setup_teardown(test_a_stop_closes_idle_connections, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

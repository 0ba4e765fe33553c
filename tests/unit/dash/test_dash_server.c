/*
 * Tests of the dash's HTTP: a real dash, and browsers that are bare sockets (dash_fixture.h).
 */
#include "tests/unit/support/dash_fixture.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>
#include <zlib.h>

static struct dash *dash;

static int setup(void **state)
{
    struct dash_config config = fixture_config();
    (void)state;
    dash = fixture_dash(&config);
    fixture_feed(dash, 100);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    dash_destroy(dash);
    return 0;
}

static void test_security_headers(void **state)
{
    static const char *const paths[] = {"/", "/nothing.js", "/v1/session", "/v1/fleet", "/v1/x"};
    static const char *const names[][2] = {
        {"X-Content-Type-Options", "nosniff"},
        {"Referrer-Policy", "no-referrer"},
        {"Cross-Origin-Opener-Policy", "same-origin"},
        {"Cross-Origin-Resource-Policy", "same-origin"},
    };
    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(paths); i++) {
        struct answer a;
        char value[512];
        assert_true(dash_ask(dash, "GET", paths[i], "", NULL, &a) != 0);
        for (size_t n = 0; n < FLY_ARRAY_COUNT(names); n++) {
            answer_header(&a, names[n][0], value, sizeof value);
            assert_string_equal(value, names[n][1]);
        }
        answer_header(&a, "Content-Security-Policy", value, sizeof value);
        assert_non_null(
            strstr(value, "default-src 'self'; connect-src 'self'; img-src 'self' data:"));
        assert_non_null(strstr(value, "frame-ancestors 'none'; base-uri 'none'"));
        assert_null(strstr(value, "unsafe"));
        assert_null(strcasestr(a.head, "strict-transport"));
        assert_null(strcasestr(a.head, "server:"));
        answer_header(&a, "Date", value, sizeof value);
        assert_int_equal(strlen(value), strlen("Thu, 24 Dec 2026 02:00:00 GMT"));
        assert_string_equal(value + strlen(value) - 4, " GMT");
        free(a.body);
    }
}

static void test_sign_in(void **state)
{
    static const struct {
        const char *what;
        const char *body;
        unsigned status;
    } cases[] = {
        {"a token", "{\"token\":\"good\"}", 200},
        {"no token of ours", "{\"token\":\"bad\"}", 401},
        {"expired", "{\"token\":\"old\"}", 401},
        {"later", "{\"token\":\"busy\"}", 429},
        {"not JSON", "token=good", 400},
        {"nothing", "", 400},
        {"no token", "{}", 400},
        {"a number", "{\"token\":7}", 400},
        {"twice", "{\"token\":\"good\",\"token\":\"good\"}", 400},
        {"a list", "[\"good\"]", 400},
    };
    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        struct answer a;
        unsigned status = dash_ask(dash, "POST", "/v1/session", "", cases[i].body, &a);
        if (status != cases[i].status) {
            fail_msg("%s: %u", cases[i].what, status);
        }
        char cookie[256];
        answer_header(&a, "Set-Cookie", cookie, sizeof cookie);
        assert_int_equal(cookie[0] != '\0', status == 200);
        if (status == 200) {
            assert_non_null(strstr((char *)a.body, "\"subject\":\"ada\",\"scopes\":[\"regions\","));
            assert_int_equal(strncmp(cookie, "flylight=", 9), 0);
            assert_string_equal(strchr(cookie, ';'), "; HttpOnly; SameSite=Strict; Path=/");
        } else {
            assert_non_null(strstr((char *)a.body, "{\"error\":{\"code\":\""));
        }
        free(a.body);
    }
}

static void test_session_lives_and_ends(void **state)
{
    char cookie[256];
    char own[512];
    struct answer a;
    (void)state;
    dash_sign_in(dash, "good", cookie, sizeof cookie);
    snprintf(own, sizeof own, "%sOrigin: http://dash.test:7403\r\n", cookie);
    assert_int_equal(dash_ask(dash, "GET", "/v1/session", cookie, NULL, NULL), 200);
    assert_int_equal(dash_ask(dash, "GET", "/v1/fleet", cookie, NULL, NULL), 200);
    assert_int_equal(dash_ask(dash, "GET", "/v1/session", "", NULL, NULL), 401);
    assert_int_equal(dash_ask(dash, "GET", "/v1/session", "Cookie: flylight=AAAA\r\n", NULL, NULL),
                     401);
    assert_int_equal(dash_ask(dash, "DELETE", "/v1/session", cookie, NULL, NULL), 403);
    assert_int_equal(dash_ask(dash, "DELETE", "/v1/session", own, NULL, &a), 204);
    char gone[256];
    answer_header(&a, "Set-Cookie", gone, sizeof gone);
    assert_non_null(strstr(gone, "Max-Age=0"));
    free(a.body);
    assert_int_equal(dash_ask(dash, "GET", "/v1/session", cookie, NULL, NULL), 401);
    assert_int_equal(dash_ask(dash, "DELETE", "/v1/session", own, NULL, NULL), 401);
}

struct kept {
    uint8_t bytes[DASH_ENDED_SIZE_MAX];
    size_t size;
};

static enum fly_status keep(void *user, struct fly_bytes ended, struct fly_error *error)
{
    struct kept *kept = user;
    (void)error;
    memcpy(kept->bytes, ended.data, ended.size);
    kept->size = ended.size;
    return FLY_OK;
}

/* Who is signed in stays so in the next process, and who signed out is out there too. */
static void test_sessions_outlive_the_dash(void **state)
{
    static struct kept kept;
    struct dash_config config = fixture_config();
    char cookies[3][256];
    char own[512];
    (void)state;
    config.sessions = (struct dash_sessions){.key = {1}, .keep = keep, .user = &kept};
    for (int life = 0; life < 3; life++) {
        config.sessions.ended = (struct fly_bytes){kept.bytes, kept.size};
        struct dash *one = fixture_dash(&config);
        dash_sign_in(one, "good", cookies[life], sizeof cookies[life]);
        for (int i = 0; i <= life; i++) {
            assert_int_equal(dash_ask(one, "GET", "/v1/session", cookies[i], NULL, NULL),
                             i == 1 && life == 2 ? 401 : 200);
        }
        assert_int_equal(dash_ask(dash, "GET", "/v1/session", cookies[life], NULL, NULL), 401);
        if (life == 1) {
            snprintf(own, sizeof own, "%sOrigin: http://dash.test:7403\r\n", cookies[1]);
            assert_int_equal(dash_ask(one, "DELETE", "/v1/session", own, NULL, NULL), 204);
            assert_true(kept.size > 0);
        }
        dash_destroy(one);
    }
    /* what cannot be read lets nobody in who was in before */
    config.sessions.ended.size--;
    struct dash *one = fixture_dash(&config);
    assert_int_equal(dash_ask(one, "GET", "/v1/session", cookies[0], NULL, NULL), 401);
    dash_sign_in(one, "good", cookies[0], sizeof cookies[0]);
    assert_int_equal(dash_ask(one, "GET", "/v1/session", cookies[0], NULL, NULL), 200);
    dash_destroy(one);
    /* once */
    config.sessions.ended = (struct fly_bytes){kept.bytes, kept.size};
    one = fixture_dash(&config);
    assert_int_equal(dash_ask(one, "GET", "/v1/session", cookies[0], NULL, NULL), 200);
    assert_int_equal(dash_ask(one, "GET", "/v1/session", cookies[2], NULL, NULL), 401);
    dash_destroy(one);
}

static enum fly_status keep_not(void *user, struct fly_bytes ended, struct fly_error *error)
{
    (void)user;
    (void)ended;
    return fly_error_set(error, FLY_INTERNAL, "the disk is full");
}

/* Who signs out is out, whatever the disk says. */
static void test_signouts_are_not_stored(void **state)
{
    struct dash_config config = fixture_config();
    char cookie[256];
    char own[512];
    (void)state;
    config.sessions.keep = keep_not;
    struct dash *one = fixture_dash(&config);
    dash_sign_in(one, "good", cookie, sizeof cookie);
    snprintf(own, sizeof own, "%sOrigin: http://dash.test:7403\r\n", cookie);
    assert_int_equal(dash_ask(one, "DELETE", "/v1/session", own, NULL, NULL), 204);
    assert_int_equal(dash_ask(one, "GET", "/v1/session", cookie, NULL, NULL), 401);
    dash_destroy(one);
}

struct slow {
    atomic_bool begun;
    atomic_uint stored;
};

static enum fly_status keep_slowly(void *user, struct fly_bytes ended, struct fly_error *error)
{
    struct slow *slow = user;
    (void)ended;
    (void)error;
    atomic_store(&slow->begun, true);
    (void)poll(NULL, 0, 600); /* longer than a dash that ends waits for answers to leave */
    atomic_fetch_add(&slow->stored, 1);
    return FLY_OK;
}

/* Who signed out while the dash ends is out in its next life, too. */
static void test_signouts_at_the_end(void **state)
{
    struct slow slow = {false};
    struct dash_config config = fixture_config();
    struct browser callers[2];
    (void)state;
    config.sessions.keep = keep_slowly;
    config.sessions.user = &slow;
    struct dash *one = fixture_dash(&config);
    for (int i = 0; i < 2; i++) { /* the second one waits for the first */
        char cookie[256];
        char request[512];
        dash_sign_in(one, "good", cookie, sizeof cookie);
        int size = snprintf(request, sizeof request,
                            "DELETE /v1/session HTTP/1.1\r\nHost: a\r\nOrigin: http://a\r\n%s\r\n",
                            cookie);
        callers[i] = browser_dial(one, 0);
        browser_send(&callers[i], request, (size_t)size);
        while (!atomic_load(&slow.begun)) {
            (void)poll(NULL, 0, 1);
        }
    }
    /* it was read before this one */
    assert_int_equal(dash_ask(one, "GET", "/v1/session", "", NULL, NULL), 401);
    dash_destroy(one);
    assert_int_equal(atomic_load(&slow.stored), 2);
    browser_hang_up(&callers[0]);
    browser_hang_up(&callers[1]);
}

/* Calls that wait for an edge which says nothing hold up nobody who signs out. */
static void test_signout_waits_for_no_edge(void **state)
{
    enum { CALLS = 12, SECOND_TURN = 4 }; /* ACTIONS_THREADS at once */
    struct dash_config config = fixture_config();
    struct sockaddr_in at = {.sin_family = AF_INET};
    socklen_t size = sizeof at;
    struct browser callers[CALLS];
    char edge[32];
    char cookie[256];
    char own[512];
    (void)state;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int silent = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(silent, (struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(listen(silent, CALLS), 0);
    assert_int_equal(getsockname(silent, (struct sockaddr *)&at, &size), 0);
    snprintf(edge, sizeof edge, "127.0.0.1:%u", ntohs(at.sin_port));
    config.edges = edge;
    struct dash *one = fixture_dash(&config);
    dash_sign_in(one, "good", cookie, sizeof cookie);
    for (int i = 0; i < CALLS; i++) {
        char request[128];
        int length = snprintf(request, sizeof request,
                              "GET /v1/vms/00000000000%x HTTP/1.1\r\nHost: a\r\n"
                              "Authorization: Bearer good\r\n\r\n",
                              i);
        callers[i] = browser_dial(one, 0);
        browser_send(&callers[i], request, (size_t)length);
    }
    snprintf(own, sizeof own, "%sOrigin: http://dash.test:7403\r\n", cookie);
    assert_int_equal(dash_ask(one, "DELETE", "/v1/session", own, NULL, NULL), 204);
    struct pollfd waiting = {.fd = callers[SECOND_TURN].fd, .events = POLLIN};
    assert_int_equal(poll(&waiting, 1, 0), 0);
    for (int i = 0; i < CALLS; i++) {
        browser_hang_up(&callers[i]);
    }
    dash_destroy(one);
    close(silent);
}

/* The longest token's cookie fits browsers, and the head of an answer. */
static void test_longest_cookie(void **state)
{
    static char token[TOKEN_TEXT_MAX + 1];
    static char body[TOKEN_TEXT_MAX + 32];
    static char cookie[8192];
    static char header[8192 + 16];
    struct answer a;
    (void)state;
    memset(token, 'x', TOKEN_TEXT_MAX);
    snprintf(body, sizeof body, "{\"token\":\"%s\"}", token);
    assert_int_equal(dash_ask(dash, "POST", "/v1/session", "", body, &a), 200);
    answer_header(&a, "Set-Cookie", cookie, sizeof cookie);
    free(a.body);
    cookie[strcspn(cookie, ";")] = '\0';
    assert_in_range(strlen(cookie), TOKEN_TEXT_MAX, 4096 - 6); /* and a port in its name */
    snprintf(header, sizeof header, "Cookie: %s\r\n", cookie);
    assert_int_equal(dash_ask(dash, "GET", "/v1/session", header, NULL, NULL), 200);
}

/* The WebSocket is closed with one frame from each side: browsers complain of a third. */
static void test_signed_out_socket(void **state)
{
    static const char code[] = {4401 >> 8, 4401 & 255};
    static uint8_t message[MESSAGE_MAX];
    char cookie[256];
    char own[512];
    size_t size = 0;
    unsigned kind = 0;
    struct browser b = browser_dial(dash, 0);
    (void)state;
    dash_sign_in(dash, "good", cookie, sizeof cookie);
    snprintf(own, sizeof own, "%sOrigin: http://dash.test:7403\r\n", cookie);
    assert_int_equal(browser_upgrade(&b, "/v1/live", own), 101);
    assert_int_equal(dash_ask(dash, "DELETE", "/v1/session", own, NULL, NULL), 204);
    while ((kind = browser_hear(&b, message, &size)) == 2) {
    }
    assert_int_equal(kind, 8);
    assert_memory_equal(message, code, sizeof code);
    browser_say_as(&b, 8, true, code, sizeof code);
    assert_int_equal(browser_hear(&b, message, &size), 0);
    browser_hang_up(&b);
}

#define PREFIX "/s/0123456789abcdef0123456789abcdef"

/* A browser sends a cookie for "/" to the apps on other ports, too. */
static void test_cookie_of_a_page_has_a_secret_path(void **state)
{
    static const char deleted[] = "flylight=; HttpOnly; SameSite=Strict; Path=/; Max-Age=0\r\n";
    char plain[256];
    char cookie[256];
    char headers[512];
    struct answer a;

    (void)state;
    dash_sign_in(dash, "good", plain, sizeof plain);
    for (int moves = 0; moves <= 1; moves++) {
        assert_int_equal(dash_ask(dash, moves ? "GET" : "POST", PREFIX "/v1/session",
                                  moves ? plain : "", moves ? NULL : "{\"token\":\"good\"}", &a),
                         200);
        answer_header(&a, "Set-Cookie", cookie, sizeof cookie);
        assert_int_equal(strncmp(cookie, "flylight-page=", 14), 0);
        assert_string_equal(strchr(cookie, ';'), "; HttpOnly; SameSite=Strict; Path=" PREFIX "/");
        assert_non_null(strstr(a.head, deleted));
        free(a.body);
    }
    snprintf(headers, sizeof headers, "Cookie: %.*s\r\nOrigin: http://dash.test:7403\r\n",
             (int)strcspn(cookie, ";"), cookie);
    assert_int_equal(dash_ask(dash, "GET", PREFIX "/v1/fleet", headers, NULL, NULL), 200);
    assert_int_equal(dash_ask(dash, "DELETE", PREFIX "/v1/session", headers, NULL, &a), 204);
    assert_non_null(strstr(a.head, "Path=" PREFIX "/; Max-Age=0"));
    free(a.body);
    assert_int_equal(dash_ask(dash, "GET", PREFIX "/v1/fleet", headers, NULL, NULL), 401);
    assert_int_equal(dash_ask(dash, "GET", "/v1/fleet", plain, NULL, NULL), 401);
}

/* A browser sends the cookies of one dash to all others of its host. */
static void test_cookie_of_each_port(void **state)
{
    static const struct {
        const char *host;
        const char *name;
    } cases[] = {
        {"a.test", "flylight"},        {"a.test:7403", "flylight"},
        {"a.test:80", "flylight-80"},  {"a.test:17403", "flylight-17403"},
        {"[fe80::1]:9", "flylight-9"}, {"[fe80::1]", "flylight"},
        {"a.test:123456", "flylight"}, {"a.test:9;x=y", "flylight"},
    };
    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        char request[256];
        char cookie[256];
        struct answer a;
        struct browser b = browser_dial(dash, 0);
        int size = snprintf(request, sizeof request,
                            "POST /v1/session HTTP/1.1\r\nHost: %s\r\nContent-Length: 16\r\n\r\n"
                            "{\"token\":\"good\"}",
                            cases[i].host);
        browser_send(&b, request, (size_t)size);
        assert_true(browser_answer(&b, true, &a));
        answer_header(&a, "Set-Cookie", cookie, sizeof cookie);
        free(a.body);
        browser_hang_up(&b);
        cookie[strcspn(cookie, ";")] = '\0';
        if (strlen(cookie) < 43 || strncmp(cookie, cases[i].name, strlen(cases[i].name)) != 0 ||
            cookie[strlen(cases[i].name)] != '=') {
            fail_msg("%s: %s", cases[i].host, cookie);
        }
        b = browser_dial(dash, 0);
        size = snprintf(request, sizeof request,
                        "GET /v1/session HTTP/1.1\r\nHost: %s\r\nCookie: flylight-1=x; %s\r\n\r\n",
                        cases[i].host, cookie);
        browser_send(&b, request, (size_t)size);
        assert_true(browser_answer(&b, true, &a));
        assert_int_equal(a.status, 200);
        free(a.body);
        browser_hang_up(&b);
    }
}

/* As many as a catalog holds. */
static void test_all_regions(void **state)
{
    static const char good[] = "Authorization: Bearer good\r\n";
    struct picture_machine m = {.cores = 1, .memory_bytes = 1};
    struct answer a;
    (void)state;
    for (unsigned i = 0; i < PICTURE_REGIONS_MAX; i++) {
        struct picture_region region = {.latitude = 1};
        snprintf(region.code, sizeof region.code, "R%u", i);
        dash_put_region(dash, &region);
    }
    dash_snapshot_begin(dash, 1);
    snprintf(m.name, sizeof m.name, "far");
    dash_snapshot_put(dash, 1, &m, "R1000");
    dash_snapshot_end(dash, 1, 7);
    assert_int_equal(dash_ask(dash, "GET", "/v1/regions", good, NULL, &a), 200);
    assert_non_null(strstr((char *)a.body, "\"code\":\"R1000\""));
    free(a.body);
    assert_int_equal(dash_ask(dash, "GET", "/v1/machines?region=R1000", good, NULL, &a), 200);
    assert_non_null(strstr((char *)a.body, "\"name\":\"far\",\"region\":\"R1000\""));
    free(a.body);
    assert_int_equal(dash_ask(dash, "GET", "/v1/fleet", good, NULL, &a), 200);
    assert_memory_equal(a.body, "FLYF\2", 5);
    free(a.body);
}

static void test_bearer(void **state)
{
    static const struct {
        const char *what;
        const char *header;
        unsigned status;
    } cases[] = {
        {"good", "Authorization: Bearer good\r\n", 200},
        {"any case of the scheme", "Authorization: bearer good\r\n", 200},
        {"bad", "Authorization: Bearer bad\r\n", 401},
        {"expired", "Authorization: Bearer old\r\n", 401},
        {"another scheme", "Authorization: Basic Z29vZA==\r\n", 401},
        {"later", "Authorization: Bearer busy\r\n", 429},
        {"without the scope", "Authorization: Bearer plain\r\n", 403},
        {"nobody", "", 401},
    };
    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        unsigned status = dash_ask(dash, "GET", "/v1/fleet", cases[i].header, NULL, NULL);
        if (status != cases[i].status) {
            fail_msg("%s: %u", cases[i].what, status);
        }
    }
}

/* Cookie and Origin: who may change something, open a WebSocket, read. */
static void test_origin_matrix(void **state)
{
    static const struct {
        const char *what;
        const char *origin;
        bool own;
    } cases[] = {
        {"own", "Origin: http://dash.test:7403\r\n", true},
        {"own, behind a proxy with TLS", "Origin: https://dash.test:7403\r\n", true},
        {"own, in capitals", "Origin: http://DASH.test:7403\r\n", true},
        {"none", "", false},
        {"null", "Origin: null\r\n", false},
        {"another host", "Origin: http://evil.test:7403\r\n", false},
        {"another port", "Origin: http://dash.test:80\r\n", false},
        {"no port", "Origin: http://dash.test\r\n", false},
        {"a longer name", "Origin: http://dash.test:74031\r\n", false},
        {"a name before it", "Origin: http://evil-dash.test:7403\r\n", false},
        {"another scheme", "Origin: ftp://dash.test:7403\r\n", false},
    };
    char cookie[256];
    (void)state;
    dash_sign_in(dash, "good", cookie, sizeof cookie);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        char headers[512];
        snprintf(headers, sizeof headers, "%s%s", cookie, cases[i].origin);
        unsigned read = dash_ask(dash, "GET", "/v1/fleet", headers, NULL, NULL);
        unsigned change = dash_ask(dash, "POST", "/v1/nothing", headers, "{}", NULL);
        struct browser b = browser_dial(dash, 0);
        unsigned live = browser_upgrade(&b, "/v1/live", headers);
        browser_hang_up(&b);
        if (read != 200 || change != (cases[i].own ? 404 : 403) ||
            live != (cases[i].own ? 101 : 403)) {
            fail_msg("%s: read %u, change %u, live %u", cases[i].what, read, change, live);
        }
        /* With a bearer token nobody's browser was made to ask. */
        snprintf(headers, sizeof headers, "Authorization: Bearer good\r\n%s", cases[i].origin);
        assert_int_equal(dash_ask(dash, "POST", "/v1/nothing", headers, "{}", NULL), 404);
        /* Nobody signs somebody else in. */
        unsigned in =
            dash_ask(dash, "POST", "/v1/session", cases[i].origin, "{\"token\":\"good\"}", NULL);
        assert_int_equal(in, cases[i].own || cases[i].origin[0] == '\0' ? 200 : 403);
    }
}

static void test_attempts_are_limited(void **state)
{
    struct answer a;
    char after[32];
    (void)state;
    for (int i = 0; i < 20; i++) {
        assert_int_equal(dash_ask(dash, "POST", "/v1/session", "", "{\"token\":\"bad\"}", NULL),
                         401);
    }
    assert_int_equal(dash_ask(dash, "POST", "/v1/session", "", "{\"token\":\"bad\"}", &a), 429);
    answer_header(&a, "Retry-After", after, sizeof after);
    assert_in_range(strtoul(after, NULL, 10), 1, 3);
    free(a.body);
    /* a good token is no attempt */
    assert_int_equal(dash_ask(dash, "POST", "/v1/session", "", "{\"token\":\"good\"}", NULL), 200);
    /* who is in stays in */
    assert_int_equal(
        dash_ask(dash, "GET", "/v1/fleet", "Authorization: Bearer good\r\n", NULL, NULL), 200);
}

static void test_requests_that_are_refused(void **state)
{
    static char long_path[700];
    static char long_query[2600];
    static char long_body[16 * 1024 + 2];
    static const char *const good = "Authorization: Bearer good\r\n";
    (void)state;
    memset(long_path, 'a', sizeof long_path - 1);
    long_path[0] = '/';
    memset(long_query, 'a', sizeof long_query - 1);
    memcpy(long_query, "/v1/vms?after=", 14);
    memset(long_body, ' ', sizeof long_body - 1);
    assert_int_equal(dash_ask(dash, "GET", long_path, good, NULL, NULL), 414);
    assert_int_equal(dash_ask(dash, "GET", long_query, good, NULL, NULL), 414);
    assert_int_equal(dash_ask(dash, "POST", "/v1/session", "", long_body, NULL), 413);
    assert_int_equal(dash_ask(dash, "POST", "/v1/session",
                              "Content-Length: 99999999999999999999\r\n", NULL, NULL),
                     413);
    assert_int_equal(dash_ask(dash, "POST", "/v1/session", "Content-Length: -1\r\n", NULL, NULL),
                     400);
    assert_int_equal(dash_ask(dash, "POST", "/v1/session", "", NULL, NULL), 400);
    assert_int_equal(
        dash_ask(dash, "POST", "/v1/session", "Transfer-Encoding: gzip\r\n", NULL, NULL), 411);
    assert_int_equal(dash_ask(dash, "PUT", "/v1/session", good, NULL, NULL), 405);
    assert_int_equal(dash_ask(dash, "OPTIONS", "/v1/session", good, NULL, NULL), 405);
    assert_int_equal(dash_ask(dash, "GET", "/v1/nothing", good, NULL, NULL), 404);
    assert_int_equal(dash_ask(dash, "GET", "/v1/live", good, NULL, NULL), 426);
    assert_int_equal(dash_ask(dash, "GET", "/v1/", "", NULL, NULL), 401);
    /* as large as a body may be */
    long_body[16 * 1024] = '\0';
    assert_int_equal(dash_ask(dash, "POST", "/v1/session", "", long_body, NULL), 400);
}

/* An answer ends its connection, whatever stands behind its request. */
static void test_one_request_a_connection(void **state)
{
    static const char three[] = "GET /v1/session HTTP/1.1\r\nHost: a\r\n\r\n"
                                "GET /v1/x HTTP/1.1\r\nHost: a\r\n\r\n"
                                "GET /v1/session HTTP/1.1\r\nHost: a\r\n\r\n";
    struct browser b = browser_dial(dash, 0);
    struct answer a;
    (void)state;
    browser_send(&b, three, sizeof three - 1);
    assert_true(browser_answer(&b, true, &a));
    assert_int_equal(a.status, 401);
    assert_non_null(strstr(a.head, "\r\nConnection: close\r\n"));
    free(a.body);
    assert_false(browser_answer(&b, true, &a));
    browser_hang_up(&b);
}

/* What comes behind a request that is answered later waits for that answer, or ends the connection;
 * nothing is answered twice. */
static void test_behind_one_that_waits(void **state)
{
#define LAUNCH                                                                                     \
    "POST /v1/vms HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer good\r\nContent-Length: 43\r\n\r\n" \
    "{\"region\":\"AMS\",\"cores\":1,\"memory\":1000000}"
#define STOP "POST /v1/vms/abc/stop HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer good\r\n\r\n"
    static const struct {
        const char *text;
        bool answered;
    } texts[] = {
        {STOP, true},
        {STOP "x", false},
        {STOP STOP, false},
        {STOP LAUNCH, false},
        {LAUNCH, true},
        {LAUNCH "GET /v1/session HTTP/1.1\r\nHost: a\r\n\r\n", false},
        {LAUNCH LAUNCH LAUNCH, false},
        {LAUNCH "}}}}}}}}}}}}}}}}}}}}}}}}", false},
        {LAUNCH "\r\n\r\n", false},
        {"GET /v1/vms HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer good\r\n\r\n" LAUNCH, true},
        {"GET /v1/vms HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer good\r\nContent-Length: 2\r\n"
         "\r\n{}" LAUNCH,
         false},
        {"DELETE /v1/vms/abc HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer good\r\n"
         "Content-Length: 0\r\n\r\nxxxx",
         true},
    };
    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(texts); i++) {
        struct browser b = browser_dial(dash, 0);
        struct answer a;
        browser_send(&b, texts[i].text, strlen(texts[i].text));
        if (texts[i].answered) {
            assert_true(browser_answer(&b, true, &a));
            assert_int_equal(a.status, 503);
            free(a.body);
        } else {
            while (browser_read(&b)) { /* until it ends */
            }
        }
        browser_hang_up(&b);
    }
    assert_int_equal(dash_ask(dash, "GET", "/v1/session", "", NULL, NULL), 401);
#undef STOP
#undef LAUNCH
}

/* A request that does not wait for the answer to one with a body ends the connection. Once it was
 * the end of the dash: libwebsockets went round for ever. */
static void test_behind_a_body(void **state)
{
#define POST                                                                                       \
    "POST /v1/session HTTP/1.1\r\nHost: a\r\nContent-Length: 16\r\n\r\n{\"token\":\"good\"}"
#define GET "GET /v1/session HTTP/1.1\r\nHost: a\r\n\r\n"
#define EMPTY "POST /v1/session HTTP/1.1\r\nHost: a\r\n\r\n"
    static const char *const texts[] = {POST POST, POST GET, GET POST, GET POST POST,
                                        POST "x",  EMPTY,    EMPTY GET};
    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(texts); i++) {
        struct browser b = browser_dial(dash, 0);
        browser_send(&b, texts[i], strlen(texts[i]));
        shutdown(b.fd, SHUT_WR);
        while (browser_read(&b)) {
        }
        browser_hang_up(&b);
        assert_int_equal(dash_ask(dash, "GET", "/v1/session", "", NULL, NULL), 401);
    }
#undef EMPTY
#undef GET
#undef POST
}

/* A body that comes byte by byte. */
static void test_body_in_parts(void **state)
{
    static const char text[] = "POST /v1/session HTTP/1.1\r\nHost: a\r\nContent-Length: 16\r\n\r\n"
                               "{\"token\":\"good\"}";
    struct browser b = browser_dial(dash, 0);
    struct answer a;
    (void)state;
    for (size_t i = 0; i < sizeof text - 1; i++) {
        browser_send(&b, text + i, 1);
    }
    assert_true(browser_answer(&b, true, &a));
    assert_int_equal(a.status, 200);
    free(a.body);
    browser_hang_up(&b);
}

/* Whoever hangs up in the midst of something leaves nothing behind: ASan and dash_destroy see it.
 */
static void test_hang_ups(void **state)
{
    static const char *const parts[] = {
        "",
        "GET",
        "GET / HTTP/1.1\r\nHo",
        "GET /v1/session HTTP/1.1\r\nHost: a\r\n\r\n",
        "POST /v1/session HTTP/1.1\r\nHost: a\r\nContent-Length: 16\r\n\r\n{\"tok",
        "GET /v1/live HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
        "Authorization: Bearer good\r\nSec-WebSocket-Version: 13\r\n"
        "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n",
        "GET /v1/live HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
        "Authorization: Bearer good\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: a\r\nUpgrade: h2c\r\nConnection: Upgrade, HTTP2-Settings\r\n"
        "HTTP2-Settings: AAMAAABkAARAAAAAAAIAAAAA\r\n\r\n",
        "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
        "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
        "GET /%00%2e%2e/%zz?a=%&=&&&&=;;%%% HTTP/1.1\r\nHost: a\r\n\r\n",
        "BREW / HTTP/1.1\r\nHost: a\r\n\r\n",
        "GET http://evil.test/ HTTP/1.1\r\nHost: a\r\n\r\n",
        "GET / HTTP/9.9\r\n\r\n",
    };
    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(parts); i++) {
        struct browser b = browser_dial(dash, 0);
        browser_send(&b, parts[i], strlen(parts[i]));
        browser_hang_up(&b);
    }
    assert_int_equal(dash_ask(dash, "GET", "/v1/session", "", NULL, NULL), 401);
}

static int64_t used_ms(void)
{
    struct timespec used;
    assert_int_equal(clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used), 0);
    return (int64_t)used.tv_sec * 1000 + used.tv_nsec / 1000000;
}

/* Somebody waits at the door, and there is no descriptor for them: the dash does not run round the
 * door (on a machine that has time for it), and lets them in when there is one. */
static void test_out_of_descriptors(void **state)
{
    static const char text[] = "GET /v1/session HTTP/1.1\r\nHost: a\r\n\r\n";
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(dash_port(dash))};
    struct browser b = {
        .fd = socket(AF_INET, SOCK_STREAM, 0), .bytes = malloc(1 << 17), .max = 1 << 17};
    struct pollfd wait = {.fd = b.fd, .events = POLLIN};
    struct rlimit files;
    struct answer a;
    (void)state;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    struct rlimit none = {.rlim_cur = 3, .rlim_max = files.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &none), 0);
    assert_int_equal(connect(b.fd, (struct sockaddr *)&at, sizeof at), 0);
    browser_send(&b, text, sizeof text - 1);
    int64_t before_ms = used_ms();
    assert_int_equal(poll(&wait, 1, 500), 0);
    int64_t took_ms = used_ms() - before_ms;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
    assert_true(took_ms < 50);
    assert_true(browser_answer(&b, true, &a));
    assert_int_equal(a.status, 401);
    free(a.body);
    browser_hang_up(&b);
}

/* --- the fleet --- */

static uint8_t *inflated(const struct answer *a, size_t *size)
{
    z_stream z;
    uint8_t *out = malloc(ANSWER_MAX);
    memset(&z, 0, sizeof z);
    assert_int_equal(inflateInit2(&z, 15 + 16), Z_OK);
    z.next_in = a->body;
    z.avail_in = (unsigned)a->body_size;
    z.next_out = out;
    z.avail_out = ANSWER_MAX;
    assert_int_equal(inflate(&z, Z_FINISH), Z_STREAM_END);
    *size = z.total_out;
    inflateEnd(&z);
    return out;
}

static void test_fleet(void **state)
{
    struct answer a;
    (void)state;
    for (bool told = false; !told; free(told ? NULL : a.body)) { /* all by the frames until now */
        assert_int_equal(
            dash_ask(dash, "GET", "/v1/fleet", "Authorization: Bearer good\r\n", NULL, &a), 200);
        told = a.body_size > 128 && fly_load_u32(a.body + 20) == 100 && a.body[127] != 0;
    }
    assert_memory_equal(a.body, "FLYF", 4);
    assert_int_equal(fly_load_u32(a.body + 4), 1);
    uint32_t count = fly_load_u32(a.body + 20);
    assert_int_equal(count, 100);
    assert_int_equal(a.body_size, 28 + 2 * count + fly_load_u32(a.body + 24));
    for (uint32_t i = 0; i < count; i++) {
        assert_int_equal(a.body[28 + i], PICTURE_CELL_MACHINE);
        assert_int_equal(a.body[28 + count + i], 0);
    }
    assert_null(strcasestr(a.head, "content-encoding"));
    free(a.body);
    static const struct {
        const char *accept;
        bool gzip;
    } cases[] = {
        {"gzip, deflate, br", true},  {"br;q=1.0, gzip;q=0.8", true},
        {"gzip;q=0", false},          {"gzip;q=0.0, br", false},
        {"identity", false},          {"deflate, gzip;q=0.5", true},
        {"gzip ; q=0.000, *", false},
    };
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        char headers[256];
        snprintf(headers, sizeof headers, "Authorization: Bearer good\r\nAccept-Encoding: %s\r\n",
                 cases[i].accept);
        assert_int_equal(dash_ask(dash, "GET", "/v1/fleet", headers, NULL, &a), 200);
        if ((strcasestr(a.head, "Content-Encoding: gzip") != NULL) != cases[i].gzip) {
            fail_msg("%s", cases[i].accept);
        }
        if (cases[i].gzip) {
            size_t size = 0;
            uint8_t *plain = inflated(&a, &size);
            assert_memory_equal(plain, "FLYF", 4);
            assert_int_equal(size, 28 + 2 * count + fly_load_u32(plain + 24));
            free(plain);
        }
        free(a.body);
    }
}

/* --- the pages in the program --- */

static void test_pages(void **state)
{
    struct answer plain;
    struct answer gzip;
    struct answer a;
    char etag[128];
    char text[256];
    (void)state;
    assert_int_equal(dash_ask(dash, "GET", "/", "", NULL, &plain), 200);
    assert_int_equal(dash_ask(dash, "GET", "/", "Accept-Encoding: gzip\r\n", NULL, &gzip), 200);
    assert_null(strcasestr(plain.head, "content-encoding"));
    assert_non_null(strcasestr(gzip.head, "Content-Encoding: gzip"));
    assert_non_null(strcasestr(gzip.head, "Vary: Accept-Encoding"));
    assert_non_null(strcasestr(gzip.head, "Cache-Control: no-cache"));
    size_t size = 0;
    uint8_t *bytes = inflated(&gzip, &size);
    assert_int_equal(size, plain.body_size);
    assert_memory_equal(bytes, plain.body, size);
    free(bytes);
    answer_header(&gzip, "ETag", etag, sizeof etag);
    assert_true(strlen(etag) > 2);
    snprintf(text, sizeof text, "Accept-Encoding: gzip\r\nIf-None-Match: %s\r\n", etag);
    assert_int_equal(dash_ask(dash, "GET", "/", text, NULL, &a), 304);
    free(a.body);
    /* unpacked it is another text */
    assert_int_equal(
        dash_ask(dash, "GET", "/", text + strlen("Accept-Encoding: gzip\r\n"), NULL, &a), 200);
    free(a.body);
    answer_header(&plain, "ETag", etag, sizeof etag);
    snprintf(text, sizeof text, "If-None-Match: W/%s\r\n", etag);
    assert_int_equal(dash_ask(dash, "GET", "/", text, NULL, &a), 304);
    free(a.body);
    assert_int_equal(dash_ask(dash, "GET", "/", "If-None-Match: \"other\"\r\n", NULL, &a), 200);
    free(a.body);
    assert_int_equal(dash_ask(dash, "GET", "/machines/SIN", "", NULL, &a), 200); /* a view */
    assert_int_equal(a.body_size, plain.body_size);
    free(a.body);
    /* its script, whose name changes with what is in it */
    const char *script = strstr((char *)plain.body, "/assets/");
    assert_non_null(script);
    snprintf(text, sizeof text, "%.*s", (int)strcspn(script, "\"'"), script);
    assert_int_equal(dash_ask(dash, "GET", text, "Accept-Encoding: gzip\r\n", NULL, &a), 200);
    assert_non_null(strcasestr(a.head, "Cache-Control: public, max-age=31536000, immutable"));
    free(a.body);
    assert_int_equal(dash_ask(dash, "GET", "/assets/none.js", "", NULL, &a), 404);
    free(a.body);
    assert_int_equal(dash_ask(dash, "HEAD", "/", "", NULL, &a), 200);
    answer_header(&a, "Content-Length", text, sizeof text);
    assert_int_equal(strtoul(text, NULL, 10), plain.body_size);
    free(a.body);
    free(plain.body);
    free(gzip.body);
}

/* --- pages from a folder --- */

static void write_file(const char *folder, const char *name, const char *text)
{
    char path[256];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
}

static void test_pages_from_a_folder(void **state)
{
    static const struct {
        const char *path;
        unsigned status;
        const char *body;
    } cases[] = {
        {"/", 200, "<p>page"},
        {"/index.html", 200, "<p>page"},
        {"/fleet/SIN", 200, "<p>page"},
        {"/a.js", 200, "let a"},
        {"/b.js", 404, NULL},
        {"/c.js", 200, "let c"},
        {"/broken.js", 500, NULL},
        {"/outside.txt", 404, NULL},
        {"/../secret.txt", 404, NULL},
        {"/%2e%2e/secret.txt", 404, NULL},
        {"/sub/../../secret.txt", 404, NULL},
        {"//etc/passwd.x", 404, NULL},
        {"/sub.d", 404, NULL},
    };
    char folder[] = "/tmp/fly-pages-XXXXXX";
    char below[256];
    struct answer a;
    (void)state;
    assert_non_null(mkdtemp(folder));
    snprintf(below, sizeof below, "%s/ui", folder);
    assert_int_equal(mkdir(below, 0700), 0);
    write_file(folder, "secret.txt", "secret");
    write_file(below, "index.html", "<p>page");
    write_file(below, "a.js", "let a");
    write_file(below, "broken.js.gz", "no gzip");
    char path[512];
    snprintf(path, sizeof path, "%s/c.js.gz", below);
    gzFile packed = gzopen(path, "w");
    assert_int_equal(gzputs(packed, "let c"), 5);
    gzclose(packed);
    snprintf(path, sizeof path, "%s/sub.d", below);
    assert_int_equal(mkdir(path, 0700), 0);
    snprintf(path, sizeof path, "%s/outside.txt", below);
    assert_int_equal(symlink("../secret.txt", path), 0);
    struct dash_config config = fixture_config();
    config.ui_dir = below;
    struct dash *other = fixture_dash(&config);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        unsigned status = dash_ask(other, "GET", cases[i].path, "", NULL, &a);
        /* libwebsockets itself may hang up on a path that climbs */
        if (status != cases[i].status && !(status == 0 && cases[i].status == 404)) {
            fail_msg("%s: %u", cases[i].path, status);
        }
        if (cases[i].body != NULL) {
            assert_string_equal((char *)a.body, cases[i].body);
        }
        assert_true(a.body == NULL || strstr((char *)a.body, "secret") == NULL);
        free(a.body);
    }
    char type[64];
    assert_int_equal(dash_ask(other, "GET", "/a.js", "", NULL, &a), 200);
    answer_header(&a, "Content-Type", type, sizeof type);
    assert_string_equal(type, "text/javascript; charset=utf-8");
    free(a.body);
    assert_int_equal(dash_ask(other, "POST", "/a.js", "", "x", NULL), 405);
    dash_destroy(other);
    static const char *const files[] = {"ui/c.js.gz", "ui/broken.js.gz", "ui/outside.txt",
                                        "ui/a.js",    "ui/index.html",   "secret.txt"};
    for (size_t i = 0; i < FLY_ARRAY_COUNT(files); i++) {
        snprintf(path, sizeof path, "%s/%s", folder, files[i]);
        unlink(path);
    }
    snprintf(path, sizeof path, "%s/sub.d", below);
    rmdir(path);
    rmdir(below);
    rmdir(folder);
}

/* --- beginning and end --- */

static void test_create_refusals(void **state)
{
    struct dash_config config = fixture_config();
    struct dash *other = NULL;
    struct fly_error error = {0};
    (void)state;
    config.port = dash_port(dash);
    assert_int_equal(dash_create(&other, &config, &error), FLY_UNAVAILABLE);
    config = fixture_config();
    config.host = "localhost";
    assert_int_equal(dash_create(&other, &config, &error), FLY_INVALID_ARGUMENT);
    config = fixture_config();
    config.ui_dir = "/nowhere/at/all";
    assert_int_equal(dash_create(&other, &config, &error), FLY_INVALID_ARGUMENT);
    config = fixture_config();
    config.cert_pem = "x";
    assert_int_equal(dash_create(&other, &config, &error), FLY_INVALID_ARGUMENT);
    config.key_pem = "y";
    assert_int_equal(dash_create(&other, &config, &error), FLY_INVALID_ARGUMENT);
    assert_null(other);
    dash_destroy(NULL);
}

static void test_create_and_destroy(void **state)
{
    struct dash_config config = fixture_config();
    (void)state;
    config.host = "::1";
    struct fly_error error = {0};
    for (int i = 0; i < 5; i++) {
        struct dash *other = NULL;
        enum fly_status status = dash_create(&other, &config, &error);
        assert_true(status == FLY_OK || status == FLY_INVALID_ARGUMENT); /* no IPv6 here */
        dash_destroy(other);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_security_headers, setup, teardown),
        cmocka_unit_test_setup_teardown(test_sign_in, setup, teardown),
        cmocka_unit_test_setup_teardown(test_session_lives_and_ends, setup, teardown),
        cmocka_unit_test_setup_teardown(test_sessions_outlive_the_dash, setup, teardown),
        cmocka_unit_test_setup_teardown(test_signouts_are_not_stored, setup, teardown),
        cmocka_unit_test_setup_teardown(test_signouts_at_the_end, setup, teardown),
        cmocka_unit_test_setup_teardown(test_signout_waits_for_no_edge, setup, teardown),
        cmocka_unit_test_setup_teardown(test_longest_cookie, setup, teardown),
        cmocka_unit_test_setup_teardown(test_signed_out_socket, setup, teardown),
        cmocka_unit_test_setup_teardown(test_cookie_of_a_page_has_a_secret_path, setup, teardown),
        cmocka_unit_test_setup_teardown(test_cookie_of_each_port, setup, teardown),
        cmocka_unit_test_setup_teardown(test_all_regions, setup, teardown),
        cmocka_unit_test_setup_teardown(test_bearer, setup, teardown),
        cmocka_unit_test_setup_teardown(test_origin_matrix, setup, teardown),
        cmocka_unit_test_setup_teardown(test_attempts_are_limited, setup, teardown),
        cmocka_unit_test_setup_teardown(test_requests_that_are_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(test_behind_one_that_waits, setup, teardown),
        cmocka_unit_test_setup_teardown(test_one_request_a_connection, setup, teardown),
        cmocka_unit_test_setup_teardown(test_behind_a_body, setup, teardown),
        cmocka_unit_test_setup_teardown(test_body_in_parts, setup, teardown),
        cmocka_unit_test_setup_teardown(test_hang_ups, setup, teardown),
        cmocka_unit_test_setup_teardown(test_out_of_descriptors, setup, teardown),
        cmocka_unit_test_setup_teardown(test_fleet, setup, teardown),
        cmocka_unit_test_setup_teardown(test_pages, setup, teardown),
        cmocka_unit_test_setup_teardown(test_pages_from_a_folder, setup, teardown),
        cmocka_unit_test_setup_teardown(test_create_refusals, setup, teardown),
        cmocka_unit_test_setup_teardown(test_create_and_destroy, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

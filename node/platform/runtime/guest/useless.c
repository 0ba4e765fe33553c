/*
 * flyuseless - the program of a useless machine: a web page that greets its visitors, counts down
 * for all of them alike, and ends with the program, which then exits with 0.
 *
 *   PORT                                       where it listens, on 127.0.0.1 only
 *   FLY_REGION, FLY_MACHINE, FLY_VM, FLY_NAME  what it tells about itself
 *   USELESS_SECONDS                            how long it lives from its first visit on (60);
 * without one it is five times that
 *
 * GET / is a visit, GET /again the same page for those who were counted.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <microhttpd.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

enum {
    SECONDS = 60,
    SECONDS_MAX = 86400,
    PATIENCE = 5, /* for a first visit, times the seconds */
    REFRESH_S = 5,
    CONNECTIONS_MAX = 500,
    CONNECTION_BYTES = 8192, /* a request's headers must fit */
    SILENCE_S = 10,          /* then a connection is closed */
    EXIT_USAGE = 64,
};

/* node/platform/runtime/guest/useless.html, with {{NAME}} wherever a fact goes */
static const char useless_page[] = {
#embed "useless.html" suffix(, )
    '\0'};

struct life {
    int64_t seconds;
    int64_t born_ms;
    int64_t end_ms;
    unsigned visits;
};

static int64_t now_ms(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_BOOTTIME, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* --- the page --- */

struct fact {
    const char *name;
    const char *text;
};

static void put_text(FILE *out, const char *text)
{
    for (; *text != '\0'; text++) {
        if (strchr("<>&\"'", *text) != NULL) {
            (void)fprintf(out, "&#%d;", *text);
        } else {
            (void)fputc(*text, out);
        }
    }
}

static void put_page(FILE *out, const struct fact *facts)
{
    const char *at = useless_page;

    for (const char *mark = strstr(at, "{{"); mark != NULL; mark = strstr(at, "{{")) {
        const char *name = mark + 2;
        size_t size = strcspn(name, "}");
        (void)fwrite(at, 1, (size_t)(mark - at), out);
        for (const struct fact *fact = facts; fact->name != NULL; fact++) {
            if (strlen(fact->name) == size && memcmp(fact->name, name, size) == 0) {
                put_text(out, fact->text);
            }
        }
        at = name + size + 2;
    }
    (void)fputs(at, out);
}

static const char *env(const char *name)
{
    const char *value = getenv(name);

    return value != NULL ? value : "unknown";
}

/* The caller's to free; NULL: no memory. */
static char *make_page(const struct life *life, const char *nonce)
{
    char left[24];
    char age[24];
    char visits[24];
    char refresh[24];
    char *page = NULL;
    size_t size = 0;
    int64_t now = now_ms();
    int64_t left_s = (life->end_ms - now + 999) / 1000;
    const struct fact facts[] = {
        {"nonce", nonce},
        {"region", env("FLY_REGION")},
        {"name", env("FLY_NAME")},
        {"machine", env("FLY_MACHINE")},
        {"vm", env("FLY_VM")},
        {"left", left},
        {"age", age},
        {"visits", visits},
        {"refresh", refresh},
        {NULL, NULL},
    };

    (void)snprintf(left, sizeof left, "%jd", (intmax_t)left_s);
    (void)snprintf(age, sizeof age, "%jd", (intmax_t)((now - life->born_ms) / 1000));
    (void)snprintf(visits, sizeof visits, "%u", life->visits);
    /* the last page stays: behind it is nobody who could answer */
    (void)snprintf(refresh, sizeof refresh, "%d", left_s > REFRESH_S ? REFRESH_S : SECONDS_MAX);
    FILE *out = open_memstream(&page, &size);
    if (out == NULL) {
        return NULL;
    }
    put_page(out, facts);
    return fclose(out) == 0 ? page : NULL;
}

/* --- the server --- */

static enum MHD_Result answer(struct MHD_Connection *to, unsigned status, char *body,
                              const char *const headers[][2])
{
    struct MHD_Response *response =
        body != NULL ? MHD_create_response_from_buffer(strlen(body), body, MHD_RESPMEM_MUST_FREE)
                     : NULL;

    if (response == NULL) {
        free(body);
        return MHD_NO;
    }
    for (size_t i = 0; headers[i][0] != NULL; i++) {
        (void)MHD_add_response_header(response, headers[i][0], headers[i][1]);
    }
    (void)MHD_add_response_header(response, "Cache-Control", "no-store");
    (void)MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
    (void)MHD_add_response_header(response, "Connection", "close");
    enum MHD_Result queued = MHD_queue_response(to, status, response);
    MHD_destroy_response(response);
    return queued;
}

static enum MHD_Result answer_page(struct MHD_Connection *to, const struct life *life)
{
    uint64_t random[2] = {0};
    char nonce[33];
    char policy[256];

    if (getrandom(random, sizeof random, 0) != (ssize_t)sizeof random) {
        return MHD_NO;
    }
    (void)snprintf(nonce, sizeof nonce, "%016jx%016jx", (uintmax_t)random[0], (uintmax_t)random[1]);
    (void)snprintf(
        policy, sizeof policy,
        "default-src 'none'; style-src 'nonce-%s'; script-src 'nonce-%s'; img-src data:; "
        "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
        nonce, nonce);
    const char *const headers[][2] = {{"Content-Type", "text/html; charset=utf-8"},
                                      {"Content-Security-Policy", policy},
                                      {"Referrer-Policy", "no-referrer"},
                                      {NULL, NULL}};
    return answer(to, MHD_HTTP_OK, make_page(life, nonce), headers);
}

static void count_visit(struct life *life)
{
    if (life->visits++ == 0) {
        life->end_ms = now_ms() + life->seconds * 1000;
        (void)printf("first visitor: exiting in %jd seconds\n", (intmax_t)life->seconds);
    }
}

static enum MHD_Result on_request(void *user, struct MHD_Connection *from, const char *path,
                                  const char *method, const char *version, const char *body,
                                  size_t *body_size, void **request)
{
    static const char *const plain[][2] = {{"Content-Type", "text/plain"}, {NULL, NULL}};
    static const char *const refused[][2] = {
        {"Content-Type", "text/plain"}, {"Allow", "GET, HEAD"}, {NULL, NULL}};
    struct life *life = user;
    bool get = strcmp(method, MHD_HTTP_METHOD_GET) == 0;

    (void)version, (void)body, (void)body_size, (void)request;
    if (!get && strcmp(method, MHD_HTTP_METHOD_HEAD) != 0) {
        return answer(from, MHD_HTTP_METHOD_NOT_ALLOWED, strdup("Method not allowed.\n"), refused);
    }
    if (strcmp(path, "/") == 0 && get) {
        count_visit(life);
    } else if (strcmp(path, "/") != 0 && strcmp(path, "/again") != 0) {
        return answer(from, MHD_HTTP_NOT_FOUND, strdup("There is only one page: /\n"), plain);
    }
    return answer_page(from, life);
}

/* --- its life --- */

/* False: it is told on stderr. `otherwise`: without such a variable; 0: there must be one. */
static bool read_number(const char *name, long otherwise, long max, long *out)
{
    const char *text = getenv(name);
    char *end = NULL;

    *out = text != NULL ? strtol(text, &end, 10) : otherwise;
    if (*out < 1 || *out > max || (text != NULL && *end != '\0')) {
        (void)fprintf(stderr, "flyuseless: %s must be a number from 1 to %ld\n", name, max);
        return false;
    }
    return true;
}

int main(void)
{
    long port = 0;
    long seconds = 0;

    if (!read_number("PORT", 0, UINT16_MAX, &port) ||
        !read_number("USELESS_SECONDS", SECONDS, SECONDS_MAX, &seconds)) {
        return EXIT_USAGE;
    }
    struct life life = {.seconds = seconds, .born_ms = now_ms()};
    const struct sockaddr_in at = {.sin_family = AF_INET,
                                   .sin_port = htons((uint16_t)port),
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct MHD_Daemon *server =
        MHD_start_daemon(MHD_USE_EPOLL, 0, NULL, NULL, on_request, &life, MHD_OPTION_SOCK_ADDR, &at,
                         MHD_OPTION_CONNECTION_LIMIT, (unsigned)CONNECTIONS_MAX,
                         MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)CONNECTION_BYTES,
                         MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)SILENCE_S, MHD_OPTION_END);
    if (server == NULL) {
        (void)fprintf(stderr, "flyuseless: cannot listen on 127.0.0.1:%ld: %s\n", port,
                      strerror(errno));
        return EXIT_FAILURE;
    }
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    (void)printf("listening on 127.0.0.1:%ld\n", port);
    life.end_ms = life.born_ms + PATIENCE * seconds * 1000;
    for (int64_t left = life.end_ms - now_ms(); left > 0; left = life.end_ms - now_ms()) {
        if (MHD_run_wait(server, (int32_t)left) != MHD_YES) {
            return EXIT_FAILURE;
        }
    }
    MHD_stop_daemon(server);
    (void)printf("exiting; total visits: %u\n", life.visits);
    return EXIT_SUCCESS;
}

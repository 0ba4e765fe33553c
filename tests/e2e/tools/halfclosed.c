/*
 * halfclosed - clients that stand around: idle, cut in the middle of something, or with their half
 * of the connection closed, as proxies and nc leave it. A node must answer those whom the protocol
 * lets it answer, and have nothing to do with the rest.
 *
 *   fly_halfclosed --pid PID --token TOKEN [--http PORT] [--https PORT] [--rpc PORT] [--pub PORT]
 *                  [--clients N] [--seconds S] [--limit PERCENT]
 *
 * Opens its clients kind by kind on loopback and leaves them open; after each kind it looks how
 * much of a core the process has used, then for S seconds with all of them. Exits 1 when an answer
 * is missing, a thread never rests, or more than PERCENT was used in the end. Prints a line a kind.
 */
#include <argp.h>
#include <dirent.h>
#include <netinet/in.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "fly/v1/edge.pb-c.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/rpc/method.h"
#include "proto/wire/frame.h"

enum { WORDS_MAX = 16384, CLIENTS_MAX = 4096, ANSWER_S = 20, SETTLE_MS = 100, LOOK_MS = 300 };

enum { THREADS_MAX = 256, WANTED_MAX = 80 /* per cent */, LOOKS_MAX = 5 };

enum port { HTTP, HTTPS, RPC, PUB, PORTS };

enum words {
    TEXT,     /* as it stands, with the token's header for each @ */
    TLS_TEXT, /* the same through TLS, whose end is not announced */
    PREFACE,  /* of RPC, and what stands before: */
    HELLO,
    CALL,
    STREAM,
};

struct kind {
    const char *name;
    enum port port;
    enum words words;
    bool half; /* it closes its half then */
    const char *text;
    const char *answer; /* must come */
};

#define GET(path) "GET " path " HTTP/1.1\r\nHost: a\r\n@\r\n"
#define POST(path) "POST " path " HTTP/1.1\r\nHost: a\r\n@Content-Length: 44\r\n\r\n"
#define LIVE                                                                                       \
    "GET /v1/live HTTP/1.1\r\nHost: a\r\n@Upgrade: websocket\r\nConnection: Upgrade\r\n"           \
    "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
#define WHOLE_BODY "{\"region\":\"NONE\",\"cores\":1,\"memory\":1000000}"
#define HALF_HANDSHAKE "\x16\x03\x01\x02\x01\x01\x01\x01\xfc\x03\x03"

static const struct kind kinds[] = {
    {"http: nothing said", HTTP, TEXT, false, "", NULL},
    {"http: nothing said, half closed", HTTP, TEXT, true, "", NULL},
    {"http: half a head", HTTP, TEXT, false, "GET /v1/limits HTTP/1.1\r\nHo", NULL},
    {"http: half a head, half closed", HTTP, TEXT, true, "GET /v1/limits HTTP/1.1\r\nHo", NULL},
    {"http: a page, half closed", HTTP, TEXT, true, GET("/"), " 200 OK"},
    {"http: an answer at once, half closed", HTTP, TEXT, true, GET("/v1/limits"), "\"vms_max\""},
    {"http: an edge's answer, half closed", HTTP, TEXT, true, GET("/v1/vms"), "{\"vms\":"},
    {"http: half a body", HTTP, TEXT, false, POST("/v1/vms") "{\"regi", NULL},
    {"http: half a body, half closed", HTTP, TEXT, true, POST("/v1/vms") "{\"regi", NULL},
    {"http: a body, half closed", HTTP, TEXT, true, POST("/v1/vms") WHOLE_BODY, "\"error\""},
    {"http: events", HTTP, TEXT, false, GET("/v1/events"), "retry: "},
    {"http: events, half closed", HTTP, TEXT, true, GET("/v1/events"), "retry: "},
    {"http: events, and more said", HTTP, TEXT, false, GET("/v1/events") "GET", NULL},
    {"http: WebSocket", HTTP, TEXT, false, LIVE, " 101 "},
    {"http: WebSocket, half closed", HTTP, TEXT, true, LIVE, NULL},
    {"https: half a handshake", HTTPS, TEXT, false, HALF_HANDSHAKE, NULL},
    {"https: half a handshake, half closed", HTTPS, TEXT, true, HALF_HANDSHAKE, NULL},
    {"https: half a head, half closed", HTTPS, TLS_TEXT, true, "GET /v1/lim", NULL},
    {"https: an answer at once, half closed", HTTPS, TLS_TEXT, true, GET("/v1/limits"), "vms_max"},
    {"https: an edge's answer, half closed", HTTPS, TLS_TEXT, true, GET("/v1/vms"), "{\"vms\":"},
    {"https: events, half closed", HTTPS, TLS_TEXT, true, GET("/v1/events"), "retry: "},
    {"https: WebSocket, half closed", HTTPS, TLS_TEXT, true, LIVE, NULL},
    {"rpc: nothing said", RPC, TEXT, false, "", NULL},
    {"rpc: nothing said, half closed", RPC, TEXT, true, "", NULL},
    {"rpc: a preface", RPC, PREFACE, false, NULL, NULL},
    {"rpc: a preface, half closed", RPC, PREFACE, true, NULL, NULL},
    {"rpc: HELLO", RPC, HELLO, false, NULL, NULL},
    {"rpc: HELLO, half closed", RPC, HELLO, true, NULL, NULL},
    {"rpc: a call, half closed", RPC, CALL, true, NULL, NULL},
    {"rpc: a stream that nobody reads", RPC, STREAM, false, NULL, NULL},
    {"rpc: a stream, half closed", RPC, STREAM, true, NULL, NULL},
    {"pub: nothing said", PUB, TEXT, false, "", NULL},
    {"pub: nothing said, half closed", PUB, TEXT, true, "", NULL},
    {"pub: half a handshake", PUB, TEXT, false, "\x01SP", NULL},
    {"pub: half a handshake, half closed", PUB, TEXT, true, "\x01SP", NULL},
};

struct client {
    int fd;
    SSL *tls;
};

struct tester {
    uint16_t ports[PORTS];
    const char *token;
    long pid;
    unsigned clients; /* of all kinds */
    unsigned seconds;
    double limit;
    SSL_CTX *tls;
    struct client open[CLIENTS_MAX];
    size_t open_count;
    bool failed;
};

/* ---- what they say ---- */

static size_t put_text(const struct tester *t, const char *text, uint8_t *out)
{
    size_t size = 0;

    for (; *text != '\0'; text++) {
        if (*text == '@') {
            size += (size_t)snprintf((char *)out + size, WORDS_MAX - size,
                                     "Authorization: Bearer %s\r\n", t->token);
        } else {
            out[size++] = (uint8_t)*text;
        }
        FLY_CHECK(size < WORDS_MAX);
    }
    return size;
}

static size_t put_frame(struct frame_header header, const void *meta, const ProtobufCMessage *body,
                        uint8_t *out)
{
    size_t size = protobuf_c_message_get_packed_size(body);

    FLY_CHECK(size + 1024 < WORDS_MAX);
    header.size = (uint32_t)(header.meta_size + size);
    frame_header_encode(&header, out);
    if (header.meta_size > 0) {
        memcpy(out + FRAME_HEADER_SIZE, meta, header.meta_size);
    }
    (void)protobuf_c_message_pack(body, out + FRAME_HEADER_SIZE + header.meta_size);
    return FRAME_HEADER_SIZE + header.size;
}

static size_t put_request(const struct rpc_method *method, const ProtobufCMessage *body,
                          uint8_t *out)
{
    uint8_t meta[FRAME_REQ_META_SIZE] = {0}; /* no deadline */

    return put_frame((struct frame_header){.type = FRAME_REQ,
                                           .call_id = frame_call_id(1, 1),
                                           .meta_size = sizeof meta,
                                           .arg = rpc_method_hash(method->name)},
                     meta, body, out);
}

static size_t put_rpc(const struct tester *t, enum words words, uint8_t *out)
{
    const struct frame_preface preface = {
        .version = FRAME_VERSION, .frame_max = 1 << 20, .window = 64 * 1024};
    Fly__V1__Hello hello = FLY__V1__HELLO__INIT;
    Fly__V1__ListRequest list = FLY__V1__LIST_REQUEST__INIT;
    Fly__V1__WatchRequest watch = FLY__V1__WATCH_REQUEST__INIT;
    size_t size = FRAME_PREFACE_SIZE;

    frame_preface_encode(&preface, out);
    hello.token = (char *)(uintptr_t)t->token;
    hello.agent = (char *)(uintptr_t) "halfclosed";
    if (words >= HELLO) {
        size +=
            put_frame((struct frame_header){.type = FRAME_HELLO}, NULL, &hello.base, out + size);
    }
    if (words == CALL) {
        size += put_request(&rpc_edge_list, &list.base, out + size);
    } else if (words == STREAM) {
        size += put_request(&rpc_edge_watch, &watch.base, out + size);
    }
    return size;
}

/* ---- connections ---- */

static void dial(struct tester *t, const struct kind *kind, struct client *c)
{
    const struct sockaddr_in at = {.sin_family = AF_INET,
                                   .sin_port = htons(t->ports[kind->port]),
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const struct timeval patience = {.tv_sec = ANSWER_S};

    c->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    FLY_CHECK(c->fd >= 0);
    (void)setsockopt(c->fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    if (connect(c->fd, (const struct sockaddr *)&at, sizeof at) != 0) {
        (void)printf("%s: no connection\n", kind->name);
        t->failed = true;
    } else if (kind->words == TLS_TEXT) {
        c->tls = SSL_new(t->tls);
        FLY_CHECK(c->tls != NULL && SSL_set_fd(c->tls, c->fd) == 1);
        FLY_CHECK(SSL_connect(c->tls) == 1);
    }
}

static void say(const struct tester *t, const struct kind *kind, const struct client *c)
{
    uint8_t words[WORDS_MAX];
    size_t size =
        kind->text != NULL ? put_text(t, kind->text, words) : put_rpc(t, kind->words, words);

    if (c->tls != NULL) {
        (void)SSL_write(c->tls, words, (int)size);
    } else if (size > 0) {
        (void)send(c->fd, words, size, MSG_NOSIGNAL);
    }
    if (kind->half) {
        (void)shutdown(c->fd, SHUT_WR);
    }
}

static bool hear(const struct kind *kind, const struct client *c)
{
    char heard[65536];
    size_t size = 0;

    while (size < sizeof heard - 1) {
        size_t room = sizeof heard - 1 - size;
        ssize_t n = c->tls != NULL ? SSL_read(c->tls, heard + size, (int)room)
                                   : recv(c->fd, heard + size, room, 0);
        if (n <= 0) {
            return false;
        }
        size += (size_t)n;
        if (memmem(heard, size, kind->answer, strlen(kind->answer)) != NULL) {
            return true;
        }
    }
    return false;
}

static void open_kind(struct tester *t, const struct kind *kind, unsigned count)
{
    size_t first = t->open_count;
    unsigned answers = 0;

    for (unsigned i = 0; i < count && t->open_count < CLIENTS_MAX; i++) {
        struct client *c = &t->open[t->open_count++];
        dial(t, kind, c);
        say(t, kind, c);
    }
    for (size_t i = first; i < t->open_count && kind->answer != NULL; i++) {
        answers += hear(kind, &t->open[i]) ? 1 : 0;
    }
    if (kind->answer != NULL && answers < t->open_count - first) {
        (void)printf("%s: %u of %zu were answered\n", kind->name, answers, t->open_count - first);
        t->failed = true;
    }
}

/* ---- what the process has to do ---- */

struct thread {
    long id;
    int64_t ran_us;
    int64_t wanted_us; /* ran, or would have */
};

/* Its threads now; at most THREADS_MAX. */
static size_t see(const struct tester *t, struct thread *out)
{
    char path[64];
    const struct dirent *entry = NULL;
    size_t count = 0;

    (void)snprintf(path, sizeof path, "/proc/%ld/task", t->pid);
    DIR *folder = opendir(path);
    FLY_CHECK(folder != NULL);
    while (count < THREADS_MAX && (entry = readdir(folder)) != NULL) {
        unsigned long long ran = 0;
        unsigned long long waited = 0;
        char file_path[384];
        (void)snprintf(file_path, sizeof file_path, "%s/%s/schedstat", path, entry->d_name);
        FILE *file = fopen(file_path, "r");
        if (file != NULL && fscanf(file, "%llu %llu", &ran, &waited) == 2) {
            out[count++] = (struct thread){.id = strtol(entry->d_name, NULL, 10),
                                           .ran_us = (int64_t)(ran / 1000),
                                           .wanted_us = (int64_t)((ran + waited) / 1000)};
        }
        if (file != NULL) {
            (void)fclose(file);
        }
    }
    (void)closedir(folder);
    return count;
}

static void rest(int64_t ms)
{
    const struct timespec time = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};

    (void)nanosleep(&time, NULL);
}

/* What the process took of a core in `ms`, and what its busiest thread wanted, in hundredths. */
static void measure(const struct tester *t, int64_t ms, double *ran, double *wanted)
{
    struct thread before[THREADS_MAX];
    struct thread after[THREADS_MAX];
    int64_t ran_us = 0;
    int64_t wanted_us = 0;

    size_t before_count = see(t, before);
    int64_t begin_us = fly_clock_boot_us();
    rest(ms);
    size_t after_count = see(t, after);
    double whole = (double)(fly_clock_boot_us() - begin_us) / 100;
    for (size_t i = 0; i < after_count; i++) {
        for (size_t k = 0; k < before_count; k++) {
            if (before[k].id == after[i].id) {
                int64_t more = after[i].wanted_us - before[k].wanted_us;
                ran_us += after[i].ran_us - before[k].ran_us;
                wanted_us = more > wanted_us ? more : wanted_us;
            }
        }
    }
    *ran = (double)ran_us / whole;
    *wanted = (double)wanted_us / whole;
}

/* On a busy machine little time is left for a thread that turns in vain: what tells it is that it
 * always wants some. One that only waited long for a moment of it does not the next time. */
static void look(struct tester *t, const char *name, int64_t ms, double limit)
{
    double ran = 0;
    double wanted = 0;
    bool much = true;

    rest(SETTLE_MS);
    for (unsigned i = 0; i < LOOKS_MAX && much; i++) {
        measure(t, ms, &ran, &wanted);
        much = ran > limit || wanted > WANTED_MAX;
    }
    (void)printf("%5.1f %% of a core, busiest thread wants %3.0f %%, %4zu clients, %s%s\n", ran,
                 wanted, t->open_count, name, much ? ": TOO MUCH" : "");
    (void)fflush(stdout);
    t->failed = t->failed || much;
}

static void run(struct tester *t)
{
    unsigned count = 0;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(kinds); i++) {
        count += t->ports[kinds[i].port] != 0 ? 1 : 0;
    }
    look(t, "before", LOOK_MS, 100);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(kinds); i++) {
        if (t->ports[kinds[i].port] != 0) {
            open_kind(t, &kinds[i], (t->clients + count - 1) / count);
            look(t, kinds[i].name, LOOK_MS, 100);
        }
    }
    look(t, "all", (int64_t)t->seconds * 1000, t->limit);
    for (size_t i = 0; i < t->open_count; i++) {
        SSL_free(t->open[i].tls);
        (void)close(t->open[i].fd);
    }
}

enum { OPTION_PID = 1, OPTION_TOKEN, OPTION_CLIENTS, OPTION_SECONDS, OPTION_LIMIT, OPTION_PORT };

static error_t parse_option(int key, char *value, struct argp_state *state)
{
    struct tester *t = state->input;

    switch (key) {
    case OPTION_PID:
        t->pid = strtol(value, NULL, 10);
        return 0;
    case OPTION_TOKEN:
        t->token = value;
        return 0;
    case OPTION_CLIENTS:
        t->clients = (unsigned)strtoul(value, NULL, 10);
        return 0;
    case OPTION_SECONDS:
        t->seconds = (unsigned)strtoul(value, NULL, 10);
        return 0;
    case OPTION_LIMIT:
        t->limit = strtod(value, NULL);
        return 0;
    case OPTION_PORT + HTTP:
    case OPTION_PORT + HTTPS:
    case OPTION_PORT + RPC:
    case OPTION_PORT + PUB:
        t->ports[key - OPTION_PORT] = (uint16_t)strtoul(value, NULL, 10);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

int main(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"pid", OPTION_PID, "PID", 0, "the node", 0},
        {"token", OPTION_TOKEN, "TOKEN", 0, "with scopes read and watch", 0},
        {"http", OPTION_PORT + HTTP, "PORT", 0, "its dashboard", 0},
        {"https", OPTION_PORT + HTTPS, "PORT", 0, "its dashboard, with TLS", 0},
        {"rpc", OPTION_PORT + RPC, "PORT", 0, "its RPC", 0},
        {"pub", OPTION_PORT + PUB, "PORT", 0, "its feed", 0},
        {"clients", OPTION_CLIENTS, "N", 0, "of all kinds together [200]", 0},
        {"seconds", OPTION_SECONDS, "N", 0, "to look at all of them [2]", 0},
        {"limit", OPTION_LIMIT, "PERCENT", 0, "of a core that it may use then [100]", 0},
        {0},
    };
    static const struct argp argp = {.options = options, .parser = parse_option};
    static struct tester t = {.clients = 200, .seconds = 2, .limit = 100};

    (void)argp_parse(&argp, argc, argv, 0, NULL, &t);
    if (t.pid == 0 || t.token == NULL) {
        (void)fprintf(stderr, "halfclosed: --pid and --token are needed\n");
        return 2;
    }
    t.tls = SSL_CTX_new(TLS_client_method());
    FLY_CHECK(t.tls != NULL);
    run(&t);
    SSL_CTX_free(t.tls);
    return t.failed ? 1 : 0;
}

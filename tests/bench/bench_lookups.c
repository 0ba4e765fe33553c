/*
 * bench_lookups - lookups and launches through a node's nng listener, beside an empty call.
 *
 *   bench_lookups URL TOKEN NODE-PID ROUNDS MILLISECONDS
 *
 * Each figure makes one call at a time. tests/bench/lookups prepares the node, and reads the JSON
 * lines of figure.h that this program prints.
 */
#include <nng/nng.h>
#include <nng/protocol/reqrep0/req.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.pb-c.h"
#include "fly/v1/health.pb-c.h"
#include "fly/v1/nng.pb-c.h"
#include "proto/base/check.h"
#include "tests/bench/figure.h"

#define GB UINT64_C(1000000000)

enum kind { ECHO, REGIONS, LOOKUP, LAUNCH };

static const struct row {
    const char *name;
    enum kind kind;
    char *region;
    char *where; /* if it ends in '=', each call adds another number */
    Fly__V1__Packing packing;
    bool beside_lookups;
    char *devices;
} rows[] = {
    {"lookup", LOOKUP, "SIN", .where = ""},
    {"empty", .kind = ECHO},
    {"regions", .kind = REGIONS},
    {"lookup_small_region", LOOKUP, "AMS", .where = ""},
    {"lookup_where", LOOKUP, "SIN", .where = "gpu"},
    {"lookup_new_where", LOOKUP, "SIN", .where = "rack="},
    {"lookup_new_negation", LOOKUP, "SIN", .where = "gpu,rack!="},
    {"lookup_new_common", LOOKUP, "SIN", .where = "shelf="},
    {"lookup_device", LOOKUP, "SIN", "", .devices = "gpu=2"},
    {"launch", LAUNCH, "SIN", .where = ""},
    {"launch_spread", LAUNCH, "SIN", "", .packing = FLY__V1__PACKING__PACKING_SPREAD},
    {"launch_binpack", LAUNCH, "SIN", "", .packing = FLY__V1__PACKING__PACKING_BINPACK},
    {"launch_where", LAUNCH, "SIN", .where = "gpu"},
    {"launch_device", LAUNCH, "SIN", "", .devices = "gpu=2"},
    {"launch_beside_lookups", LAUNCH, "SIN", "", .beside_lookups = true},
};

static char *token;
static atomic_bool looks_up;

/* The caller frees the reply. */
static Fly__V1__NngReply *call(nng_socket socket, char *method, const ProtobufCMessage *body)
{
    Fly__V1__NngRequest request = FLY__V1__NNG_REQUEST__INIT;
    uint8_t packed[512];
    nng_msg *message = NULL;

    request.method = method;
    request.token = token;
    request.body = (ProtobufCBinaryData){protobuf_c_message_pack(body, packed), packed};
    FLY_CHECK(nng_msg_alloc(&message, fly__v1__nng_request__get_packed_size(&request)) == 0);
    (void)fly__v1__nng_request__pack(&request, nng_msg_body(message));
    FLY_CHECK(nng_sendmsg(socket, message, 0) == 0 && nng_recvmsg(socket, &message, 0) == 0);
    Fly__V1__NngReply *reply =
        fly__v1__nng_reply__unpack(NULL, nng_msg_len(message), nng_msg_body(message));
    nng_msg_free(message);
    FLY_CHECK(reply != NULL);
    if (reply->status != 0) {
        (void)fprintf(stderr, "%s: %s\n", method, reply->message);
        exit(1);
    }
    return reply;
}

static Fly__V1__NngReply *ask(nng_socket socket, const struct row *row)
{
    static atomic_uint calls;
    const unsigned number = atomic_fetch_add(&calls, 1);
    Fly__V1__CandidatesRequest lookup = FLY__V1__CANDIDATES_REQUEST__INIT;
    Fly__V1__LaunchRequest launch = FLY__V1__LAUNCH_REQUEST__INIT;
    const Fly__V1__EchoMessage empty = FLY__V1__ECHO_MESSAGE__INIT;
    char text[64];

    if (row->kind == LOOKUP) {
        const size_t size = strlen(row->where);
        (void)snprintf(text, sizeof text, "%s%u", row->where, number % 15);
        lookup.region = row->region;
        lookup.where = size > 0 && row->where[size - 1] == '=' ? text : row->where;
        lookup.devices = row->devices;
        lookup.cores = 1;
        lookup.memory_bytes = 8 * GB + number;
        return call(socket, "fly.v1.Edge/Candidates", &lookup.base);
    }
    if (row->kind == LAUNCH) {
        launch.key.len = (size_t)snprintf(text, sizeof text, "bench-lookups-key-%u", number);
        launch.key.data = (uint8_t *)text;
        launch.region = row->region;
        launch.where = row->where;
        launch.packing = row->packing;
        launch.devices = row->devices;
        launch.cores = 1;
        launch.memory_bytes = GB;
        return call(socket, "fly.v1.Edge/Launch", &launch.base);
    }
    return call(socket, row->kind == ECHO ? "fly.v1.Health/Echo" : "fly.v1.Edge/Regions",
                &empty.base);
}

/* Keeps the machines as full as they were. */
static void destroy(nng_socket socket, ProtobufCBinaryData body)
{
    Fly__V1__LaunchReply *launched = fly__v1__launch_reply__unpack(NULL, body.len, body.data);
    Fly__V1__DestroyRequest request = FLY__V1__DESTROY_REQUEST__INIT;

    FLY_CHECK(launched != NULL && launched->vm != NULL);
    request.vm = launched->vm->id;
    fly__v1__nng_reply__free_unpacked(call(socket, "fly.v1.Edge/Destroy", &request.base), NULL);
    fly__v1__launch_reply__free_unpacked(launched, NULL);
}

static void *keep_looking_up(void *socket)
{
    while (atomic_load(&looks_up)) {
        fly__v1__nng_reply__free_unpacked(ask(*(nng_socket *)socket, &rows[0]), NULL);
    }
    return NULL;
}

static void measure(nng_socket sockets[2], const struct row *row, struct figure *f, int64_t ms)
{
    pthread_t other;

    atomic_store(&looks_up, row->beside_lookups);
    FLY_CHECK(pthread_create(&other, NULL, keep_looking_up, &sockets[1]) == 0);
    figure_begin(f);
    for (int64_t at_ns = f->begin_ns; at_ns - f->begin_ns < ms * 1000000;
         at_ns = figure_clock_ns()) {
        Fly__V1__NngReply *reply = ask(sockets[0], row);
        figure_call(f, figure_clock_ns() - at_ns);
        if (row->kind == LAUNCH) {
            destroy(sockets[0], reply->body);
        }
        fly__v1__nng_reply__free_unpacked(reply, NULL);
    }
    figure_end(f);
    atomic_store(&looks_up, false);
    FLY_CHECK(pthread_join(other, NULL) == 0);
}

int main(int argc, char **argv)
{
    static struct figure figures[FLY_ARRAY_COUNT(rows)];
    nng_socket sockets[2];

    if (argc != 6) {
        (void)fputs("usage: bench_lookups URL TOKEN NODE-PID ROUNDS MILLISECONDS\n", stderr);
        return 64;
    }
    token = argv[2];
    for (size_t i = 0; i < 2; i++) {
        FLY_CHECK(nng_req0_open(&sockets[i]) == 0 && nng_dial(sockets[i], argv[1], NULL, 0) == 0);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        figure_init(&figures[i], rows[i].name, rows[i].name, (pid_t)strtol(argv[3], NULL, 10));
    }
    for (long round = strtol(argv[4], NULL, 10); round > 0; round--) {
        for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
            measure(sockets, &rows[i], &figures[i], strtol(argv[5], NULL, 10));
        }
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        figure_summary(&figures[i], NULL);
        figure_fini(&figures[i]);
    }
    return 0;
}

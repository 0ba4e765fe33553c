/* Uploads, imports, exports and the machines file against a host that answers in batches, as a
 * distant one does, and that reorders, refuses and loses calls by a seed. */
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#include "client/lib/machines_file.h"
#include "client/lib/upload.h"
#include "client/lib/volume/transfer.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/machines_file.rpc.h"
#include "fly/v1/volume_transfers.rpc.h"
#include "proto/base/check.h"
#include "proto/rpc/server.h"
#include "proto/wire/window.h"

enum { SIZE = (12 << 20) + 12345, CHUNK = 512 << 10, QUEUE_MAX = 512, SEEDS = 3 };
enum kind { UPLOAD, IMPORT, EXPORT, MACHINES, KINDS };

struct script {
    uint32_t window;
    uint64_t seed;       /* 0: no faults */
    uint64_t full_at;    /* the disk is full from this offset on; 0: never */
    uint64_t stopped_at; /* a person presses Ctrl-C there; 0: never */
    bool is_far;         /* until calls overlap, a batch takes longer than a slow client's parts */
};

static uint8_t source[SIZE];
static struct {
    struct script script;
    struct rpc_server *server;
    struct fly_rng rng;
    pthread_mutex_t lock; /* of the queue and `closing` */
    struct rpc_call *queue[QUEUE_MAX];
    size_t queued;
    bool closing;

    uint8_t stored[SIZE];
    uint64_t have;
    uint64_t start; /* export: the bytes before it are gone */
    unsigned commits;
    uint64_t bytes_seen;
    size_t most_calls; /* unanswered at one time */
    size_t most_bytes;
    unsigned faults;
} host = {.lock = PTHREAD_MUTEX_INITIALIZER};

static bool happens(unsigned one_in)
{
    const bool hit = host.script.seed != 0 && fly_rng_next(&host.rng) % one_in == 0;

    host.faults += hit;
    return hit;
}

static void fail_call(struct rpc_call *call, enum fly_status status, const char *text)
{
    Fly__V1__Refusal refusal = FLY__V1__REFUSAL__INIT;
    uint8_t packed[128];

    refusal.message = (char *)(uintptr_t)text;
    rpc_call_fail(call, status, text,
                  (struct fly_bytes){packed, fly__v1__refusal__pack(&refusal, packed)});
}

static void store(uint64_t offset, ProtobufCBinaryData data)
{
    if (offset <= host.have && offset + data.len > host.have) {
        FLY_CHECK(offset + data.len <= SIZE);
        memcpy(host.stored + offset, data.data, data.len);
        host.have = offset + data.len;
    }
}

static void serve_upload(struct rpc_call *call, const Fly__V1__UploadRequest *q)
{
    Fly__V1__UploadReply reply = FLY__V1__UPLOAD_REPLY__INIT;

    if (q->offset == host.have && host.script.full_at != 0 && host.have >= host.script.full_at) {
        host.have = 0; /* as the agent does, so only this reply names the cause */
        fail_call(call, FLY_RESOURCE_EXHAUSTED, "the disk is full");
        return;
    }
    if (q->offset == host.have) {
        store(q->offset, q->bytes);
    }
    host.commits = host.have == SIZE;
    reply.have = host.have;
    reply.window = host.script.window;
    rpc_call_reply(call, &reply.base);
}

static void serve_import(struct rpc_call *call, const Fly__V1__VolumeTransferRequest *q)
{
    Fly__V1__VolumeTransferReply reply = FLY__V1__VOLUME_TRANSFER_REPLY__INIT;

    if (!q->cancel && q->offset > host.have) {
        fail_call(call, FLY_OUT_OF_RANGE, "outside the window");
        return;
    }
    store(q->offset, (ProtobufCBinaryData){q->data.len / (happens(40) ? 3 : 1), q->data.data});
    if (q->end && host.have == q->offset + q->data.len) {
        FLY_CHECK(!q->ahead && host.have == SIZE);
        host.commits = 1;
    }
    reply.received = host.have;
    reply.done = host.commits > 0;
    reply.window = host.script.window;
    rpc_call_reply(call, &reply.base);
}

static void serve_export(struct rpc_call *call, const Fly__V1__VolumeTransferRequest *q)
{
    Fly__V1__VolumeTransferReply reply = FLY__V1__VOLUME_TRANSFER_REPLY__INIT;
    const uint64_t at = q->ahead && host.have > q->offset ? host.have : q->offset;
    const size_t most = happens(8) ? fly_rng_next(&host.rng) % 3 * 1000 : CHUNK;

    if (!q->cancel && q->offset < host.start) {
        fail_call(call, FLY_OUT_OF_RANGE, "outside the window");
        return;
    }
    host.start = q->offset;
    reply.data = (ProtobufCBinaryData){SIZE - at < most ? SIZE - at : most, source + at};
    host.have = at + reply.data.len;
    reply.window = host.script.window;
    reply.offset = reply.window != 0 ? at : 0;
    reply.done = host.have == SIZE;
    host.commits |= reply.done != 0;
    rpc_call_reply(call, &reply.base);
}

static void serve_machines(struct rpc_call *call, const Fly__V1__ApplyMachinesRequest *q)
{
    Fly__V1__ApplyMachinesReply reply = FLY__V1__APPLY_MACHINES_REPLY__INIT;

    if (q->offset > host.have) {
        fail_call(call, FLY_ABORTED, "interrupted");
        return;
    }
    host.have = q->offset;
    store(q->offset, q->text);
    FLY_CHECK(q->more || (!q->ahead && host.have == SIZE));
    host.commits |= !q->more;
    reply.window = q->more ? host.script.window : 0;
    rpc_call_reply(call, &reply.base);
}

static size_t size_of(const struct rpc_call *call)
{
    const struct rpc_method *method = rpc_call_method(call);
    const void *q = rpc_call_request(call);

    return method == &rpc_edge_upload ? ((const Fly__V1__UploadRequest *)q)->bytes.len
           : method == &rpc_machines_file_apply
               ? ((const Fly__V1__ApplyMachinesRequest *)q)->text.len
           : method == &rpc_volume_transfers_import
               ? ((const Fly__V1__VolumeTransferRequest *)q)->data.len
               : CHUNK;
}

static bool everybody(void *user, const void *peer)
{
    (void)user;
    (void)peer;
    return true;
}

static void serve(struct rpc_call *call)
{
    const struct rpc_method *method = rpc_call_method(call);
    const void *q = rpc_call_request(call);

    host.bytes_seen += size_of(call);
    if (host.script.stopped_at != 0 && host.have >= host.script.stopped_at) {
        host.script.stopped_at = 0;
        session_interrupt();
    }
    if (host.have > 0 && happens(60)) { /* the call is executed, and its reply is lost */
        rpc_server_disconnect(host.server, everybody, NULL);
    }
    if (happens(40)) {
        fail_call(call, FLY_UNAVAILABLE, "busy");
    } else if (method == &rpc_edge_upload) {
        serve_upload(call, q);
    } else if (method == &rpc_machines_file_apply) {
        serve_machines(call, q);
    } else {
        (method == &rpc_volume_transfers_import ? serve_import : serve_export)(call, q);
    }
}

static void *work(void *unused)
{
    struct rpc_call *batch[QUEUE_MAX];

    for (bool closing = false; !closing;) {
        size_t bytes = 0;
        const bool lingers = host.script.is_far && host.most_calls <= 1;
        (void)poll(NULL, 0, lingers ? 150 : host.script.window != 0 ? 5 : 1);
        (void)pthread_mutex_lock(&host.lock);
        const size_t count = host.queued;
        memcpy(batch, host.queue, sizeof batch);
        host.queued = 0;
        closing = host.closing;
        (void)pthread_mutex_unlock(&host.lock);
        for (size_t i = 0; i < count; i++) {
            bytes += size_of(batch[i]);
        }
        host.most_calls = count > host.most_calls ? count : host.most_calls;
        host.most_bytes = bytes > host.most_bytes ? bytes : host.most_bytes;
        for (size_t i = 0; i < count; i++) {
            if (i + 1 < count && happens(20)) {
                serve(batch[i + 1]);
                serve(batch[i++]);
            } else {
                serve(batch[i]);
            }
        }
    }
    return unused;
}

static void on_call(void *user, struct rpc_call *call)
{
    (void)user;
    (void)pthread_mutex_lock(&host.lock);
    if (host.closing) {
        fail_call(call, FLY_UNAVAILABLE, "closing");
    } else {
        FLY_CHECK(host.queued < QUEUE_MAX);
        host.queue[host.queued++] = call;
    }
    (void)pthread_mutex_unlock(&host.lock);
}

static void on_hello(void *user, struct rpc_hello *hello)
{
    Fly__V1__HelloReply reply = FLY__V1__HELLO_REPLY__INIT;
    uint8_t packed[64];

    reply.version = "test";
    rpc_hello_accept(hello, (struct fly_bytes){packed, fly__v1__hello_reply__pack(&reply, packed)},
                     user);
}

static enum fly_status read_source(void *user, uint64_t offset, ProtobufCBinaryData out,
                                   struct failure *failure)
{
    (void)user;
    (void)failure;
    FLY_CHECK(offset + out.len <= SIZE);
    memcpy(out.data, source + offset, out.len);
    return FLY_OK;
}

static void ignore_progress(void *user, uint64_t have)
{
    (void)user;
    (void)have;
}

static enum fly_status transfer(enum kind kind, struct session *session, int fd,
                                struct failure *failure)
{
    const struct volume_transfer volume = {.name = "data", .fd = fd};
    struct upload_source upload = {.about = FLY__V1__UPLOAD_REQUEST__INIT,
                                   .timeout_ms = 60000,
                                   .read = read_source,
                                   .progress = ignore_progress};
    Fly__V1__ApplyMachinesRequest file = FLY__V1__APPLY_MACHINES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    upload.about.size = SIZE;
    file.text = (ProtobufCBinaryData){SIZE, source};
    FLY_CHECK(kind != IMPORT || pwrite(fd, source, SIZE, 0) == SIZE);
    const enum fly_status status =
        kind == UPLOAD   ? upload_send(session, &upload, failure)
        : kind == IMPORT ? volume_import(session, &volume, failure)
        : kind == EXPORT ? volume_export(session, &volume, failure)
                         : machines_file_apply(session, &file, 60000, &reply, failure);
    rpc_reply_fini(&reply);
    return status;
}

static void run(enum kind kind, struct script script, enum fly_status expected)
{
    static const struct rpc_method *const methods[] = {&rpc_edge_upload, &rpc_machines_file_apply,
                                                       &rpc_volume_transfers_import,
                                                       &rpc_volume_transfers_export};
    const char *url = "tcp://127.0.0.1:0";
    const struct rpc_server_config config = {.urls = &url,
                                             .url_count = 1,
                                             .methods = methods,
                                             .method_count = FLY_ARRAY_COUNT(methods),
                                             .out_max = 4 * WINDOW_MAX,
                                             .user = &host,
                                             .on_hello = on_hello,
                                             .on_call = on_call};
    const int fd = memfd_create("volume", MFD_CLOEXEC);
    struct failure failure = {0};
    struct fly_error error;
    struct session session;
    pthread_t worker;

    memset(host.stored, 0, SIZE);
    host.script = script;
    host.closing = false;
    host.have = host.start = host.bytes_seen = host.most_calls = host.most_bytes = host.commits = 0;
    fly_rng_seed(&host.rng, script.seed);
    assert_int_equal(rpc_server_create(&host.server, &config, &error), FLY_OK);
    assert_int_equal(pthread_create(&worker, NULL, work, NULL), 0);
    session_init(&session, rpc_server_url(host.server, 0), "token");
    session.patient = true;
    if (transfer(kind, &session, fd, &failure) != expected) {
        fail_msg("kind %d, seed %d: %s", kind, (int)script.seed, failure.message);
    }
    (void)session_resume();
    session_fini(&session);
    (void)pthread_mutex_lock(&host.lock);
    host.closing = true;
    (void)pthread_mutex_unlock(&host.lock);
    assert_int_equal(pthread_join(worker, NULL), 0);
    rpc_server_destroy(host.server);
    assert_int_equal(host.commits, expected == FLY_OK);
    if (expected == FLY_OK && kind == EXPORT) {
        assert_int_equal(lseek(fd, 0, SEEK_END), SIZE);
        assert_int_equal(pread(fd, host.stored, SIZE, 0), SIZE);
    }
    assert_true(expected != FLY_OK || memcmp(host.stored, source, SIZE) == 0);
    failure_fini(&failure);
    (void)close(fd);
}

static void test_several_parts_within_the_window(void **state)
{
    (void)state;
    for (enum kind kind = 0; kind < KINDS; kind++) {
        run(kind, (struct script){.window = 2 * CHUNK, .is_far = true}, FLY_OK);
        assert_true(host.most_calls > 1);
        /* An export's cancel may meet the calls that went beyond its end. */
        assert_true(host.most_bytes <= (kind == EXPORT ? 3 : 2) * CHUNK);
        assert_true(kind == EXPORT || host.bytes_seen == SIZE);
    }
}

static void test_a_node_cannot_raise_the_limit(void **state)
{
    (void)state;
    run(IMPORT, (struct script){.window = UINT32_MAX}, FLY_OK);
    assert_true(host.most_bytes <= WINDOW_MAX);
}

static void test_one_part_without_a_window(void **state)
{
    (void)state;
    for (enum kind kind = 0; kind < KINDS; kind++) {
        run(kind, (struct script){0}, FLY_OK);
        assert_int_equal(host.most_calls, 1);
    }
}

static void test_faults_change_no_byte(void **state)
{
    const char *more = getenv("FLY_SEEDS");

    (void)state;
    for (uint64_t seed = 1; seed <= (more != NULL ? strtoull(more, NULL, 10) : SEEDS); seed++) {
        for (enum kind kind = 0; kind < KINDS; kind++) {
            run(kind, (struct script){.window = WINDOW_MAX, .seed = seed}, FLY_OK);
        }
    }
    assert_true(host.faults > 20);
}

static void test_a_refusal_is_reported(void **state)
{
    (void)state;
    run(UPLOAD, (struct script){.window = WINDOW_MAX, .full_at = SIZE / 2}, FLY_RESOURCE_EXHAUSTED);
    assert_true(host.bytes_seen < SIZE);
}

static void test_an_interrupted_transfer_commits_nothing(void **state)
{
    (void)state;
    for (enum kind kind = 0; kind < KINDS; kind++) {
        run(kind, (struct script){.window = WINDOW_MAX, .stopped_at = SIZE / 4}, FLY_CANCELLED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_several_parts_within_the_window),
        cmocka_unit_test(test_a_node_cannot_raise_the_limit),
        cmocka_unit_test(test_one_part_without_a_window),
        cmocka_unit_test(test_faults_change_no_byte),
        cmocka_unit_test(test_a_refusal_is_reported),
        cmocka_unit_test(test_an_interrupted_transfer_commits_nothing),
    };
    struct fly_rng rng;

    fly_rng_seed(&rng, 1);
    for (size_t i = 0; i < SIZE; i++) {
        source[i] = (uint8_t)fly_rng_next(&rng);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}

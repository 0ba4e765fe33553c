/*
 * flyrpc launch --image against a scripted edge: what is launched, and what is sent to a host that
 * lacks it.
 */
#include "tests/unit/support/edge_fixture.h"

#include "tests/unit/support/flyrpc_fixture.h"
#include "tests/unit/support/image_fixture.h"

#include "proto/model/workload.h"

#define LAUNCH "flyrpc launch --region sin --memory 1 --cores 1 "

enum { LARGE = 150000, HOSTED_MAX = 4, PART = 65536 };

static char large[LARGE];
static char small[] = "a layer";
static const struct layer_bytes layers[] = {{large, sizeof large}, {small, sizeof small}};
static char image[IMAGE_PATH_SIZE];

/* What a host has of a layer. */
struct hosted {
    uint8_t digest[32];
    uint64_t size;
    bool is_layer; /* or a folder */
    uint64_t have;
    uint64_t sent;  /* bytes that came from here */
    unsigned comes; /* so many answers say that another host has it; then it is whole */
    char bytes[LARGE];
};

/* The edge's thread writes it, under the edge's lock. */
static struct {
    struct hosted hosted[HOSTED_MAX];
    size_t count;
    unsigned uploads;
    uint8_t workload[WORKLOAD_BYTES_MAX];
    size_t size;
    char arch[16];
} world;

static struct hosted *find(const void *digest)
{
    for (size_t i = 0; i < world.count; i++) {
        if (memcmp(world.hosted[i].digest, digest, 32) == 0) {
            return &world.hosted[i];
        }
    }
    FLY_CHECK(world.count < HOSTED_MAX);
    memcpy(world.hosted[world.count].digest, digest, 32);
    return &world.hosted[world.count++];
}

static void answer_upload(struct rpc_call *call, const Fly__V1__UploadRequest *request)
{
    Fly__V1__UploadReply reply = FLY__V1__UPLOAD_REPLY__INIT;

    FLY_CHECK(request->digest.len == 32 && request->size <= LARGE);
    struct hosted *layer = find(request->digest.data);
    layer->size = request->size;
    layer->is_layer = request->layer;
    world.uploads++;
    if (request->offset == layer->have && request->bytes.len > 0) {
        memcpy(layer->bytes + layer->have, request->bytes.data, request->bytes.len);
        layer->have += request->bytes.len;
        layer->sent += request->bytes.len;
    }
    if (layer->comes > 0) {
        layer->comes--;
        reply.comes = layer->comes > 0;
        layer->have = layer->comes > 0 ? layer->have : layer->size;
    }
    reply.have = layer->have;
    rpc_call_reply(call, &reply.base);
}

/* Whether a host lacks something of it. */
static bool lacks(const Fly__V1__Workload *workload)
{
    bool lacking = false;

    for (size_t i = 0; i < workload->image->n_layers; i++) {
        const Fly__V1__Layer *layer = workload->image->layers[i];
        lacking = lacking || find(layer->digest.data)->have != layer->size;
    }
    if (workload->folder.len != 0) {
        const struct hosted *folder = find(workload->folder.data);
        lacking = lacking || folder->have == 0 || folder->have != folder->size;
        FLY_CHECK(!folder->is_layer);
    }
    return lacking;
}

/* True: it was refused. */
static bool refuse_run(struct rpc_call *call, const Fly__V1__RunRequest *request)
{
    static uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    Fly__V1__Refusal refusal = FLY__V1__REFUSAL__INIT;
    const Fly__V1__Workload *workload = NULL;
    struct fly_error error = {0};
    uint8_t packed[64];
    struct fly_bytes detail = {0};

    world.size = request->workload.len;
    memcpy(world.workload, request->workload.data, world.size);
    (void)fly_copy_string(world.arch, sizeof world.arch, request->launch->arch);
    enum fly_status status = workload_check((struct fly_bytes){world.workload, world.size}, &arena,
                                            &workload, NULL, &error);
    if (status == FLY_OK && lacks(workload)) {
        refusal.reason = R(FOLDER_MISSING);
        refusal.slice = TAG_A;
        detail = (struct fly_bytes){packed, fly__v1__refusal__pack(&refusal, packed)};
        status = FLY_FAILED_PRECONDITION;
    }
    if (status != FLY_OK) {
        rpc_call_fail(call, status, error.text, detail);
    }
    return status != FLY_OK;
}

static void answer_images(struct rpc_call *call, bool prune)
{
    Fly__V1__ImagesReply reply = FLY__V1__IMAGES_REPLY__INIT;
    Fly__V1__HostImage one = FLY__V1__HOST_IMAGE__INIT;
    Fly__V1__HostImage *images[] = {&one};
    char *unreachable[] = {"far"};

    one.name = "nginx:1.27";
    one.machine = "sin-05";
    one.region = "SIN";
    one.bytes = 70000000;
    one.vms = 2;
    reply.images = images;
    reply.n_images = 1;
    reply.unreachable = unreachable;
    reply.n_unreachable = prune ? 1 : 0;
    reply.freed_bytes = prune ? 3000000 : 0;
    rpc_call_reply(call, &reply.base);
}

static bool takes(struct edge *edge, struct rpc_call *call)
{
    const ProtobufCMessage *request = rpc_call_request(call);
    bool taken = false;

    (void)pthread_mutex_lock(&edge->lock);
    if (rpc_call_method(call) == &rpc_edge_upload) {
        answer_upload(call, (const Fly__V1__UploadRequest *)request);
        taken = true;
    } else if (rpc_call_method(call) == &rpc_edge_run) {
        taken = refuse_run(call, (const Fly__V1__RunRequest *)request);
    } else if (rpc_call_method(call) == &rpc_edge_images ||
               rpc_call_method(call) == &rpc_edge_prune_images) {
        answer_images(call, rpc_call_method(call) == &rpc_edge_prune_images);
        taken = true;
    }
    (void)pthread_mutex_unlock(&edge->lock);
    return taken;
}

static void start(struct edge *edge)
{
    static const struct act good[] = {{.kind = ACT_OK}};

    memset(&world, 0, sizeof world);
    edge_start(edge, good, 1);
    (void)pthread_mutex_lock(&edge->lock);
    edge->takes = takes;
    (void)pthread_mutex_unlock(&edge->lock);
}

/* What one thread has written is the other's to read from here on. */
static void hand_over_world(struct edge *edge)
{
    (void)pthread_mutex_lock(&edge->lock);
    (void)pthread_mutex_unlock(&edge->lock);
}

static int run_flyrpc(struct edge *edge, const char *line, char output[static OUTPUT_SIZE])
{
    hand_over_world(edge);
    int code = flyrpc(edge->url, line, output);
    hand_over_world(edge);
    return code;
}

/* Options behind --image and its path. */
static void expect(struct edge *edge, int code, const char *options, const char *words)
{
    char output[OUTPUT_SIZE];
    char line[512];

    (void)snprintf(line, sizeof line, LAUNCH "--image %s %s", image, options);
    int got = run_flyrpc(edge, line, output);
    if (got != code || strstr(output, words) == NULL) {
        fail_msg("%s: exit code %d, not %d with \"%s\": %s", line, got, code, words, output);
    }
}

static void test_send(void **state)
{
    static struct edge edge;

    (void)state;
    start(&edge);
    expect(&edge, 0, "", "image      app.tar");
    assert_string_equal(world.arch, "amd64");
    assert_int_equal(world.count, 2);
    assert_int_equal(world.uploads, 1 + 3 + 1 + 1);
    assert_memory_equal(world.hosted[0].bytes, large, LARGE);
    assert_memory_equal(world.hosted[1].bytes, small, sizeof small);

    expect(&edge, 0, "", "0123456789ab");
    assert_int_equal(world.uploads, 6); /* it has all */

    world.hosted[0].have = PART + 5; /* and this much of the one, after a break */
    world.hosted[0].sent = 0;
    expect(&edge, 0, "", "0123456789ab");
    assert_int_equal(world.hosted[0].sent, LARGE - PART - 5);
    assert_memory_equal(world.hosted[0].bytes, large, LARGE);
    edge_stop(&edge);
}

static void test_comes(void **state)
{
    static struct edge edge;

    (void)state;
    start(&edge);
    (void)crypto_hash_sha256(world.hosted[0].digest, (const uint8_t *)large, LARGE);
    world.hosted[0].comes = 4;
    world.count = 1;
    expect(&edge, 0, "", "0123456789ab");
    assert_int_equal(world.hosted[0].sent, 0);
    assert_int_equal(world.hosted[1].sent, sizeof small);
    edge_stop(&edge);
}

/* What the launched program is, in one line. */
static void describe(char out[static OUTPUT_SIZE])
{
    const ProtobufCMessageDescriptor *type = &fly__v1__workload__descriptor;
    Fly__V1__Workload *w =
        (Fly__V1__Workload *)protobuf_c_message_unpack(type, NULL, world.size, world.workload);
    size_t size = 0;

    assert_non_null(w);
    for (size_t i = 0; i < w->n_command; i++) {
        size += (size_t)snprintf(out + size, OUTPUT_SIZE - size, "%s ", w->command[i]);
    }
    for (size_t i = 0; i < w->n_env; i++) {
        size += (size_t)snprintf(out + size, OUTPUT_SIZE - size, "%s=%s ", w->env[i]->name,
                                 w->env[i]->value);
    }
    (void)snprintf(out + size, OUTPUT_SIZE - size, "port %u user %s in %s%s", w->port,
                   w->image->user, w->image->folder, w->folder.len != 0 ? " with /app" : "");
    protobuf_c_message_free_unpacked(&w->base, NULL);
}

/* As `docker run` has it. */
static void test_merge(void **state)
{
    static const struct {
        const char *options;
        const char *words;
        const char *described;
    } cases[] = {
        {"", "2 ports, and the VM publishes port 443",
         "/bin/app -v serve PATH=/bin A=image FLYLIGHT_STOP_SIGNAL=3 port 443 user 1000:50 in "
         "/srv"},
        {"--port 8080 -- other \"a b\"", "data in /db is deleted with the VM",
         "/bin/app -v other a b PATH=/bin A=image FLYLIGHT_STOP_SIGNAL=3 port 8080 user 1000:50 in "
         "/srv"},
        {"--volume other:/d", "data in /db is deleted with the VM",
         "/bin/app -v serve PATH=/bin A=image FLYLIGHT_STOP_SIGNAL=3 port 443 user 1000:50 in "
         "/srv"},
        {"--entrypoint sh", "runs       sh",
         "sh PATH=/bin A=image FLYLIGHT_STOP_SIGNAL=3 port 443 user 1000:50 in /srv"},
        {"--entrypoint sh -- -c id", "runs       sh -c id",
         "sh -c id PATH=/bin A=image FLYLIGHT_STOP_SIGNAL=3 port 443 user 1000:50 in /srv"},
        {"--entrypoint \"\" -- id", "runs       id",
         "id PATH=/bin A=image FLYLIGHT_STOP_SIGNAL=3 port 443 user 1000:50 in /srv"},
        {"--env A=mine --env B=2", "runs",
         "/bin/app -v serve A=mine B=2 PATH=/bin FLYLIGHT_STOP_SIGNAL=3 port 443 user 1000:50 in "
         "/srv"},
        {"--env-file site/words", "runs",
         "/bin/app -v serve A=file PATH=/bin FLYLIGHT_STOP_SIGNAL=3 port 443 user 1000:50 in /srv"},
        {"--dir site", "runs",
         "/bin/app -v serve PATH=/bin A=image FLYLIGHT_STOP_SIGNAL=3 port 443 user 1000:50 in /srv "
         "with /app"},
    };
    static struct edge edge;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        char described[OUTPUT_SIZE];
        start(&edge);
        expect(&edge, 0, cases[i].options, cases[i].words);
        describe(described);
        assert_string_equal(described, cases[i].described);
        assert_int_equal(world.hosted[world.count - 1].have, world.hosted[world.count - 1].size);
        edge_stop(&edge);
    }
}

/* Who pastes the command that settles a launch launches the same. */
static void test_again(void **state)
{
    static const struct act acts[] = {{.kind = ACT_SILENT}, {.kind = ACT_OK}};
    static struct edge edge;
    static uint8_t before[WORKLOAD_BYTES_MAX];
    char output[OUTPUT_SIZE];
    char line[512];

    (void)state;
    start(&edge);
    edge.acts = acts;
    edge.act_count = 2;
    (void)snprintf(line, sizeof line, LAUNCH "--image %s --timeout 500ms -- other --port 1", image);
    assert_int_equal(run_flyrpc(&edge, line, output), 75);
    memcpy(before, world.workload, sizeof before);
    const char *again = strstr(output, "  flyrpc launch ");
    assert_non_null(again);
    (void)snprintf(line, sizeof line, "%.*s", (int)strcspn(again, "\n"), again);
    assert_int_equal(run_flyrpc(&edge, line, output), 0);
    assert_memory_equal(before, world.workload, sizeof before);
    assert_true(key_equal(&edge.keys[0], &edge.keys[1]));
    edge_stop(&edge);
}

static void test_refused(void **state)
{
    static const struct {
        const char *options;
        const char *words;
    } bads[] = {
        {"--useless", "cannot be combined with --image"},
        {"--arch arm64", "app.tar is for amd64, but --arch is arm64"},
        {"--entrypoint \"\"", "app.tar has no default command: give a command after --"},
        {"-- $(seq 300)", "limit 256"},
        {"--image ./none", "./none cannot be read: No such file"},
    };
    static struct edge edge;

    (void)state;
    start(&edge);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(bads); i++) {
        expect(&edge, 64, bads[i].options, bads[i].words);
    }
    assert_int_equal(edge.hellos, 0);
    edge_stop(&edge);
}

static void test_images(void **state)
{
    static const struct {
        const char *line;
        int code;
        const char *words;
    } cases[] = {
        {"flyrpc images", 0, "nginx:1.27  70 MB  sin-05   SIN       2  1970-01-01T00:00:00.000Z\n"},
        {"flyrpc images --json", 0, "\"bytes\":70000000,\"vms\":2"},
        {"flyrpc images prune", 75, "freed      3 MB\n"},
        {"flyrpc images prune --json", 75, "{\"freed_bytes\":3000000}\n"},
        {"flyrpc images purge", 64, "unknown command 'purge'"},
    };
    static struct edge edge;

    (void)state;
    start(&edge);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        char output[OUTPUT_SIZE];
        assert_int_equal(flyrpc(edge.url, cases[i].line, output), cases[i].code);
        if (strstr(output, cases[i].words) == NULL) {
            fail_msg("%s: %s", cases[i].line, output);
        }
    }
    edge_stop(&edge);
}

static int begin(void **state)
{
    struct writing w;

    for (size_t i = 0; i < sizeof large; i++) {
        large[i] = (char)(i * 7919 >> 8);
    }
    if (images_begin(state) != 0) {
        return -1;
    }
    write_begin(&w, "site", FORM_FOLDER);
    write_text(&w, "words", "A=file\n");
    write_layout(&w, "app.tar", FORM_TAR, config_plain, layers, 2);
    (void)fly_copy_string(image, sizeof image, w.path);
    return chdir(image_folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_send),  cmocka_unit_test(test_comes),   cmocka_unit_test(test_merge),
        cmocka_unit_test(test_again), cmocka_unit_test(test_refused), cmocka_unit_test(test_images),
    };

    return cmocka_run_group_tests(tests, begin, images_end);
}

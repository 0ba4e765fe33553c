/* The app routes against a scripted edge: input, uploads, and edits of a record. */
#include "tests/unit/support/api_fixture.h"

#define TOKEN ALL_SCOPES "+exec"
#define DEPLOY_ID "00000000000000ab"

enum { ARCHIVE_SIZE = 3000000 };

static struct api_edge edge;
/* What the scripted edge has seen, under its lock. */
static struct script {
    unsigned calls;
    uint64_t archive_size;
    uint64_t received;
    bool corrupt;
    char secret[32];
    bool fails;
    bool runs_on;
    unsigned changes;
    uint64_t change_id;
    bool id_changed;
    uint32_t count;
    uint64_t revision;
    unsigned reads_after; /* of the app, once the change was accepted */
} script;

static uint8_t byte_at(uint64_t offset)
{
    return (uint8_t)(offset * 7 + offset / 251);
}

static void on_deploys(struct rpc_call *call)
{
    Fly__V1__Deploy deploy = FLY__V1__DEPLOY__INIT;

    if (rpc_call_method(call) == &rpc_deploys_start) {
        const Fly__V1__StartDeployRequest *q = (const void *)rpc_call_request(call);
        script.archive_size = q->archive_size;
        script.received = 0;
        (void)snprintf(script.secret, sizeof script.secret, "%s",
                       q->n_secrets > 0 ? q->secrets[0]->value : "");
    } else if (rpc_call_method(call) == &rpc_deploys_upload) {
        const Fly__V1__UploadDeployRequest *q = (const void *)rpc_call_request(call);
        const size_t size = q->offset == script.received ? q->data.len : 0;
        for (size_t i = 0; i < size; i++) {
            script.corrupt |= q->data.data[i] != byte_at(script.received++);
        }
    }
    deploy.id = DEPLOY_ID;
    deploy.received = script.received;
    deploy.state = script.received < script.archive_size
                       ? FLY__V1__DEPLOY_STATE__DEPLOY_STATE_UPLOADING
                   : script.runs_on ? FLY__V1__DEPLOY_STATE__DEPLOY_STATE_RUNNING
                   : script.fails   ? FLY__V1__DEPLOY_STATE__DEPLOY_STATE_FAILED
                                    : FLY__V1__DEPLOY_STATE__DEPLOY_STATE_SUCCEEDED;
    deploy.exit_code = script.fails;
    deploy.error = script.fails ? "the app crashed" : "";
    rpc_call_reply(call, &deploy.base);
}

/* The first change meets a rollout. The hosts need three reads to carry out the second. */
static void on_apps(struct rpc_call *call)
{
    Fly__V1__AppRelease release = FLY__V1__APP_RELEASE__INIT;
    Fly__V1__App app = FLY__V1__APP__INIT;
    Fly__V1__AppStatus status = FLY__V1__APP_STATUS__INIT;
    Fly__V1__GetAppReply got = FLY__V1__GET_APP_REPLY__INIT;
    Fly__V1__ChangeAppReply changed = FLY__V1__CHANGE_APP_REPLY__INIT;

    script.calls++;
    changed.app = status.app = &app;
    got.status = &status;
    got.may_change = true;
    if (rpc_call_method(call) == &rpc_apps_get) {
        const Fly__V1__GetAppRequest *q = (const void *)rpc_call_request(call);
        script.reads_after += script.revision > 0;
        app.current = strcmp(q->name, "shop") == 0 ? &release : NULL;
        app.revision = script.revision;
        status.settled = true;
        status.desired = script.count;
        status.healthy = script.reads_after >= 3 ? script.count : 0;
        rpc_call_reply(call, &got.base);
    } else if (rpc_call_method(call) == &rpc_apps_change) {
        const Fly__V1__ChangeAppRequest *q = (const void *)rpc_call_request(call);
        script.id_changed |= script.changes > 0 && q->id != script.change_id;
        script.change_id = q->id;
        if (script.changes++ == 0) {
            edge_refuse(call, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY, false, NULL);
            return;
        }
        script.count = q->n_counts == 1 && strcmp(q->counts[0]->process, "worker") == 0
                           ? q->counts[0]->count
                           : 0;
        app.revision = ++script.revision;
        rpc_call_reply(call, &changed.base);
    } else {
        on_deploys(call);
    }
}

static struct dash *begin(struct script initial)
{
    edge_open(&edge);
    (void)pthread_mutex_lock(&edge.lock);
    script = initial;
    edge.on_apps = on_apps;
    (void)pthread_mutex_unlock(&edge.lock);
    return api_dash(&edge, &(struct dash_config){.launches_per_minute = 1000});
}

static void finish(struct dash *dash)
{
    dash_destroy(dash);
    edge_close(&edge);
}

/* `text` is part of the response's JSON. */
static void expect(struct answer answer, unsigned status, const char *text)
{
    char *json = json_dumps(answer.body, JSON_COMPACT);

    if (answer.status != status || json == NULL || strstr(json, text) == NULL ||
        strstr(json, "hunter2") != NULL) {
        fail_msg("expected %u with %s, got %u %s", status, text, answer.status, json);
    }
    free(json);
    answer_fini(&answer);
}

static void test_bad_input_reaches_no_edge(void **state)
{
    static const struct {
        const char *line;
        const char *body;
        const char *what;
    } rows[] = {
        {"POST /v1/apps", "{}", "exactly one of"},
        {"POST /v1/apps", "{\"image\":\"a\",\"source\":\"https://a\"}", "exactly one of"},
        {"POST /v1/apps", "{\"image\":\"-x\"}", "image must be a string"},
        {"POST /v1/apps", "{\"image\":\"a\",\"secret\":{}}", "unknown field 'secret'"},
        {"POST /v1/apps", "{\"image\":\"a\",\"secrets\":[\"A=hunter2\"]}", "secrets must be"},
        {"POST /v1/apps", "{\"image\":\"a\",\"secrets\":{\"A\":\"hunter2\"", "a JSON object"},
        {"POST /v1/apps", "{\"image\":\"a\",\"env\":{\"A\":1}}", "env must be"},
        {"POST /v1/apps", "{\"image\":\"a\",\"env\":{\"A\":\"a\\u0000b\"}}", "a JSON object"},
        {"POST /v1/apps", "{\"image\":\"a\",\"volumes\":\"d:/d\"}", "volumes must be"},
        {"POST /v1/apps", "{\"image\":\"a\",\"worker\":1}", "worker must be"},
        {"POST /v1/apps", "{\"image\":\"a\",\"copies\":0}", "copies must be"},
        {"POST /v1/apps", "{\"archive_size\":268435457}", "archive_size must be"},
        {"POST /v1/apps?wait=1", "{\"archive_size\":5}", "wait cannot be"},
        {"POST /v1/apps?secrets=hunter2", "{\"image\":\"a\"}", "unknown parameter"},
        {"POST /v1/apps/shop/stop?wait=", "", "wait must be"},
        {"POST /v1/apps/shop/stop?wait=2h", "", "wait must be"},
        {"POST /v1/apps/Shop/stop", "", "invalid app name 'Shop': use 1 to 63"},
        {"POST /v1/apps/shop/scale", "{\"copies\":\"0\"}", "copies must be"},
        {"POST /v1/apps/shop/scale", "{\"processes\":{\"web\":-1}}", "processes must be"},
        {"POST /v1/apps/shop/scale", "{\"processes\":{\"web\":1},\"cores\":1}", "combined"},
        {"POST /v1/apps/shop/secrets", "{\"set\":{\"A\":\"hunter2\"},\"unset\":[\"B\"]}", "either"},
        {"POST /v1/apps/shop/env", "{\"set\":{}}", "either"},
        {"POST /v1/apps/shop/protection", "{}", "must have enabled"},
        {"POST /v1/apps/shop/collaborators", "{}", "at least one user"},
        {"PUT /v1/apps/shop/archive", "", "the body is empty"},
    };
    struct dash *dash = begin((struct script){0});

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        expect(api_ask(dash, TOKEN, rows[i].line, "", rows[i].body), 400, rows[i].what);
    }
    expect(api_ask(dash, NULL, "PUT /v1/apps/shop/archive", "", "x"), 401, "not signed in");
    expect(api_ask(dash, ALL_SCOPES, "PUT /v1/apps/shop/archive", "", "x"), 403, "exec");
    expect(api_ask(dash, TOKEN, "GET /v1/changes/nothing", "", ""), 404, "no such change");
    finish(dash);
    assert_int_equal(script.calls, 0);
}

/* Declares `declared` bytes, sends `sent` of them, and reads the response. */
static struct answer upload(const struct dash *dash, const char *path, size_t declared, size_t sent)
{
    static char bytes[ARCHIVE_SIZE + 256];
    const int fd = api_connect(dash);
    const size_t head = (size_t)snprintf(
        bytes, 256, "PUT %s HTTP/1.1\r\nAuthorization: Bearer %s\r\nContent-Length: %zu\r\n\r\n",
        path, TOKEN, declared);

    for (size_t i = 0; i < sent; i++) {
        bytes[head + i] = (char)byte_at(i);
    }
    assert_int_equal(send(fd, bytes, head + sent, MSG_NOSIGNAL), head + sent);
    (void)shutdown(fd, SHUT_WR);
    return api_answer(fd);
}

static void test_uploads(void **state)
{
    static const char path[] = "/v1/changes/" DEPLOY_ID "/archive";
    struct dash *dash = begin((struct script){0});

    (void)state;
    expect(upload(dash, "/v1/apps/shop/archive?wait=20", 10, 10), 200, "succeeded");
    expect(upload(dash, "/v1/apps/shop/archive", ARCHIVE_SIZE, ARCHIVE_SIZE), 202, DEPLOY_ID);
    expect(upload(dash, "/v1/apps/shop/archive", 268435457, 0), 413, "268435456");
    /* The refusal arrives although the client sends its whole body first. */
    expect(upload(dash, "/v1/apps/Shop/archive", ARCHIVE_SIZE, ARCHIVE_SIZE), 400, "app name");

    expect(api_ask(dash, TOKEN, "POST /v1/apps", "",
                   "{\"archive_size\":3000000,\"secrets\":{\"A\":\"hunter2\"}}"),
           202, DEPLOY_ID);
    expect(upload(dash, path, 1000, 1000), 400, "less than archive_size");
    expect(upload(dash, path, ARCHIVE_SIZE, 1234567), 400, "shorter than its Content-Length");
    expect(api_ask(dash, TOKEN, "GET /v1/changes/" DEPLOY_ID, "", ""), 200, "uploading");
    expect(upload(dash, path, ARCHIVE_SIZE, ARCHIVE_SIZE), 202, DEPLOY_ID);
    expect(upload(dash, path, ARCHIVE_SIZE, ARCHIVE_SIZE), 409, "not waiting");
    finish(dash);
    assert_int_equal(script.received, ARCHIVE_SIZE);
    assert_false(script.corrupt);
    assert_string_equal(script.secret, "hunter2");
}

static void test_waiting_reports_the_outcome(void **state)
{
    struct dash *dash = begin((struct script){.fails = true});

    (void)state;
    expect(api_ask(dash, TOKEN, "POST /v1/apps/shop/rollback?wait=20s", "", ""), 422, "crashed");
    expect(api_ask(dash, TOKEN, "GET /v1/changes/" DEPLOY_ID, "", ""), 200, "\"exit_code\":1");
    finish(dash);

    dash = begin((struct script){.runs_on = true});
    const int waiting = api_send(dash, TOKEN, "GET /v1/changes/" DEPLOY_ID "?wait=1h", "", "");
    expect(api_ask(dash, TOKEN, "POST /v1/apps/shop/restart?wait=1", "", ""), 504, DEPLOY_ID);
    finish(dash);
    expect(api_answer(waiting), 503, "shutting down");
}

static void test_an_edit_waits_for_the_rollout_and_the_hosts(void **state)
{
    struct dash *dash = begin((struct script){0});

    (void)state;
    expect(api_ask(dash, TOKEN, "POST /v1/apps/shop/scale?wait=20", "",
                   "{\"processes\":{\"worker\":4}}"),
           200, "\"desired\":4,\"healthy\":4");
    expect(api_ask(dash, TOKEN, "DELETE /v1/apps/other?wait=20", "", ""), 422, "NOT_FOUND");
    expect(api_ask(dash, TOKEN, "POST /v1/apps/shop/cancel?wait=20", "", ""), 422, "no rollout");
    finish(dash);
    assert_int_equal(script.changes, 2);
    assert_false(script.id_changed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bad_input_reaches_no_edge),
        cmocka_unit_test(test_uploads),
        cmocka_unit_test(test_waiting_reports_the_outcome),
        cmocka_unit_test(test_an_edit_waits_for_the_rollout_and_the_hosts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

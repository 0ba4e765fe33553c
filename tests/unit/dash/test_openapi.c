/*
 * openapi: docs/openapi.json against the code. Every path, method, operationId and scope both ways;
 * and what the handlers really answer, against the schemas that the file names for them.
 */
#include "client/lib/app_output/shape_app.h"
#include "client/lib/app_output/shape_domain.h"
#include "client/lib/output/shape.h"
#include "dash/api/api.h"
#include "dash/api/api_internal.h"
#include "dash/platform/apps/progress.h"
#include "tests/unit/support/api_fixture.h"

/* The server's own; it answers them before the api is asked. */
static const struct api_route server_routes[] = {
    {HTTP_GET, "/v1/session", 0, "getSession", NULL},
    {HTTP_POST, "/v1/session", 0, "signIn", NULL},
    {HTTP_DELETE, "/v1/session", 0, "signOut", NULL},
    {HTTP_POST, "/v1/session/renew", 0, "renewSession", NULL},
    {HTTP_POST, "/v1/login", 0, "useInvite", NULL},
    {HTTP_POST, "/v1/hooks/{name}", 0, "deliverAppWebhook", NULL},
    {HTTP_GET, "/v1/fleet", TOKEN_SCOPE_READ, "getFleet", NULL},
    {HTTP_GET, "/v1/live", TOKEN_SCOPE_READ, "getLive", NULL},
    {HTTP_OTHER, NULL, 0, NULL, NULL},
};

static json_t *load(void)
{
    json_error_t error;
    json_t *doc = json_load_file(FLY_SOURCE "/docs/openapi.json", JSON_REJECT_DUPLICATES, &error);

    if (doc == NULL) {
        fail_msg("docs/openapi.json:%d: %s", error.line, error.text);
    }
    return doc;
}

static const char *method_of(enum http_method method)
{
    return method == HTTP_GET    ? "get"
           : method == HTTP_POST ? "post"
           : method == HTTP_PUT  ? "put"
                                 : "delete";
}

static const json_t *operation_of(const json_t *doc, const struct api_route *route)
{
    return json_object_get(json_object_get(json_object_get(doc, "paths"), route->path),
                           method_of(route->method));
}

/* Follows one "$ref" of this file. */
static const json_t *follow(const json_t *doc, const json_t *at)
{
    const char *ref = json_string_value(json_object_get(at, "$ref"));
    char part[64];

    if (ref == NULL) {
        return at;
    }
    assert_int_equal(strncmp(ref, "#/", 2), 0);
    at = doc;
    for (ref += 2; *ref != '\0';) {
        size_t size = strcspn(ref, "/");
        (void)snprintf(part, sizeof part, "%.*s", (int)size, ref);
        at = json_object_get(at, part);
        ref += size + (ref[size] == '/' ? 1 : 0);
    }
    assert_non_null(at);
    return at;
}

static size_t check_routes(const json_t *doc, const struct api_route *routes)
{
    size_t count = 0;

    for (const struct api_route *r = routes; r->path != NULL; r++, count++) {
        const json_t *operation = operation_of(doc, r);
        char scope[TOKEN_SCOPES_TEXT_SIZE];
        if (operation == NULL) {
            fail_msg("%s %s is not in docs/openapi.json", method_of(r->method), r->path);
        }
        assert_string_equal(json_string_value(json_object_get(operation, "operationId")),
                            r->operation);
        token_scopes_format(r->scope, ' ', scope);
        const char *told = json_string_value(json_object_get(operation, "x-scope"));
        assert_string_equal(told != NULL ? told : "", scope);
        const bool hides = strcmp(r->path, "/v1/hooks/{name}") == 0;
        assert_non_null(json_object_get(json_object_get(operation, "responses"), hides ? "404"
                                                                                 : r->scope != 0
                                                                                     ? "403"
                                                                                     : "401"));
    }
    return count;
}

static void test_routes(void **state)
{
    json_t *doc = load();
    size_t known = check_routes(doc, api_routes) + check_routes(doc, api_app_platform.routes) +
                   check_routes(doc, server_routes);
    size_t told = 0;
    const char *path = NULL;
    json_t *item = NULL;

    (void)state;
    json_object_foreach(json_object_get(doc, "paths"), path, item)
    {
        told += json_object_size(item);
    }
    assert_int_equal(told, known); /* each of ours is there, so none is there that is not ours */
    json_decref(doc);
}

static void check_refs(const json_t *doc, const json_t *at)
{
    const char *name = NULL;
    json_t *value = NULL;
    size_t i = 0;

    if (json_is_object(at)) {
        (void)follow(doc, at);
        json_object_foreach((json_t *)(uintptr_t)at, name, value)
        {
            check_refs(doc, value);
        }
    }
    json_array_foreach(at, i, value)
    {
        check_refs(doc, value);
    }
}

static bool is_type(const json_t *value, const char *type)
{
    return strcmp(type, "object") == 0    ? json_is_object(value)
           : strcmp(type, "array") == 0   ? json_is_array(value)
           : strcmp(type, "string") == 0  ? json_is_string(value)
           : strcmp(type, "integer") == 0 ? json_is_integer(value)
           : strcmp(type, "number") == 0  ? json_is_number(value)
           : strcmp(type, "boolean") == 0 ? json_is_boolean(value)
                                          : strcmp(type, "null") == 0 && json_is_null(value);
}

static void check_type(const json_t *schema, const json_t *value, const char *where)
{
    const json_t *types = json_object_get(schema, "type");
    bool good = json_is_string(types) && is_type(value, json_string_value(types));

    for (size_t i = 0; i < json_array_size(types); i++) {
        good = good || is_type(value, json_string_value(json_array_get(types, i)));
    }
    if (!good) {
        fail_msg("%s is of another type", where);
    }
    const json_t *words = json_object_get(schema, "enum");
    for (size_t i = 0; words != NULL && i <= json_array_size(words); i++) {
        if (i == json_array_size(words)) {
            fail_msg("%s: '%s' is none of the words", where, json_string_value(value));
        }
        if (json_equal(json_array_get(words, i), value)) {
            break;
        }
    }
}

/* Required keys are there, others are known, types fit; all the way down. */
static void check_value(const json_t *doc, const json_t *schema, json_t *value, const char *where)
{
    const char *name = NULL;
    json_t *part = NULL;
    size_t i = 0;
    char deeper[256];

    schema = follow(doc, schema);
    check_type(schema, value, where);
    json_array_foreach(json_object_get(schema, "required"), i, part)
    {
        if (json_object_get(value, json_string_value(part)) == NULL) {
            fail_msg("%s has no %s", where, json_string_value(part));
        }
    }
    if (json_is_object(value)) {
        json_object_foreach(value, name, part)
        {
            const json_t *known = json_object_get(json_object_get(schema, "properties"), name);
            const json_t *others = json_object_get(schema, "additionalProperties");
            known = known == NULL && json_is_object(others) ? others : known;
            (void)snprintf(deeper, sizeof deeper, "%s.%s", where, name);
            if (known == NULL) {
                fail_msg("%s is not in the schema", deeper);
            }
            check_value(doc, known, part, deeper);
        }
    }
    json_array_foreach(value, i, part)
    {
        (void)snprintf(deeper, sizeof deeper, "%s[]", where);
        check_value(doc, json_object_get(schema, "items"), part, deeper);
    }
}

struct sample {
    const char *path; /* of the document */
    enum http_method method;
    const char *line;
    const char *body;
    const char *status;
};

static const struct sample samples[] = {
    {"/v1/regions", HTTP_GET, "GET /v1/regions", "", "200"},
    {"/v1/regions", HTTP_GET, "GET /v1/regions?x", "", "400"},
    {"/v1/machines", HTTP_GET, "GET /v1/machines?limit=2", "", "200"},
    {"/v1/machines", HTTP_GET, "GET /v1/machines", "", "200"},
    {"/v1/machines", HTTP_GET, "GET /v1/machines?region=ZZZ", "", "404"},
    {"/v1/vms", HTTP_POST, "POST /v1/vms", "{\"region\":\"SIN\",\"cores\":1,\"memory\":1000000}",
     "201"},
    {"/v1/vms", HTTP_POST, "POST /v1/vms", "{\"region\":\"near\",\"cores\":1,\"memory\":1000000}",
     "201"},
    {"/v1/vms", HTTP_POST, "POST /v1/vms", "{", "400"},
    {"/v1/vms", HTTP_GET, "GET /v1/vms?limit=1", "", "200"},
    {"/v1/vms", HTTP_GET, "GET /v1/vms", "", "200"},
    {"/v1/vms/{id}", HTTP_GET, "GET /v1/vms/%s", "", "200"},
    {"/v1/vms/{id}", HTTP_GET, "GET /v1/vms/zzzz", "", "404"},
    {"/v1/vms/{id}/stop", HTTP_POST, "POST /v1/vms/%s/stop", "", "200"},
    {"/v1/vms/{id}/start", HTTP_POST, "POST /v1/vms/%s/start", "", "200"},
    {"/v1/vms/{id}/restart", HTTP_POST, "POST /v1/vms/zzzz/restart", "", "404"},
    {"/v1/vms/{id}/stats", HTTP_GET, "GET /v1/vms/%s/stats", "", "200"},
    {"/v1/vms/{id}/stats", HTTP_GET, "GET /v1/vms/%s/stats?limit=301", "", "400"},
    {"/v1/vms/{id}", HTTP_DELETE, "DELETE /v1/vms/%s", "", "200"},
    {"/v1/vms/{id}", HTTP_GET, "GET /v1/vms/%s", "", "200"},
    {"/v1/history", HTTP_GET, "GET /v1/history", "", "200"},
    {"/v1/history", HTTP_GET, "GET /v1/history?limit=501", "", "400"},
    {"/v1/history", HTTP_GET, "GET /v1/history?type=vm_startd", "", "400"},
    {"/v1/members", HTTP_GET, "GET /v1/members", "", "200"},
    {"/v1/limits", HTTP_GET, "GET /v1/limits", "", "200"},
    {"/v1/release", HTTP_GET, "GET /v1/release", "", "200"},
    {"/v1/release.tar", HTTP_GET, "GET /v1/release.tar", "", "404"},
    {"/v1/session", HTTP_GET, "GET /v1/session", "", "200"},
};

static void test_answers(void **state)
{
    static const struct dash_member member = {
        .name = "a", .roles = "peer", .state = "alive", .slice_count = 1, .slices = {{0xa1, 7}}};
    static const struct host_facts host = {.slice = EDGE_TAG,
                                           .machine = "sin-1",
                                           .arch = "arm64",
                                           .load = 0.25,
                                           .runtime_count = 2,
                                           .runtimes = {{"node", "20.11.1"}, {"go", ""}}};
    static struct api_edge edge;
    const struct dash_config limits = {.vms_max = 60};
    json_t *doc = load();
    char line[128];

    (void)state;
    check_refs(doc, doc);
    edge_open(&edge);
    struct dash *dash = api_dash(&edge, &limits);
    dash_set_members(dash, &member, 1);
    dash_set_hosts(dash, &host, 1);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(samples); i++) {
        const struct sample *s = &samples[i];
        const char *hole = strstr(s->line, "%s");
        (void)snprintf(line, sizeof line, "%.*s%s%s", (int)(hole != NULL ? hole - s->line : 100),
                       s->line, hole != NULL ? edge.vms[0].id : "", hole != NULL ? hole + 2 : "");
        struct answer answer = api_ask(dash, ALL_SCOPES, line, "", s->body);
        if (answer.status != strtoul(s->status, NULL, 10)) {
            fail_msg("%s: %u", line, answer.status);
        }
        const json_t *operation =
            operation_of(doc, &(struct api_route){.method = s->method, .path = s->path});
        const json_t *response =
            follow(doc, json_object_get(json_object_get(operation, "responses"), s->status));
        const json_t *content =
            json_object_get(json_object_get(response, "content"), "application/json");
        assert_non_null(content);
        assert_non_null(answer.body);
        check_value(doc, json_object_get(content, "schema"), answer.body, line);
        answer_fini(&answer);
    }
    dash_destroy(dash);
    edge_close(&edge);
    json_decref(doc);
}

/* What clients meet before, or beside, a handler: the status is told, and so are its headers. */
static void test_codes(void **state)
{
#define HEAD " HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer " ALL_SCOPES "\r\n"
    static const struct {
        const char *path;
        enum http_method method;
        const char *request;
        unsigned status;
    } rows[] = {
        {"/v1/session", HTTP_DELETE, "DELETE /v1/session" HEAD "\r\n", 204},
        {"/v1/live", HTTP_GET, "GET /v1/live" HEAD "\r\n", 426},
        {"/v1/vms", HTTP_POST, "POST /v1/vms" HEAD "Transfer-Encoding: gzip\r\n\r\n", 411},
        {"/v1/vms", HTTP_POST, "POST /v1/vms" HEAD "Content-Length: 16385\r\n\r\n", 413},
        {"/v1/session", HTTP_POST,
         "POST /v1/session HTTP/1.1\r\nContent-Length: 13\r\n\r\n{\"token\":\"x\"}", 429},
        {"/v1/vms", HTTP_GET, "GET /v1/vms" HEAD "\r\n", 503},
    };
    static struct api_edge edge;
    json_t *doc = load();

    (void)state;
    edge_open(&edge);
    struct dash *dash = api_dash(&edge, NULL);
    for (unsigned i = 0; i < 20; i++) {
        struct answer answer = api_ask(dash, NULL, "POST /v1/session", "", "{\"token\":\"x\"}");
        assert_int_equal(answer.status, 401);
        answer_fini(&answer);
    }
    edge_close(&edge);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        char text[8];
        const char *header = NULL;
        json_t *ignored = NULL;
        int fd = api_connect(dash);
        size_t size = strlen(rows[i].request);
        assert_int_equal(send(fd, rows[i].request, size, MSG_NOSIGNAL), size);
        struct answer answer = api_answer(fd);
        (void)snprintf(text, sizeof text, "%u", answer.status);
        const json_t *operation =
            operation_of(doc, &(struct api_route){.method = rows[i].method, .path = rows[i].path});
        const json_t *response =
            follow(doc, json_object_get(json_object_get(operation, "responses"), text));
        if (answer.status != rows[i].status || response == NULL) {
            fail_msg("%s: %u", rows[i].path, answer.status);
        }
        json_object_foreach(json_object_get(response, "headers"), header, ignored)
        {
            if (strstr(answer.head, header) == NULL) {
                fail_msg("%s: %u without %s", rows[i].path, answer.status, header);
            }
        }
        const json_t *content =
            json_object_get(json_object_get(response, "content"), "application/json");
        assert_int_equal(content != NULL, answer.body != NULL);
        if (content != NULL) {
            check_value(doc, json_object_get(content, "schema"), answer.body, rows[i].path);
        }
        answer_fini(&answer);
    }
    dash_destroy(dash);
    json_decref(doc);
#undef HEAD
}

/* What runs in a VM adds fields, here and in events. */
static void test_running(void **state)
{
    Fly__V1__Vm vm = FLY__V1__VM__INIT;
    Fly__V1__Event event = FLY__V1__EVENT__INIT;
    json_t *doc = load();
    const json_t *schemas = json_object_get(json_object_get(doc, "components"), "schemas");

    (void)state;
    vm.want = event.want = FLY__V1__VM_WANT__VM_WANT_RUN;
    vm.state = event.state = FLY__V1__VM_STATE__VM_STATE_FAILED;
    vm.reason = event.reason = FLY__V1__VM_REASON__VM_REASON_MEMORY;
    event.type = FLY__V1__EVENT_TYPE__EVENT_VM_CHANGED;
    event.vm = "0123456789ab";
    event.by = "ada";
    json_t *vm_told = api_vm(&vm);
    json_t *event_told = shape_event(&event, NULL);
    assert_non_null(json_object_get(vm_told, "restarts"));
    check_value(doc, json_object_get(schemas, "Vm"), vm_told, "Vm");
    check_value(doc, json_object_get(schemas, "Change"), event_told, "Change");
    json_decref(vm_told);
    json_decref(event_told);
    json_decref(doc);
}

static void test_domains(void **state)
{
    Fly__V1__DomainCertificate certificate = FLY__V1__DOMAIN_CERTIFICATE__INIT;
    Fly__V1__Domain domain = FLY__V1__DOMAIN__INIT;
    Fly__V1__DomainEdge edge = FLY__V1__DOMAIN_EDGE__INIT;
    Fly__V1__ListDomainsReply reply = FLY__V1__LIST_DOMAINS_REPLY__INIT;
    json_t *doc = load();
    const json_t *schemas = json_object_get(json_object_get(doc, "components"), "schemas");

    (void)state;
    domain.state = "active";
    reply.n_domains = reply.n_edges = 1;
    reply.domains = (Fly__V1__Domain *[]){&domain};
    reply.edges = (Fly__V1__DomainEdge *[]){&edge};
    json_t *page = shape_domain_page(&reply.base);
    Fly__V1__DomainRoute route = FLY__V1__DOMAIN_ROUTE__INIT;
    route.port = 8000;
    route.open_addresses = (char *[]){"shop.local (lan)"};
    domain.routes = (Fly__V1__DomainRoute *[]){&route};
    domain.n_routes = route.n_open_addresses = 1;
    domain.certificate = &certificate;
    domain.ordering_node = "n1";
    json_t *details = shape_domain_details(&reply.base);
    check_value(doc, json_object_get(schemas, "Domains"), page, "Domains");
    check_value(doc, json_object_get(schemas, "Domain"), details, "Domain");
    json_decref(page);
    json_decref(details);
    json_decref(doc);
}

/* An app with every optional part, and a change. */
static void test_apps(void **state)
{
    Fly__V1__AppProcess process = FLY__V1__APP_PROCESS__INIT;
    Fly__V1__AppProcessStatus observed = FLY__V1__APP_PROCESS_STATUS__INIT;
    Fly__V1__AppSchedule schedule = FLY__V1__APP_SCHEDULE__INIT;
    Fly__V1__AppRelease release = FLY__V1__APP_RELEASE__INIT;
    Fly__V1__AppRollout rollout = FLY__V1__APP_ROLLOUT__INIT;
    Fly__V1__AppFollow follow = FLY__V1__APP_FOLLOW__INIT;
    Fly__V1__AppProtection protection = FLY__V1__APP_PROTECTION__INIT;
    Fly__V1__AppSurvival survival = FLY__V1__APP_SURVIVAL__INIT;
    Fly__V1__AppEvent event = FLY__V1__APP_EVENT__INIT;
    Fly__V1__App app = FLY__V1__APP__INIT;
    Fly__V1__Vm vm = FLY__V1__VM__INIT;
    Fly__V1__AppReplica replica = FLY__V1__APP_REPLICA__INIT;
    Fly__V1__AppStatus status = FLY__V1__APP_STATUS__INIT;
    Fly__V1__GetAppReply reply = FLY__V1__GET_APP_REPLY__INIT;
    Fly__V1__Deploy deploy = FLY__V1__DEPLOY__INIT;
    json_t *doc = load();
    const json_t *schemas = json_object_get(json_object_get(doc, "components"), "schemas");

    (void)state;
    release.n_processes = release.n_schedules = app.n_history = 1;
    release.processes = (Fly__V1__AppProcess *[]){&process};
    release.schedules = (Fly__V1__AppSchedule *[]){&schedule};
    app.history = (Fly__V1__AppEvent *[]){&event};
    app.current = rollout.release = &release;
    app.rollout = &rollout;
    app.follow = &follow;
    app.protection = &protection;
    status.survival = &survival;
    replica.vm = &vm;
    status.n_processes = status.n_replicas = 1;
    status.processes = (Fly__V1__AppProcessStatus *[]){&observed};
    status.replicas = (Fly__V1__AppReplica *[]){&replica};
    status.state = "updating";
    status.app = &app;
    reply.status = &status;
    const struct {
        const char *schema;
        json_t *value;
    } rows[] = {{"AppSummary", shape_app_summary(&status)},
                {"App", shape_app(&reply.base)},
                {"AppChange", progress_of_deploy(&deploy)}};
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        check_value(doc, json_object_get(schemas, rows[i].schema), rows[i].value, rows[i].schema);
        json_decref(rows[i].value);
    }
    json_decref(doc);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_routes), cmocka_unit_test(test_answers),
        cmocka_unit_test(test_codes),  cmocka_unit_test(test_running),
        cmocka_unit_test(test_apps),   cmocka_unit_test(test_domains),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

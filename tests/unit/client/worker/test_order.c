/* What flyrpc makes of a node's order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "client/deploy/request/node_order.h"
#include "client/lib/output/exits.h"
#include "client/worker/arguments.h"
#include "client/worker/curl.h"
#include "client/worker/order.h"
#include "proto/base/process.h"
#include "tests/unit/support/fork_quietly.h"

static struct deploy_arguments arguments;
static char program[] = "flyrpc";

static Fly__Worker__Order *read_from(const char *option, const void *bytes, size_t size)
{
    const int created = memfd_create("order", 0);
    const int file = fcntl(created, F_DUPFD, EDGE_WORKER_ARGUMENTS_FD + 1);

    (void)close(created);
    assert_int_equal(write(file, bytes, size), size);
    assert_int_equal(dup2(file, EDGE_WORKER_ARGUMENTS_FD), EDGE_WORKER_ARGUMENTS_FD);
    (void)close(file);
    return worker_order_read(option);
}

static void test_the_input_of_an_older_node(void **state)
{
    static char line[40000] = "env\0set\0\0";
    static const uint8_t backup[] = {0x0a, 0};

    (void)state;
    memset(line + 9, 'x', sizeof line - 10);
    Fly__Worker__Order *order = read_from("--edge-worker", line, sizeof line);
    deploy_arguments_of(order, program, &arguments);
    assert_int_equal(arguments.count, 5);
    assert_string_equal(arguments.list[2], "set");
    assert_string_equal(arguments.list[3], "");
    assert_string_equal(arguments.list[4], line + 9);
    assert_null(arguments.list[5]);
    fly__worker__order__free_unpacked(order, NULL);

    order = read_from("--backup-worker", backup, sizeof backup);
    assert_int_equal(order->job_case, FLY__WORKER__ORDER__JOB_BACKUP);
    assert_non_null(order->backup->request);
    fly__worker__order__free_unpacked(order, NULL);

    order = read_from("--check-worker", "", 0);
    assert_int_equal(order->job_case, FLY__WORKER__ORDER__JOB_CHECK);
    fly__worker__order__free_unpacked(order, NULL);

    order = read_from("--webhook-worker", "silent\n", 7);
    assert_int_equal(order->job_case, FLY__WORKER__ORDER__JOB_CURL_CONFIG);
    assert_int_equal(order->curl_config.len, 7);
    assert_memory_equal(order->curl_config.data, "silent\n", 7);
    fly__worker__order__free_unpacked(order, NULL);
    assert_null(worker_order_read("--help"));
}

static int exit_code_for(const char *bytes, size_t size)
{
    const pid_t child = fork_quietly();

    if (child == 0) {
        (void)read_from(WORKER_ORDER_OPTION, bytes, size);
        _exit(EXIT_DONE);
    }
    return fly_process_wait(child);
}

static void test_what_is_not_understood_is_refused(void **state)
{
    (void)state;
    assert_int_equal(exit_code_for("\x0a\x00", 2), EXIT_DONE);
    assert_int_equal(exit_code_for("", 0), EXIT_USAGE);
    assert_int_equal(exit_code_for("\x0a\x05", 2), EXIT_USAGE);
    assert_int_equal(exit_code_for("\x6a\x00", 2), EXIT_TRY_AGAIN);             /* job 13 */
    assert_int_equal(exit_code_for("\x0a\x03\xf8\x7f\x01", 5), EXIT_TRY_AGAIN); /* setting 2047 */
}

static bool is_deploy(const Fly__V1__StartDeployRequest *order)
{
    return order->action == FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_DEPLOY ||
           order->action == FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_PLAN;
}

static json_t *describe_request(const Fly__V1__StartDeployRequest *order)
{
    struct deploy_request request = {.source = NULL};

    deploy_order_read(order, &request);
    json_t *all = json_pack("[s?,i,s?,O?,i]", request.source, request.trust, request.source_version,
                            request.edits, (int)request.command_count);
    for (size_t i = 0; i < request.value_count; i++) {
        (void)json_array_append_new(
            all, json_pack("[s,s]", request.values[i].setting->name, request.values[i].text));
    }
    free(request.values);
    return all;
}

/* What the worker makes of a request with an action, an app and `extra`, which is packed. */
static json_t *arguments_with(int action, const uint8_t *extra, size_t size)
{
    uint8_t packed[32] = {0x08, (uint8_t)(action | 0x80), (uint8_t)(action >> 7), 0x12, 1, 'a'};
    Fly__Worker__Order order = FLY__WORKER__ORDER__INIT;

    memcpy(packed + 6, extra, size);
    order.job_case = FLY__WORKER__ORDER__JOB_DEPLOY;
    order.deploy = fly__v1__start_deploy_request__unpack(NULL, 6 + size, packed);
    assert_non_null(order.deploy);
    if (!is_deploy(order.deploy)) {
        deploy_arguments_of(&order, program, &arguments);
    }
    json_t *result = is_deploy(order.deploy) ? describe_request(order.deploy)
                                             : json_stringn_nocheck(arguments.text, arguments.size);
    fly__v1__start_deploy_request__free_unpacked(order.deploy, NULL);
    return result;
}

static bool reaches_a_command(const ProtobufCFieldDescriptor *field)
{
    const ProtobufCEnumDescriptor *actions = &fly__v1__deploy_action__descriptor;
    const bool number =
        field->type != PROTOBUF_C_TYPE_STRING && field->type != PROTOBUF_C_TYPE_MESSAGE;
    const unsigned tag = field->id << 3 | (number ? 0 : 2);
    /* the number 1, or three bytes that are both a text and a message with a text as field 1 */
    const uint8_t extra[] = {
        (uint8_t)(tag | 0x80), (uint8_t)(tag >> 7), number ? 1 : 3, 0x0a, 1, 'x'};
    bool reaches = false;

    for (unsigned i = 0; i < actions->n_values; i++) {
        json_t *without = arguments_with(actions->values[i].value, extra, 0);
        json_t *with = arguments_with(actions->values[i].value, extra, number ? 3 : 6);
        reaches = reaches || !json_equal(without, with);
        json_decref(without);
        json_decref(with);
    }
    return reaches;
}

static void test_no_field_of_a_request_is_ignored(void **state)
{
    const ProtobufCMessageDescriptor *type = &fly__v1__start_deploy_request__descriptor;

    (void)state;
    for (unsigned i = 0; i < type->n_fields; i++) {
        const char *name = type->fields[i].name;
        /* `follow` makes a second order, `trash_name` counts only beside `trash_id`, and `git_push`
         * only beside `branch`; `options` must name a setting, and has its own test */
        if (strcmp(name, "options") != 0 && strcmp(name, "follow") != 0 &&
            strcmp(name, "trash_name") != 0 && strcmp(name, "git_push") != 0 &&
            !reaches_a_command(&type->fields[i])) {
            fail_msg("the worker ignores %s", name);
        }
    }
}

static char dash[] = "--addr=x";

/* In a child: exits 0 if `dash` is only a value or follows --, and 1 if it became an option. */
static _Noreturn void look_for_option(Fly__Worker__Order *order)
{
    if (order->job_case == FLY__WORKER__ORDER__JOB_DEPLOY && is_deploy(order->deploy)) {
        const char *source = json_string_value(json_array_get(describe_request(order->deploy), 0));
        _exit(source != NULL && source[0] == '-' ? EXIT_ERROR : EXIT_DONE);
    }
    deploy_arguments_of(order, program, &arguments);
    for (int i = 0; i < arguments.count && strcmp(arguments.list[i], "--") != 0; i++) {
        if (strncmp(arguments.list[i], dash, strlen(dash)) == 0) {
            _exit(EXIT_ERROR);
        }
    }
    _exit(EXIT_DONE);
}

static int outcome_of(Fly__Worker__Order *order)
{
    const pid_t child = fork_quietly();

    if (child == 0) {
        look_for_option(order);
    }
    return fly_process_wait(child);
}

/* Puts `dash` into each text of the message in turn. Returns how many orders were refused. */
static int try_dash_in(Fly__Worker__Order *order, ProtobufCMessage *message)
{
    char *list[] = {dash};
    int refused = 0;

    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        if (field->type != PROTOBUF_C_TYPE_STRING) {
            continue;
        }
        const bool repeated = field->label == PROTOBUF_C_LABEL_REPEATED;
        size_t unused = 0;
        size_t *count = repeated ? (size_t *)((char *)message + field->quantifier_offset) : &unused;
        void **value = (void **)((char *)message + field->offset);
        void *before = *value;
        *value = repeated ? (void *)list : dash;
        *count = 1;
        const int code = outcome_of(order);
        if (code != EXIT_DONE && code != EXIT_USAGE) {
            fail_msg("%s.%s became an option", message->descriptor->name, field->name);
        }
        refused += code == EXIT_USAGE;
        *value = before;
        *count = 0;
    }
    return refused;
}

static void test_no_value_becomes_an_option(void **state)
{
    const ProtobufCEnumDescriptor *actions = &fly__v1__deploy_action__descriptor;
    Fly__V1__StartDeployRequest request = FLY__V1__START_DEPLOY_REQUEST__INIT;
    Fly__V1__DeploySettings settings = FLY__V1__DEPLOY_SETTINGS__INIT;
    Fly__V1__DeployVariable variable = FLY__V1__DEPLOY_VARIABLE__INIT;
    Fly__V1__DeployVariable *variables[] = {&variable};
    Fly__Worker__Follow follow = FLY__WORKER__FOLLOW__INIT;
    Fly__Worker__Order order = FLY__WORKER__ORDER__INIT;

    (void)state;
    order.job_case = FLY__WORKER__ORDER__JOB_DEPLOY;
    order.deploy = &request;
    request.settings = &settings;
    request.env = request.secrets = variables;
    for (unsigned i = 0; i < actions->n_values; i++) {
        request.action = (Fly__V1__DeployAction)actions->values[i].value;
        request.n_env = request.n_secrets = 0;
        assert_int_equal(outcome_of(&order), EXIT_DONE);
        assert_true(try_dash_in(&order, &request.base) > 0);
        assert_int_equal(try_dash_in(&order, &settings.base), 0);
        request.n_env = request.n_secrets = 1;
        assert_true(try_dash_in(&order, &variable.base) <= 1); /* the name, and never the value */
    }
    request.action = FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_SET_ENV;
    request.process = program; /* APP/PROCESS */
    request.app = dash;
    assert_int_equal(outcome_of(&order), EXIT_USAGE);

    order.job_case = FLY__WORKER__ORDER__JOB_FOLLOW;
    order.follow = &follow;
    assert_int_equal(try_dash_in(&order, &follow.base), 1); /* the URL */
}

static void test_options_are_those_of_the_table(void **state)
{
    enum { DEPLOY = 0, CONFIGURE = FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_CONFIGURE };
    static const struct {
        char *name;
        char *value;
        int action;
        int code;
    } rows[] = {
        {"sleep", "5m", DEPLOY, EXIT_DONE},
        {"sleep", dash, CONFIGURE, EXIT_DONE},
        {"port", "80", CONFIGURE, EXIT_DONE},
        {"build-arg", "A=b", DEPLOY, EXIT_DONE},
        {"build-arg", "FLYRPC_TOKEN", DEPLOY, EXIT_USAGE}, /* the worker's own variable */
        {"env-file", "/etc/passwd", DEPLOY, EXIT_USAGE},
        {"file", "/etc/passwd", DEPLOY, EXIT_USAGE},
        {"file", "/etc/passwd", CONFIGURE, EXIT_USAGE},
        {"builder", "local", DEPLOY, EXIT_USAGE},
        {"volume", "a:/a", DEPLOY, EXIT_USAGE},
        {"volume", "a:/a", CONFIGURE, EXIT_USAGE},
        {"public", "", CONFIGURE, EXIT_USAGE},
        {"private", "no", DEPLOY, EXIT_USAGE},
        {"addr", "x", CONFIGURE, EXIT_USAGE},
        {"untrusted-source", "directory", DEPLOY, EXIT_USAGE},
    };
    Fly__V1__StartDeployRequest request = FLY__V1__START_DEPLOY_REQUEST__INIT;
    Fly__V1__DeployOption option = FLY__V1__DEPLOY_OPTION__INIT;
    Fly__V1__DeployOption *options[] = {&option};
    Fly__Worker__Order order = FLY__WORKER__ORDER__INIT;

    (void)state;
    order.job_case = FLY__WORKER__ORDER__JOB_DEPLOY;
    order.deploy = &request;
    request.options = options;
    request.n_options = 1;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        request.action = (Fly__V1__DeployAction)rows[i].action;
        option.name = rows[i].name;
        option.value = rows[i].value;
        if (outcome_of(&order) != rows[i].code) {
            fail_msg("%s=%s: the exit code is not %d", option.name, option.value, rows[i].code);
        }
    }
}

static void test_curl_gets_the_url_and_the_body_unchanged(void **state)
{
    Fly__Worker__Webhook webhook = FLY__WORKER__WEBHOOK__INIT;
    char url[] = "http://a/\"";
    char body[] = "{\"summary\":\"\\\"<!all>\\\\\\n\"}";

    (void)state;
    webhook.url = url;
    char *config = worker_curl_config(&webhook);
    assert_non_null(strstr(config, "\nurl = \"http://a/\\\"\"\n"));
    assert_null(strstr(config, "data-raw"));
    free(config);
    webhook.body = body;
    config = worker_curl_config(&webhook);
    /* for this text, curl's quoting is that of JSON */
    json_t *data = json_loads(strstr(config, "data-raw = ") + strlen("data-raw = "),
                              JSON_DECODE_ANY | JSON_DISABLE_EOF_CHECK, NULL);
    assert_string_equal(json_string_value(data), body);
    json_decref(data);
    free(config);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_input_of_an_older_node),
        cmocka_unit_test(test_what_is_not_understood_is_refused),
        cmocka_unit_test(test_no_field_of_a_request_is_ignored),
        cmocka_unit_test(test_no_value_becomes_an_option),
        cmocka_unit_test(test_options_are_those_of_the_table),
        cmocka_unit_test(test_curl_gets_the_url_and_the_body_unchanged),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

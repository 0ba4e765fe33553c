/* What flyrpc makes of a node's order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "client/deploy/request/node_order.h"
#include "client/lib/output/exits.h"
#include "client/worker/curl.h"
#include "client/worker/order.h"
#include "proto/base/process.h"
#include "tests/unit/support/fork_quietly.h"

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
    assert_null(worker_order_read("--help"));
    assert_int_equal(exit_code_for("\x0a\x00", 2), EXIT_DONE);
    assert_int_equal(exit_code_for("", 0), EXIT_USAGE);
    assert_int_equal(exit_code_for("\x0a\x05", 2), EXIT_USAGE);
    assert_int_equal(exit_code_for("\x6a\x00", 2), EXIT_TRY_AGAIN);             /* job 13 */
    assert_int_equal(exit_code_for("\x0a\x03\xf8\x7f\x01", 5), EXIT_TRY_AGAIN); /* setting 2047 */
}

static json_t *describe_request(const Fly__V1__StartDeployRequest *order)
{
    struct deploy_request request = {.source = NULL};

    if (order->action == FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_CONFIGURE) {
        deploy_order_read_change(order, &request);
    } else {
        deploy_order_read(order, &request);
    }
    json_t *all =
        json_pack("[s?,i,s?,O?,i,b]", request.source, request.trust, request.source_version,
                  request.edits, (int)request.command_count, request.keeps_env);
    for (size_t i = 0; i < request.value_count; i++) {
        (void)json_array_append_new(
            all, json_pack("[s,s]", request.values[i].setting->name, request.values[i].text));
    }
    free(request.values);
    return all;
}

/* What the worker makes of a request with an action, an app and `extra`, which is packed. */
static json_t *request_with(int action, const uint8_t *extra, size_t size)
{
    uint8_t packed[32] = {0x08, (uint8_t)(action | 0x80), (uint8_t)(action >> 7), 0x12, 1, 'a'};

    memcpy(packed + 6, extra, size);
    Fly__V1__StartDeployRequest *order =
        fly__v1__start_deploy_request__unpack(NULL, 6 + size, packed);
    assert_non_null(order);
    json_t *result = describe_request(order);
    fly__v1__start_deploy_request__free_unpacked(order, NULL);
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
        json_t *without = request_with(actions->values[i].value, extra, 0);
        json_t *with = request_with(actions->values[i].value, extra, number ? 3 : 6);
        reaches = reaches || !json_equal(without, with);
        json_decref(without);
        json_decref(with);
    }
    return reaches;
}

static void test_no_field_of_a_request_is_ignored(void **state)
{
    /* `follow` makes a second order, `git_push` counts only beside `branch`, and `options` has its
     * own test. The commands of the other actions read the rest themselves. */
    static const char others[] =
        " follow git_push options release restore_env with_data names "
        "process database new_app trash_id trash_name fetch skip_snapshot ";
    const ProtobufCMessageDescriptor *type = &fly__v1__start_deploy_request__descriptor;
    char word[64];

    (void)state;
    for (unsigned i = 0; i < type->n_fields; i++) {
        (void)snprintf(word, sizeof word, " %s ", type->fields[i].name);
        if (strstr(others, word) == NULL && !reaches_a_command(&type->fields[i])) {
            fail_msg("the worker ignores %s", type->fields[i].name);
        }
    }
}

static char dash[] = "--addr=x";

static int outcome_of(const Fly__V1__StartDeployRequest *order)
{
    const pid_t child = fork_quietly();

    if (child == 0) {
        (void)describe_request(order);
        _exit(EXIT_DONE);
    }
    return fly_process_wait(child);
}

static void test_no_source_becomes_an_option_of_git_or_skopeo(void **state)
{
    Fly__V1__StartDeployRequest image = FLY__V1__START_DEPLOY_REQUEST__INIT;
    Fly__V1__StartDeployRequest repository = image;

    (void)state;
    assert_int_equal(outcome_of(&image), EXIT_DONE);
    image.image = repository.git_url = dash;
    assert_int_equal(outcome_of(&image), EXIT_USAGE);
    assert_int_equal(outcome_of(&repository), EXIT_USAGE);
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
    };
    Fly__V1__StartDeployRequest request = FLY__V1__START_DEPLOY_REQUEST__INIT;
    Fly__V1__DeployOption option = FLY__V1__DEPLOY_OPTION__INIT;
    Fly__V1__DeployOption *options[] = {&option};

    (void)state;
    request.options = options;
    request.n_options = 1;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        request.action = (Fly__V1__DeployAction)rows[i].action;
        option.name = rows[i].name;
        option.value = rows[i].value;
        if (outcome_of(&request) != rows[i].code) {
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
        cmocka_unit_test(test_what_is_not_understood_is_refused),
        cmocka_unit_test(test_no_field_of_a_request_is_ignored),
        cmocka_unit_test(test_no_source_becomes_an_option_of_git_or_skopeo),
        cmocka_unit_test(test_options_are_those_of_the_table),
        cmocka_unit_test(test_curl_gets_the_url_and_the_body_unchanged),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

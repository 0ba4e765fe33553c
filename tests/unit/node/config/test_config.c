/* config: flag > environment > file > default, and what is wrong is named. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "node/config/config.h"

static void write_file(const char *dir, const char *text)
{
    char path[512];

    (void)snprintf(path, sizeof path, "%s/flylight/flynode.json", dir);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static void make_home(char *dir, size_t size)
{
    char path[512];

    (void)snprintf(dir, size, "%s/test-config-XXXXXX", FLY_BINARY);
    assert_non_null(mkdtemp(dir));
    (void)snprintf(path, sizeof path, "%s/flylight", dir);
    assert_int_equal(mkdir(path, 0700), 0);
    assert_int_equal(setenv("XDG_CONFIG_HOME", dir, 1), 0);
}

static void test_precedence(void **state)
{
    char dir[256];
    struct node_config c;
    struct fly_error error;

    (void)state;
    make_home(dir, sizeof dir);
    assert_int_equal(config_load(&c, &error), FLY_OK);
    assert_string_equal(c.rpc, "tcp://127.0.0.1:7401");
    write_file(dir, "\xef\xbb\xbf{\"rpc\": \"tcp://127.0.0.1:1\", \"state\": \"/from/file\", "
                    "\"log_level\": \"warn\"}");
    assert_int_equal(config_load(&c, &error), FLY_OK);
    assert_string_equal(c.rpc, "tcp://127.0.0.1:1");
    assert_string_equal(c.log_level, "warn");
    assert_int_equal(setenv("FLYNODE_RPC", "\"tcp://127.0.0.1:2\"\r", 1), 0);
    assert_int_equal(config_load(&c, &error), FLY_OK);
    assert_string_equal(c.rpc, "tcp://127.0.0.1:2");
    assert_string_equal(c.state, "/from/file");
    assert_int_equal(config_set(&c, "rpc", "tcp://127.0.0.1:3", &error), FLY_OK);
    assert_string_equal(c.rpc, "tcp://127.0.0.1:3");
    assert_int_equal(unsetenv("FLYNODE_RPC"), 0);
}

/* As people write values who know JSON, or YAML. */
static void test_each_list_is_replaced_by_its_first_flag(void **state)
{
    char dir[256];
    struct node_config c;
    struct fly_error error;

    (void)state;
    make_home(dir, sizeof dir);
    write_file(dir, "{\"trusted-proxies\": \"10.0.0.0/8\"}");
    assert_int_equal(config_load(&c, &error), FLY_OK);
    assert_string_equal(c.trusted_proxies, "10.0.0.0/8");
    assert_int_equal(config_set(&c, "domain", "apps.test", &error), FLY_OK);
    assert_int_equal(config_set(&c, "trusted-proxies", "10.0.0.1", &error), FLY_OK);
    assert_int_equal(config_set(&c, "trusted-proxies", "10.0.0.2", &error), FLY_OK);
    assert_string_equal(c.trusted_proxies, "10.0.0.1,10.0.0.2");
}

static void test_forms(void **state)
{
    char dir[256];
    struct node_config c;
    struct fly_error error;

    (void)state;
    make_home(dir, sizeof dir);
    write_file(dir,
               "{\"vmsMax\": 7, \"regions\": [\"SIN\", \"NRT\"], \"host\": true, \"nng\": false, "
               "\"HTTP insecure\": \"Yes\", \"beacon\": \"OFF\", \"log_level\": \"WARN\"}");
    if (config_load_run(&c, &error) != FLY_OK) {
        fail_msg("%s", error.text);
    }
    assert_string_equal(c.vms_max, "7");
    assert_string_equal(c.regions, "SIN,NRT");
    assert_string_equal(c.host, "on");
    assert_string_equal(c.nng, "off");
    assert_string_equal(c.http_insecure, "on");
    assert_string_equal(c.beacon, "off");
    assert_int_equal(config_check_log(&c, &error), FLY_OK);
    assert_int_equal(config_log_level(&c), FLY_LOG_WARN);
}

static void test_bad_files(void **state)
{
    static const struct {
        const char *text;
        const char *says;
    } rows[] = {
        {"{\"rcp\": \"x\"}", "unknown setting 'rcp'"},
        {"{\"rpc\": {}}", "rpc must be a string"},
        {"{\"join\": [\"a\", null]}", "join must be a string"},
        {"{\"log-level\": \"warn\", \"log_level\": \"info\"}", "are the same setting"},
        {"", "is empty"},
        {"{\"rpc\": \"a\", \"rpc\": \"b\"}", "duplicate"},
        {"[]", "not a JSON object"},
        {"{\"rpc\": ", "flynode.json:1"},
    };
    char dir[256];
    struct node_config c;
    struct fly_error error;

    (void)state;
    make_home(dir, sizeof dir);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        write_file(dir, rows[i].text);
        assert_int_equal(config_load(&c, &error), FLY_INVALID_ARGUMENT);
        assert_non_null(strstr(error.text, "flynode.json"));
        if (strstr(error.text, rows[i].says) == NULL) {
            fail_msg("'%s' does not say '%s'", error.text, rows[i].says);
        }
    }
}

static void test_values(void **state)
{
    static const struct {
        const char *key;
        const char *value;
        bool good;
    } rows[] = {
        {"rpc", "tcp://127.0.0.1:7401", true},
        {"rpc", "tcp://[::1]:7401", true},
        {"rpc", "tcp://192.168.1.7:7401", false},
        {"rpc", "tcp://0.0.0.0:7401", false},
        {"rpc", "ipc:///tmp/x", true},
        {"log-level", "loud", false},
        {"log-level", "debug", true},
        {"log-format", "xml", false},
        {"log-format", "json", true},
        {"runtime", "off", true},
        {"runtime", "/usr/bin/crun", true},
        {"runtime", "crun", false},
        {"outbound", "nat", true},
        {"outbound", "slirp", true},
        {"outbound", "on", false},
        {"vm-ports", "1-65535", true},
        {"vm-ports", "8080-8080", true},
        {"vm-ports", "0-100", false},
        {"vm-ports", "100-99", false},
        {"vm-ports", "1-65536", false},
        {"vm-ports", "8080", false},
        {"vm-ports", "80-90x", false},
        {"vm-ports", "80 -90", false},
        {"vm-ports", " 80-90\r\n", true},
    };
    char dir[256];
    struct node_config c;
    struct config_http http;
    struct fly_error error;

    (void)state;
    make_home(dir, sizeof dir);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(config_load(&c, &error), FLY_OK);
        assert_int_equal(config_set(&c, rows[i].key, rows[i].value, &error), FLY_OK);
        if ((config_check(&c, &http, &error) == FLY_OK) != rows[i].good) {
            fail_msg("%s %s", rows[i].key, rows[i].value);
        }
    }
    char long_value[CONFIG_TEXT_SIZE + 1];
    memset(long_value, 'a', sizeof long_value);
    long_value[CONFIG_TEXT_SIZE] = '\0';
    assert_int_equal(config_set(&c, "state", long_value, &error), FLY_INVALID_ARGUMENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_precedence),
        cmocka_unit_test(test_each_list_is_replaced_by_its_first_flag),
        cmocka_unit_test(test_forms),
        cmocka_unit_test(test_bad_files),
        cmocka_unit_test(test_values),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* settings and address: where a client finds its edge and its token. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "client/lib/config/settings.h"
#include "client/lib/session/address.h"
#include "proto/auth/cluster.h"
#include "proto/base/check.h"

static void test_config_text(void **state)
{
    static const struct {
        const char *text;
        const char *error; /* NULL: good */
    } cases[] = {
        {"{}", NULL},
        {"{\"addr\": \"h:1\", \"token_file\": \"/t\"}", NULL},
        {"{\"token-file\": \"/t\"}", NULL},
        {"{\"token-file\": \"/t\", \"token_file\": \"/t\"}", "c: token_file is set twice"},
        {"", "c:1:0: invalid JSON"},
        {"[]", "c: expected a JSON object"},
        {"{\"addr\": \"h\", \"addr\": \"g\"}", "c:1:20: invalid JSON"},
        {"{\"adr\": \"h\"}", "c: 'adr' is not a setting (addr, token, token_file, ca, transport)"},
        {"{\"transport\": \"tcp\"}", "c: transport: must be nng or socket"},
        {"{\"transport\": 1}", "c: transport: must be nng or socket"},
        {"{\"addr\": 7401}", "c: addr: must be a string of 1 to 2047 bytes, or a list of such"},
        {"{\"edge\": [\"h:1\", \"g:2\"], \"ca\": \"/c\"}", NULL},
        {"{\"addr\": []}", "c: addr: must be a string"},
        {"{\"addr\": [\"h\", 1]}", "c: addr: must be a string"},
        {"{\"addr\": \"h\", \"edge\": \"g\"}", "c: addr and edge are the same setting"},
        {"{\"token\": \"\"}", "c: token: must be a string of 1 to 4095 bytes"},
        {"{\"addr\": \"a\\u0000b\"}", "c:1:"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        struct settings settings = {.addr = "before"};
        struct fly_error error = {0};
        struct fly_bytes bytes = {(const uint8_t *)cases[i].text, strlen(cases[i].text)};
        enum fly_status status = settings_parse(bytes, "c", &settings, &error);
        if (cases[i].error == NULL) {
            assert_int_equal(status, FLY_OK);
            if (strstr(cases[i].text, "edge") != NULL) {
                assert_string_equal(settings.addr, "h:1,g:2");
            }
            continue;
        }
        assert_int_equal(status, FLY_INVALID_ARGUMENT);
        if (strncmp(error.text, cases[i].error, strlen(cases[i].error)) != 0) {
            fail_msg("%s: '%s'", cases[i].text, error.text);
        }
        assert_string_equal(settings.addr, "before");
    }
}

struct place {
    char dir[64];
    char config[128];
    char token[128];
};

static void write_file(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static int make_place(void **state)
{
    static struct place place;
    char path[128];

    (void)snprintf(place.dir, sizeof place.dir, "/tmp/flyrpc-test-XXXXXX");
    assert_non_null(mkdtemp(place.dir));
    (void)snprintf(path, sizeof path, "%s/flylight", place.dir);
    assert_int_equal(mkdir(path, 0700), 0);
    (void)snprintf(place.config, sizeof place.config, "%s/flylight/flyrpc.json", place.dir);
    (void)snprintf(place.token, sizeof place.token, "%s/token", place.dir);
    assert_int_equal(setenv("XDG_CONFIG_HOME", place.dir, 1), 0);
    assert_int_equal(unsetenv("FLYRPC_ADDR"), 0);
    assert_int_equal(unsetenv("FLYRPC_EDGE"), 0);
    assert_int_equal(unsetenv("FLYRPC_CA"), 0);
    assert_int_equal(unsetenv("FLYRPC_TOKEN"), 0);
    assert_int_equal(unsetenv("FLYNODE_STATE"), 0);
    *state = &place;
    return 0;
}

static int drop_place(void **state)
{
    struct place *place = *state;
    char path[128];

    (void)unlink(place->config);
    (void)unlink(place->token);
    (void)snprintf(path, sizeof path, "%s/flylight", place->dir);
    (void)rmdir(path);
    return rmdir(place->dir);
}

static void test_precedence(void **state)
{
    struct place *place = *state;
    struct settings flags = {.addr = ""};
    struct settings out;
    struct fly_error error = {0};
    char text[256];

    assert_int_equal(settings_resolve(&flags, &out, &error), FLY_OK);
    assert_string_equal(out.addr, SETTINGS_ADDR_DEFAULT);
    assert_string_equal(out.token, "");

    write_file(place->token, "\n  from-file \n");
    (void)snprintf(text, sizeof text, "{\"addr\": \"config:1\", \"token_file\": \"%s\"}",
                   place->token);
    write_file(place->config, text);
    assert_int_equal(settings_resolve(&flags, &out, &error), FLY_OK);
    assert_string_equal(out.addr, "config:1");
    assert_string_equal(out.token, "from-file");

    assert_int_equal(setenv("FLYRPC_ADDR", "'environment:1'\r", 1), 0);
    assert_int_equal(setenv("FLYRPC_TOKEN", "from-environment", 1), 0);
    assert_int_equal(settings_resolve(&flags, &out, &error), FLY_OK);
    assert_string_equal(out.addr, "environment:1");
    assert_string_equal(out.token, "from-environment");

    assert_int_equal(setenv("FLYRPC_EDGE", "environment:1", 1), 0);
    assert_int_equal(setenv("FLYRPC_CA", "/ca.pem", 1), 0);
    assert_int_equal(settings_resolve(&flags, &out, &error), FLY_OK);
    assert_string_equal(out.ca, "/ca.pem");
    assert_int_equal(setenv("FLYRPC_EDGE", "other:1", 1), 0);
    assert_int_equal(settings_resolve(&flags, &out, &error), FLY_INVALID_ARGUMENT);
    assert_int_equal(unsetenv("FLYRPC_ADDR"), 0);
    assert_int_equal(settings_resolve(&flags, &out, &error), FLY_OK);
    assert_string_equal(out.addr, "other:1");

    assert_true(settings_add_addr(&flags, "flag:1"));
    assert_false(settings_add_addr(&flags, ""));
    assert_true(settings_add_addr(&flags, "flag:2"));
    (void)fly_copy_string(flags.token_file, sizeof flags.token_file, place->token);
    assert_int_equal(settings_resolve(&flags, &out, &error), FLY_OK);
    assert_string_equal(out.addr, "flag:1,flag:2");
    assert_string_equal(out.token, "from-file");

    (void)fly_copy_string(flags.token, sizeof flags.token, "from-flag");
    assert_int_equal(settings_resolve(&flags, &out, &error), FLY_INVALID_ARGUMENT);
}

static void test_token_file(void **state)
{
    struct place *place = *state;
    struct settings flags = {.addr = ""};
    struct settings out;
    struct fly_error error = {0};

    (void)fly_copy_string(flags.token_file, sizeof flags.token_file, place->token);
    assert_int_equal(settings_resolve(&flags, &out, &error), FLY_NOT_FOUND);
    write_file(place->token, "secret two");
    assert_int_equal(settings_resolve(&flags, &out, &error), FLY_INVALID_ARGUMENT);
    assert_null(strstr(error.text, "secret"));
    write_file(place->token, "\ufeff\r\n\"sec\r\nret\"\r\n");
    assert_int_equal(settings_resolve(&flags, &out, &error), FLY_OK);
    assert_string_equal(out.token, "secret");
    write_file(place->token, "export FLYRPC_TOKEN='secret'\n");
    assert_int_equal(settings_resolve(&flags, &out, &error), FLY_OK);
    assert_string_equal(out.token, "secret");
    write_file(place->token, "Your token:\n\n> v4.public.a\n> b\n\nBye\n");
    assert_int_equal(settings_resolve(&flags, &out, &error), FLY_OK);
    assert_string_equal(out.token, "v4.public.ab");
    write_file(place->token, "v4.public.a\nv4.public.b\n");
    assert_int_equal(settings_resolve(&flags, &out, &error), FLY_INVALID_ARGUMENT);
    write_file(place->token, " \n");
    assert_int_equal(settings_resolve(&flags, &out, &error), FLY_INVALID_ARGUMENT);
    write_file(place->config, "{\"token\": 1}");
    assert_int_equal(settings_resolve(&(struct settings){.addr = ""}, &out, &error),
                     FLY_INVALID_ARGUMENT);
}

/* As Notepad saves it, and PowerShell. */
static void test_windows_files(void **state)
{
    static const char wide[] = "\xff\xfe{\0\"\0c\0a\0\"\0:\0\"\0/\0c\0\"\0}\0\r\0\n";
    struct place *place = *state;
    struct settings out;
    struct fly_error error = {0};

    write_file(place->config, "\xef\xbb\xbf{\"ca\": \"/b\"}\r\n");
    assert_int_equal(settings_resolve(&(struct settings){.addr = ""}, &out, &error), FLY_OK);
    assert_string_equal(out.ca, "/b");
    FILE *file = fopen(place->config, "w");
    assert_non_null(file);
    assert_int_equal(fwrite(wide, 1, sizeof wide, file), sizeof wide);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(settings_resolve(&(struct settings){.addr = ""}, &out, &error), FLY_OK);
    assert_string_equal(out.ca, "/c");
    assert_int_equal(unlink(place->config), 0);
}

/* A founder's folder, as far as tokens are made from it. */
static void write_folder(const char *dir)
{
    const uint8_t seed[TOKEN_SEED_SIZE] = {1};
    struct cluster_record record = {.id = "00112233445566778899aabbccddeeff", .root_tag = 1};
    struct token_secret_key key;
    char path[128];
    char text[CLUSTER_FILE_MAX];

    token_secret_key_from_seed(seed, &key);
    record.issuer = token_public_key_of(&key);
    (void)cluster_record_encode(&record, text);
    (void)snprintf(path, sizeof path, "%s/cluster.json", dir);
    write_file(path, text);
    (void)issuer_key_encode(&key, text);
    (void)snprintf(path, sizeof path, "%s/issuer.key", dir);
    write_file(path, text);
    assert_int_equal(chmod(path, 0600), 0);
}

/* Nothing is dialled here. */
static void test_own_node(void **state)
{
    static const char *const files[] = {"cluster.json", "issuer.key", "lock",
                                        "flylight/flynode.json"};
    const struct place *place = *state;
    const struct settings none = {.addr = ""};
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    struct settings out;
    struct fly_error error = {0};
    char path[128];
    char text[128];

    (void)snprintf(path, sizeof path, "%s/flylight/flynode.json", place->dir);
    (void)snprintf(text, sizeof text, "\ufeff{\"state\": \"%s\"}", place->dir);
    write_file(path, text);
    write_folder(place->dir);
    (void)snprintf(path, sizeof path, "%s/lock", place->dir);
    write_file(path, "17\ntcp://127.0.0.1:7499\n");
    assert_int_equal(settings_resolve(&none, &out, &error), FLY_OK);
    assert_string_equal(out.addr, SETTINGS_ADDR_DEFAULT); /* of a node that does not run */
    assert_string_equal(out.token, "");

    int fd = open(path, O_RDWR);
    assert_int_equal(fcntl(fd, F_OFD_SETLK, &lock), 0);
    assert_int_equal(settings_resolve(&none, &out, &error), FLY_OK);
    assert_string_equal(out.addr, "tcp://127.0.0.1:7499");
    assert_string_not_equal(out.token, "");

    assert_int_equal(setenv("FLYRPC_TOKEN", "given", 1), 0);
    assert_int_equal(settings_resolve(&none, &out, &error), FLY_OK);
    assert_string_equal(out.addr, SETTINGS_ADDR_DEFAULT);
    assert_string_equal(out.token, "given");
    assert_int_equal(setenv("FLYRPC_TOKEN", "***", 1), 0);
    assert_int_equal(settings_resolve(&none, &out, &error), FLY_OK);
    assert_string_equal(out.token, "");
    /* An environment file that keeps its quotes means an empty variable by them. */
    assert_int_equal(setenv("FLYRPC_TOKEN", "\"\"", 1), 0);
    assert_int_equal(settings_resolve(&none, &out, &error), FLY_OK);
    assert_string_not_equal(out.token, "");
    assert_int_equal(unsetenv("FLYRPC_TOKEN"), 0);

    write_file(path, "17\n"); /* it does not listen yet */
    assert_int_equal(settings_resolve(&none, &out, &error), FLY_OK);
    assert_string_equal(out.addr, SETTINGS_ADDR_DEFAULT);
    assert_string_equal(out.token, "");

    write_file(path, "17\ntcp://127.0.0.1:7498\n"); /* the node has ended since */
    assert_int_equal(close(fd), 0);
    assert_int_equal(settings_resolve(&none, &out, &error), FLY_OK);
    assert_string_equal(out.token, "");

    for (size_t i = 0; i < FLY_ARRAY_COUNT(files); i++) {
        (void)snprintf(path, sizeof path, "%s/%s", place->dir, files[i]);
        assert_int_equal(unlink(path), 0);
    }
}

static void test_ca_file(void **state)
{
    static const char pem[] = "-----BEGIN CERTIFICATE-----\nMII=\n-----END CERTIFICATE-----\n";
    struct place *place = *state;
    static char text[SETTINGS_CA_MAX];
    static char large[SETTINGS_CA_MAX + 2];
    struct fly_error error = {0};

    assert_int_equal(settings_read_ca(place->token, text, &error), FLY_NOT_FOUND);
    write_file(place->token, "not a certificate");
    assert_int_equal(settings_read_ca(place->token, text, &error), FLY_INVALID_ARGUMENT);
    write_file(place->token, pem);
    assert_int_equal(settings_read_ca(place->token, text, &error), FLY_OK);
    assert_string_equal(text, pem);
    memset(large, 'a', sizeof large - 1);
    write_file(place->token, large);
    assert_int_equal(settings_read_ca(place->token, text, &error), FLY_INVALID_ARGUMENT);
}

static void test_address(void **state)
{
    static const struct {
        const char *text;
        const char *host; /* NULL: refused */
        unsigned port;
    } cases[] = {
        {"localhost", "localhost", 7401},
        {"10.0.0.1:80", "10.0.0.1", 80},
        {"tcp://10.0.0.1:7401", "10.0.0.1", 7401},
        {"[::1]:7401", "::1", 7401},
        {"tcp://[fe80::1]", "fe80::1", 7401},
        {"tls+tcp://10.0.0.1", "10.0.0.1", 7401},
        {"tls+tcp://", NULL, 0},
        {"::1", "::1", 7401},
        {"ipc:///run/fly.sock", "ipc:///run/fly.sock", 0},
        {"", NULL, 0},
        {"h:", NULL, 0},
        {"h:0", NULL, 0},
        {"h:65536", NULL, 0},
        {"h:7x", NULL, 0},
        {":7401", NULL, 0},
        {"[::1", NULL, 0},
        {"[::1]7", NULL, 0},
        {"http://h:1", NULL, 0},
        {"ipc://relative", NULL, 0},
        {"tcp://h/path", NULL, 0},
        {"h :1", NULL, 0},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        struct address_parts parts;
        struct fly_error error = {0};
        enum fly_status status = address_split(cases[i].text, &parts, &error);
        if ((status == FLY_OK) != (cases[i].host != NULL)) {
            fail_msg("'%s': %d %s", cases[i].text, (int)status, error.text);
        }
        if (cases[i].host != NULL) {
            assert_string_equal(parts.host, cases[i].host);
            assert_int_equal(parts.port, cases[i].port);
        }
    }
}

static void test_address_list(void **state)
{
    static const struct {
        const char *list;
        const char *parts; /* with | between; NULL: refused */
    } cases[] = {
        {"a", "a"},    {"a,b:2", "a|b:2"}, {" a , [::1]:3 ,", "a|[::1]:3"},
        {",,a", "a"},  {"", NULL},         {" , ", NULL},
        {"a b", NULL}, {"a,h:0", NULL},    {"a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a", NULL},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        struct fly_error error = {0};
        char one[ADDRESS_URL_SIZE];
        char all[512] = "";
        const char *at = cases[i].list;
        size_t used = 0;
        enum fly_status status = address_list_check(cases[i].list, &error);
        assert_int_equal(status, cases[i].parts != NULL ? FLY_OK : FLY_INVALID_ARGUMENT);
        while (cases[i].parts != NULL && address_next(&at, one)) {
            used +=
                (size_t)snprintf(all + used, sizeof all - used, "%s%s", used > 0 ? "|" : "", one);
        }
        assert_string_equal(all, cases[i].parts != NULL ? cases[i].parts : "");
    }
}

static void test_address_urls(void **state)
{
    char urls[ADDRESS_URLS_MAX][ADDRESS_URL_SIZE];
    struct fly_error error = {0};
    size_t count = 0;

    (void)state;
    assert_int_equal(address_resolve("127.0.0.1:7401", urls, &count, &error), FLY_OK);
    assert_int_equal(count, 1);
    assert_string_equal(urls[0], "tcp://127.0.0.1:7401");
    assert_int_equal(address_resolve("[::1]:99", urls, &count, &error), FLY_OK);
    assert_string_equal(urls[0], "tcp://[::1]:99");
    assert_int_equal(address_resolve("ipc:///run/x", urls, &count, &error), FLY_OK);
    assert_string_equal(urls[0], "ipc:///run/x");
    /* in the clear only on this machine, or if somebody wrote so */
    assert_int_equal(address_resolve("10.0.0.1", urls, &count, &error), FLY_OK);
    assert_string_equal(urls[0], "tls+tcp://10.0.0.1:7401");
    assert_int_equal(address_resolve("[2001:db8::1]:9", urls, &count, &error), FLY_OK);
    assert_string_equal(urls[0], "tls+tcp://[2001:db8::1]:9");
    assert_int_equal(address_resolve("tcp://10.0.0.1:1", urls, &count, &error), FLY_OK);
    assert_string_equal(urls[0], "tcp://10.0.0.1:1");
    assert_int_equal(address_resolve("tls+tcp://127.0.0.1:1", urls, &count, &error), FLY_OK);
    assert_string_equal(urls[0], "tls+tcp://127.0.0.1:1");
    assert_true(address_url_tls("tls+tcp://h") && !address_url_tls("tcp://h"));
    assert_true(address_url_loopback("tcp://127.9.9.9:1") && address_url_loopback("ipc:///x"));
    assert_true(address_url_loopback("tls+tcp://[::1]:1"));
    assert_false(address_url_loopback("tcp://10.0.0.127:1"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_config_text),
        cmocka_unit_test_setup_teardown(test_precedence, make_place, drop_place),
        cmocka_unit_test_setup_teardown(test_token_file, make_place, drop_place),
        cmocka_unit_test_setup_teardown(test_windows_files, make_place, drop_place),
        cmocka_unit_test_setup_teardown(test_own_node, make_place, drop_place),
        cmocka_unit_test_setup_teardown(test_ca_file, make_place, drop_place),
        cmocka_unit_test(test_address),
        cmocka_unit_test(test_address_list),
        cmocka_unit_test(test_address_urls),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

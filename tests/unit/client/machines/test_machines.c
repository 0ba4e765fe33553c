/* The pure parts of `flyrpc machines add` and `upgrade`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "client/machines/node_name.h"
#include "client/machines/old_programs.h"
#include "client/machines/preflight.h"
#include "client/machines/release.h"
#include "client/machines/ssh.h"
#include "client/machines/upgrade_plan.h"
#include "proto/base/check.h"
#include "proto/base/json_member.h"
#include "proto/model/cluster_version.h"
#include "proto/model/ports/firewall.h"

#define TEXT(literal) ((char[]){literal})
#define SUM "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa  "

static const char good_machine[] =
    "{\"kernel\":\"6.1.0-9-arm64\",\"systemd\":true,\"cgroup2\":true,\"tun\":true,\"loop\":true,"
    "\"nftables\":true,\"landlock\":true,\"free_inodes\":500000,"
    "\"user_namespaces\":true,\"missing_controllers\":\"\",\"memory_bytes\":2000000000,"
    "\"disk_free_bytes\":9000000000,\"file_system\":\"ext4\",\"listeners\":{\"22/tcp\":\"sshd\"}}";

/* `words` NULL: there is no finding. Frees the findings. */
static void expect_finding(struct findings *findings, const char *check, size_t problems,
                           const char *words)
{
    char *text = json_dumps(findings->list, 0);

    assert_int_equal(json_array_size(findings->list), words != NULL);
    assert_int_equal(findings->problems, problems);
    if (words != NULL) {
        assert_string_equal(fly_json_text(json_array_get(findings->list, 0), "check"), check);
        if (strstr(text, words) == NULL) {
            fail_msg("%s lacks '%s'", text, words);
        }
    }
    free(text);
    json_decref(findings->list);
}

static void test_machine(void **state)
{
    static const struct {
        const char *change;
        const char *skipped;
        const char *check;
        size_t problems;
        const char *words;
    } rows[] = {
        {"{}", NULL, NULL, 0, NULL},
        {"{\"kernel\":\"5.19.0\"}", NULL, NULL, 0, NULL},
        {"{\"kernel\":\"5.15.0-91-generic\"}", NULL, "kernel", 1, "need 5.19"},
        {"{\"kernel\":\"5.4\"}", "disk,kernel", "kernel", 0, "warning"},
        {"{\"kernel\":\"\"}", "kernels", "kernel", 1, "problem"},
        {"{\"systemd\":false}", NULL, "systemd", 1, "not running"},
        {"{\"tun\":false}", NULL, "kernel", 1, "modprobe tun"},
        {"{\"loop\":null}", NULL, "kernel", 1, "modprobe loop"},
        {"{\"nftables\":false}", NULL, "kernel", 1, "nftables for IPv4"},
        {"{\"user_namespaces\":false}", NULL, "kernel", 1, "max_user_namespaces"},
        {"{\"missing_controllers\":\"memory\"}", NULL, "cgroups", 1, "cgroup_enable=memory"},
        {"{\"cgroup2\":false}", NULL, "cgroups", 0, "v1"},
        {"{\"memory_bytes\":256000000}", NULL, "memory", 1, "256 MB"},
        {"{\"memory_bytes\":480000000}", NULL, "memory", 0, "480 MB"},
        {"{\"disk_free_bytes\":1000000000}", NULL, "disk", 1, "1000 MB free"},
        {"{\"disk_free_bytes\":3000000000}", NULL, "disk", 0, "only 3000 MB"},
        {"{\"free_inodes\":900}", NULL, "disk", 1, "900 free inodes"},
        {"{\"free_inodes\":-1}", NULL, NULL, 0, NULL},
        {"{\"landlock\":false}", NULL, "kernel", 0, "without a sandbox"},
        {"{\"apparmor\":\"rsyslogd\"}", NULL, "kernel", 0, "confines rsyslogd"},
        {"{\"lego\":\"lego version dev linux/amd64\"}", NULL, NULL, 0, NULL},
        {"{\"lego\":\"lego version 4.27.0 linux/amd64\"}", NULL, NULL, 0, NULL},
        {"{\"lego\":\"lego version v5.0.1 linux/amd64\"}", NULL, "apt", 0, "has lego v5.0.1,"},
        {"{\"file_system\":\"\"}", NULL, "disk", 1, "ext4"},
        {"{\"listeners\":{\"7400/udp\":\"\"}}", NULL, "ports", 1, "another program uses port 7400"},
        {"{\"listeners\":{\"80/tcp\":\"nginx\"}}", NULL, "ports", 0, "nginx uses port 80/tcp"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct findings findings = {.skipped = rows[i].skipped};
        json_t *facts = json_loads(good_machine, 0, NULL);
        assert_int_equal(json_object_update_new(facts, json_loads(rows[i].change, 0, NULL)), 0);
        preflight_machine(facts, &findings);
        expect_finding(&findings, rows[i].check, rows[i].problems, rows[i].words);
        json_decref(facts);
    }
}

/* A slow connection is not taken for a wrong clock. */
static void test_clock(void **state)
{
    static const struct {
        int wall_s;
        size_t problems;
        const char *words;
    } rows[] = {{1000, 0, NULL},        {1090, 0, NULL},          {1105, 0, "5 s ahead of"},
                {995, 0, "5 s behind"}, {900, 1, "100 s behind"}, {1200, 1, "100 s ahead of"}};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct findings findings = {0};
        json_t *facts = json_pack("{s:i}", "wall_ms", rows[i].wall_s * 1000);
        preflight_clock(facts, 1000000, 1100000, "the cluster", &findings);
        expect_finding(&findings, "clock", rows[i].problems, rows[i].words);
        json_decref(facts);
    }
}

static void test_path(void **state)
{
    enum { SILENT, OPEN, REFUSED, UNREACHABLE, FOREIGN };
    static const struct {
        int udp, tcp;
        const char *firewall;
        bool is_translated, has_route;
        const char *words;
    } rows[] = {
        {OPEN, OPEN, "ufw", true, false, NULL},
        {SILENT, OPEN, "ufw", false, false, "61000:65535/tcp && sudo ufw allow 5353,7400/udp\""},
        {SILENT, SILENT, "ufw", false, false, "flylight0 && sudo ufw allow 80,443,7401:7403,"},
        {SILENT, OPEN, "ufw", false, true, "other programs: 27017/tcp (mongod)\""},
        {SILENT, OPEN, "nftables", false, true, "accept; udp dport { 5353, 7400 } accept`"},
        {SILENT, OPEN, "", false, true, "allow tcp 80, 443, 7401-7403,"},
        {REFUSED, UNREACHABLE, "firewalld", false, true,
         "--add-port=61000-65535/tcp --add-port=5353/udp --add-port=7400/udp && sudo firewall-cmd "
         "--reload"},
        {SILENT, SILENT, "nftables", true, true, "provider's firewall"},
        {SILENT, SILENT, "", true, false, "does not traverse NAT"},
        {SILENT, FOREIGN, "", true, true, "another program or machine"},
    };
    json_t *exposed = json_pack("{s:s,s:s}", "5353/udp", "avahi-daemon", "27017/tcp", "mongod");

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct findings findings = {0};
        const struct path_report path = {.from = "alpha",
                                         .to = "beta",
                                         .address = "10.0.0.2",
                                         .ports = {{{7400, true, (Fly__V1__PortState)rows[i].udp},
                                                    {7401, false, (Fly__V1__PortState)rows[i].tcp}},
                                                   2},
                                         .firewall = rows[i].firewall,
                                         .exposed = exposed,
                                         .is_translated = rows[i].is_translated,
                                         .has_route = rows[i].has_route};
        preflight_path(&path, FINDING_PROBLEM, &findings);
        expect_finding(&findings, "network", rows[i].words != NULL, rows[i].words);
    }
    json_decref(exposed);
}

static void test_profiles(void **state)
{
    char text[FIREWALL_TEXT_SIZE];
    size_t ufw_ports = 0;

    (void)state;
    assert_true(firewall_profile("ufw", text));
    assert_non_null(strstr(text, ",61000:65535/tcp|5353,7400/udp\n"));
    assert_true(firewall_profile("firewalld", text));
    assert_non_null(strstr(text, "<port port=\"7400\" protocol=\"udp\"/>\n</service>\n"));
    assert_false(firewall_profile("nftables", text));
    for (size_t i = 0; i < firewall_node_ports.count; i++) {
        const struct port_range *range = &firewall_node_ports.items[i];
        if (!range->udp) {
            ufw_ports += range->first == range->last ? 1 : 2;
        }
    }
    assert_in_range(ufw_ports, 1, 15); /* the limit of one rule */
}

static void test_release(void **state)
{
    static const char *const refused[] = {
        "",
        SUM "install\n",
        SUM "flylight_1_amd64.deb\n" SUM "flylight_2_arm64.deb\n",
        SUM "flylight_1_amd64.deb\n" SUM "../outside\n",
        SUM "flylight_1_amd64.deb\n" SUM "/etc/shadow\n",
        SUM "flylight_1_amd64.deb\n" SUM "a b\n",
        SUM "flylight_1_amd64.deb\nabc  short\n",
    };
    static struct release release;
    struct fly_error error;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(refused); i++) {
        assert_int_equal(release_parse(refused[i], &release, &error), FLY_INVALID_ARGUMENT);
    }
    assert_int_equal(release_parse(SUM "flylight_1+2-1_amd64.deb\r\n" SUM "install\n" SUM
                                       "dependencies\n" SUM "flyrpc-linux-amd64",
                                   &release, &error),
                     FLY_OK);
    assert_string_equal(release.version, "1+2-1");
    assert_int_equal(release_fits(&release, "amd64", &error), FLY_OK);
    assert_int_equal(release_fits(&release, "arm64", &error), FLY_NOT_FOUND);
    assert_non_null(strstr(error.text, "flylight_1+2-1_arm64.deb"));
    assert_int_equal(release_fits(&release, "armhf", &error), FLY_FAILED_PRECONDITION);
    assert_int_equal(release_fits(&release, "", &error), FLY_FAILED_PRECONDITION);
}

static void test_destinations(void **state)
{
    static const char *const good[] = {"pi", "ada@10.0.0.1:2222", "root@[fd00::1]:22", "ssh://a@b",
                                       "ada@example.org@gate"};
    static const char *const bad[] = {"", "-v", "ada@", "@pi", "ada@-oX", "a b", "a\n"};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(good); i++) {
        assert_true(ssh_destination_ok(good[i]));
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(bad); i++) {
        assert_false(ssh_destination_ok(bad[i]));
    }
}

static void test_logins(void **state)
{
    static const char *const rows[][3] = {{"pi", "pi", ""},
                                          {"ada@10.0.0.1:2222", "ada@10.0.0.1", "2222"},
                                          {"ada@example.org@gate:22", "ada@example.org@gate", "22"},
                                          {"root@fd00::1", "root@fd00::1", ""},
                                          {"[fd00::1]", "fd00::1", ""},
                                          {"root@[fd00::1]:22", "root@fd00::1", "22"},
                                          {"ssh://root@[fd00::1]:22", "root@fd00::1", "22"},
                                          {"ssh://a@b:22", "ssh://a@b:22", ""}};
    struct ssh_login login;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        ssh_login_of(rows[i][0], &login);
        assert_string_equal(login.target, rows[i][1]);
        assert_string_equal(login.port, rows[i][2]);
    }
}

/* Three serving peers that are edges too, a, b and c, with the slices 00000a to 00000c. */
struct cluster {
    char names[3][2];
    char tags[3][8];
    char *roles[2];
    Fly__V1__MemberSlice slices[3];
    Fly__V1__MemberSlice *slice_pointers[3];
    Fly__V1__Member members[3];
    Fly__V1__Member *pointers[3];
    Fly__V1__MembersReply all;
};

static void make_cluster(struct cluster *c)
{
    static char peer[] = "peer";
    static char edge[] = "edge";

    *c = (struct cluster){.names = {"a", "b", "c"},
                          .tags = {"00000a", "00000b", "00000c"},
                          .roles = {peer, edge},
                          .all = FLY__V1__MEMBERS_REPLY__INIT};
    for (size_t i = 0; i < 3; i++) {
        c->slices[i].slice = c->tags[i];
        c->slice_pointers[i] = &c->slices[i];
        c->members[i] = (Fly__V1__Member){.name = c->names[i],
                                          .state = FLY__V1__MEMBER_STATE__MEMBER_ALIVE,
                                          .serving = true,
                                          .roles = c->roles,
                                          .n_roles = 2,
                                          .slices = &c->slice_pointers[i],
                                          .n_slices = 1};
        c->pointers[i] = &c->members[i];
    }
    c->all.members = c->pointers;
    c->all.n_members = 3;
}

static void test_names(void **state)
{
    static const char *const rows[][2] = {
        {"Kitchen.lan", "kitchen"}, {"_my__pi_", "my-pi"}, {"localhost", "node"},
        {"\xc3\xa9", "node"},       {"a", "a-3"},          {"b", "b-2"}};
    char *missing = TEXT("a-2");
    char name[NODE_NAME_TEXT_SIZE];
    struct cluster c;

    (void)state;
    make_cluster(&c);
    c.all.missing = &missing;
    c.all.n_missing = 1;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        node_name_choose(&c.all, rows[i][0], name);
        assert_string_equal(name, rows[i][1]);
    }
}

static void test_order(void **state)
{
    Fly__V1__VolumeGroup groups[] = {{.slice = 0xc, .failover_s = 30}, {.slice = 0xa}};
    Fly__V1__VolumeGroup *pointers[] = {&groups[0], &groups[1]};
    const Fly__V1__ListStandbysReply standbys = {.groups = pointers, .n_groups = 2};
    struct cluster c;

    (void)state;
    make_cluster(&c);
    const unsigned first = upgrade_rank(&c.members[1], "00000b", &standbys);
    const unsigned both = upgrade_rank(&c.members[0], "00000b", &standbys);
    c.members[0].n_roles = 1;
    const unsigned peer = upgrade_rank(&c.members[0], "00000b", &standbys);
    c.members[0].roles++;
    c.members[0].n_slices = 0;
    const unsigned edge = upgrade_rank(&c.members[0], "00000b", &standbys);
    assert_true(upgrade_rank(&c.members[2], "00000b", &standbys) < first);
    assert_true(first < peer && peer < both && both < edge);
}

static void test_may_restart(void **state)
{
    char *missing = TEXT("d");
    struct fly_error error;
    struct cluster c;

    (void)state;
    make_cluster(&c);
    Fly__V1__StoreHealth store = FLY__V1__STORE_HEALTH__INIT;
    c.all.store = &store;
    store.state = FLY__V1__STORE_STATE__STORE_FRAGILE;
    assert_int_equal(upgrade_may_restart(&c.all, &error), FLY_UNAVAILABLE);
    c.all.n_members = 2;
    assert_int_equal(upgrade_may_restart(&c.all, &error), FLY_OK);
    c.all.n_members = 3;
    store.state = FLY__V1__STORE_STATE__STORE_LOCAL;
    assert_int_equal(upgrade_may_restart(&c.all, &error), FLY_OK);
    store.state = FLY__V1__STORE_STATE__STORE_TOLERANT;
    assert_int_equal(upgrade_may_restart(&c.all, &error), FLY_OK);

    c.members[2].serving = false;
    assert_int_equal(upgrade_may_restart(&c.all, &error), FLY_UNAVAILABLE);
    c.members[2].state = FLY__V1__MEMBER_STATE__MEMBER_LEFT;
    assert_int_equal(upgrade_may_restart(&c.all, &error), FLY_UNAVAILABLE);
    assert_string_equal(error.text, "the node c is down");
    c.members[2].name = c.names[0]; /* a machine that was installed again */
    assert_int_equal(upgrade_may_restart(&c.all, &error), FLY_OK);
    c.all.missing = &missing;
    c.all.n_missing = 1;
    assert_int_equal(upgrade_may_restart(&c.all, &error), FLY_UNAVAILABLE);

    assert_true(upgrade_has_harmed("running", "degraded"));
    assert_true(upgrade_has_harmed("sleeping", "unknown"));
    assert_false(upgrade_has_harmed("running", "sleeping"));
    assert_false(upgrade_has_harmed("failed", "failed"));
    assert_false(upgrade_has_harmed("", "starting"));
}

static void test_no_release_is_skipped(void **state)
{
    char text[SOFTWARE_TEXT_SIZE];
    Fly__V1__MembersReply all = FLY__V1__MEMBERS_REPLY__INIT;
    struct fly_error error;

    (void)state;
    assert_int_equal(upgrade_refuse_skip("a", FLY_VERSION, &error), FLY_OK);
    assert_int_equal(upgrade_refuse_skip("a", software_format(SOFTWARE_PREVIOUS, text), &error),
                     FLY_OK);
    assert_int_equal(upgrade_refuse_skip("a", "0.18.9", &error), FLY_FAILED_PRECONDITION);
    assert_non_null(strstr(error.text, "a runs 0.18.9"));

    all.cluster_version = text;
    assert_int_equal(upgrade_await_version(&all, SOFTWARE_PREVIOUS, &error), FLY_OK);
    assert_int_equal(upgrade_await_version(&all, SOFTWARE_CURRENT, &error), FLY_UNAVAILABLE);
    all.cluster_version = TEXT("0.18.0");
    all.version_awaits = TEXT("c");
    assert_int_equal(upgrade_await_version(&all, SOFTWARE_PREVIOUS, &error), FLY_UNAVAILABLE);
    assert_non_null(strstr(error.text, "the node c"));
    (void)software_format(SOFTWARE_CURRENT, text);
    all.cluster_version = text;
    assert_int_equal(upgrade_await_version(&all, SOFTWARE_CURRENT, &error), FLY_OK);
}

static void test_old_programs(void **state)
{
    static struct {
        char vm[8], volume[8], owner[8], app[8];
        const char *command; /* NULL: an earlier row has named it */
    } rows[] = {
        {"v1", "", "ada", "shop", "flyrpc restart shop"},
        {"v2", "", "ada", "shop", NULL},
        {"v3", "", "bob", "shop", "flyrpc restart shop"},
        {"v4", "", "", "", "flyrpc restart v4"},
        {"", "rows", "ada", "shop", "flyrpc volume move rows --subject ada"},
        {"", "rows", "ada", "shop", NULL},
    };
    Fly__V1__OldProcess processes[FLY_ARRAY_COUNT(rows)];
    Fly__V1__OldProcess *pointers[FLY_ARRAY_COUNT(rows)];
    const Fly__V1__OldProcessesReply reply = {.processes = pointers,
                                              .n_processes = FLY_ARRAY_COUNT(rows)};
    char machine[] = "alpha";
    size_t named = 0;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        processes[i] = (Fly__V1__OldProcess){.vm = rows[i].vm,
                                             .volume = rows[i].volume,
                                             .owner = rows[i].owner,
                                             .app = rows[i].app,
                                             .machine = machine};
        pointers[i] = &processes[i];
    }
    json_t *programs = old_programs_describe(&reply);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        if (rows[i].command != NULL) {
            assert_string_equal(fly_json_text(json_array_get(programs, named++), "command"),
                                rows[i].command);
        }
    }
    assert_int_equal(json_array_size(programs), named);
    json_decref(programs);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_machine),      cmocka_unit_test(test_clock),
        cmocka_unit_test(test_path),         cmocka_unit_test(test_profiles),
        cmocka_unit_test(test_release),      cmocka_unit_test(test_destinations),
        cmocka_unit_test(test_names),        cmocka_unit_test(test_order),
        cmocka_unit_test(test_may_restart),  cmocka_unit_test(test_no_release_is_skipped),
        cmocka_unit_test(test_old_programs), cmocka_unit_test(test_logins),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

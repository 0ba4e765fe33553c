/* domains: names, DNS providers, lego's messages, and the rules for changes and orders. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/domains/core/allowance.h"
#include "node/platform/domains/core/change.h"
#include "node/platform/domains/core/lego_output.h"
#include "node/platform/domains/core/order.h"
#include "node/platform/domains/core/provider.h"
#include "proto/base/check.h"

#define MINUTE_MS INT64_C(60000)
#define DAY_MS (1440 * MINUTE_MS)

static void names_become_canonical(void **state)
{
    static const char *const good[][2] = {{"Shop.Example.ORG.", "shop.example.org"},
                                          {"*.example.org", "*.example.org"},
                                          {"xn--mller-kva.de", "xn--mller-kva.de"},
                                          {"1.2.3.example", "1.2.3.example"}};
    static const char *const bad[] = {
        "",        ".",        "org",      "*.org",   "*",       "a.org..",  ".a.org",
        "a..org",  "-a.org",   "a-.org",   "a_b.org", "a.*.org", "*a.b.org", "*.*.a.org",
        "1.2.3.4", "a.org:80", "a.org\nb", "a.org ",  "a.LOCAL", "a.local.", "a.b.localhost"};
    char name[DOMAIN_NAME_SIZE];
    char longest[DOMAIN_NAME_SIZE + 1] = "";

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(good); i++) {
        assert_null(domain_name_parse(good[i][0], name));
        assert_string_equal(name, good[i][1]);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(bad); i++) {
        if (domain_name_parse(bad[i], name) == NULL) {
            fail_msg("accepted '%s'", bad[i]);
        }
    }
    memset(longest, 'a', DOMAIN_NAME_SIZE - 1);
    longest[63] = longest[127] = longest[191] = '.';
    assert_null(domain_name_parse(longest, name));
    longest[DOMAIN_NAME_SIZE - 1] = 'a';
    assert_non_null(domain_name_parse(longest, name));
}

static void only_an_apps_own_name_lies_in_the_clusters_domain(void **state)
{
    static const struct {
        const char *name;
        bool intrudes;
    } rows[] = {{"shop.apps.org", false}, {"www.shop.apps.org", false}, {"*.shop.apps.org", false},
                {"myapps.org", false},    {"blog.apps.org", true},      {"myshop.apps.org", true},
                {"apps.org", true},       {"*.apps.org", true},         {"shop.x.apps.org", true},
                {"shops.apps.org", true}};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        if (domain_intrudes(rows[i].name, "shop", "apps.org") != rows[i].intrudes) {
            fail_msg("%s", rows[i].name);
        }
    }
}

static void users_give_only_credentials(void **state)
{
    static const struct {
        const char *what;
        const char *code;
        char *env[2];
        bool open;
    } rows[] = {
        {"a token", "hetzner", {"HETZNER_API_KEY=x"}, true},
        {"two credentials", "godaddy", {"GODADDY_API_SECRET=x", "GODADDY_API_KEY=y"}, true},
        {"one of two", "godaddy", {"GODADDY_API_KEY=y"}, false},
        {"a token of the new API", "hetzner", {"HETZNER_API_TOKEN=x"}, true},
        {"a file", "hetzner", {"HETZNER_API_KEY_FILE=/etc/passwd"}, false},
        {"a further variable", "hetzner", {"HETZNER_API_KEY=x", "LD_PRELOAD=/x"}, false},
        {"a program", "exec", {"EXEC_PATH=/bin/sh"}, false},
        {"any URL", "httpreq", {"HTTPREQ_ENDPOINT=http://127.0.0.1/"}, false},
        {"the machine's own credentials", "route53", {NULL}, false},
    };
    char *const empty[] = {"HETZNER_API_KEY="};
    char *const twice[] = {"A=1", "A=2"};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const size_t count = (size_t)(rows[i].env[0] != NULL) + (rows[i].env[1] != NULL);
        assert_null(provider_check_form(rows[i].code, rows[i].env, count));
        if (provider_is_open(rows[i].code, rows[i].env, count) != rows[i].open) {
            fail_msg("%s", rows[i].what);
        }
    }
    assert_non_null(provider_check_form("hetzner", empty, 1));
    assert_non_null(provider_check_form("hetzner", twice, 2));
    assert_non_null(provider_check_form("--run-hook=x", NULL, 0));
    assert_non_null(provider_check_form("manual", NULL, 0));
}

static void the_last_message_hides_credentials(void **state)
{
    static const char *const rows[][2] = {
        {"", ""},
        {"2026/01/02 03:04:05 [INFO] a\n2026/01/02 03:04:06 [INFO] [a.org] acme: Trying\n",
         "Trying"},
        {"2026/01/02 03:04:05 Could not obtain certificates:\n\terror: one or more domains had a "
         "problem:\n[a.org] acme: error: 400 ::\n refused\x1b\n",
         "error: 400 :: refused?"},
        {"bad key s3cret, at \"https://x/?token=s3%63ret\"", "bad key ***, at \"https://x/***\""},
    };
    char *const env[] = {"KEY=s3cret", "TTL=40"};
    char message[DOMAIN_TEXT_SIZE];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        lego_last_message(rows[i][0], env, FLY_ARRAY_COUNT(env), message, sizeof message);
        assert_string_equal(message, rows[i][1]);
    }
}

static Fly__V1__DomainRecord record_of(char *name, char *owner)
{
    Fly__V1__DomainRecord r = FLY__V1__DOMAIN_RECORD__INIT;

    r.name = name;
    r.owner = r.app = owner;
    r.method = FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_HTTP;
    return r;
}

static Fly__V1__App web_app(void)
{
    static Fly__V1__AppProcess web = {.name = "web", .web = true};
    static Fly__V1__AppProcess *processes[] = {&web};
    static Fly__V1__AppRelease release = {.processes = processes, .n_processes = 1};
    Fly__V1__App app = FLY__V1__APP__INIT;

    app.current = &release;
    return app;
}

static void adding_a_domain_again_keeps_its_credentials(void **state)
{
    Fly__V1__DomainRecord stored = record_of("shop.example.org", "ada");
    Fly__V1__ChangeDomainRequest q = FLY__V1__CHANGE_DOMAIN_REQUEST__INIT;
    Fly__V1__App app = web_app();
    Fly__V1__DomainRecord next;
    char *credentials[] = {"HETZNER_API_KEY=k"};
    struct domain_entry entry = {.record = &stored, .live = true};
    const struct domain_set set = {.entries = &entry, .count = 1};
    struct route_draft draft;
    const struct domain_request request = {
        .q = &q, .name = stored.name, .app = &app, .wall_ms = 1, .draft = &draft};
    struct domain_refusal why;

    (void)state;
    app.name = app.owner = "ada";
    q.change = FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_ADD;
    q.id = 1;
    q.method = stored.method = FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_DNS;
    q.dns_provider = stored.dns_provider = "hetzner";
    stored.dns_env = credentials;
    stored.n_dns_env = 1;
    assert_true(domain_change(&set, &request, &next, &why));
    assert_int_equal(next.n_dns_env, 1);
    q.dns_provider = "gandi";
    assert_true(domain_change(&set, &request, &next, &why));
    assert_int_equal(next.n_dns_env, 0);
}

static void another_user_cannot_add_a_related_name(void **state)
{
    static const struct {
        char *name;
        bool admin;
        bool accepted;
    } rows[] = {{"SHOP.example.org.", false, false},  {"shop.example.org", true, false},
                {"*.example.org", false, false},      {"example.org", false, false},
                {"a.shop.example.org", false, false}, {"a.shop.example.org", true, true},
                {"blog.example.org", false, true},    {"myshop.example.org", false, true}};
    Fly__V1__DomainRecord adas = record_of("shop.example.org", "ada");
    struct domain_entry entry = {.record = &adas, .live = true};
    const struct domain_set set = {.entries = &entry, .count = 1};
    Fly__V1__App app = web_app();
    Fly__V1__ChangeDomainRequest q = FLY__V1__CHANGE_DOMAIN_REQUEST__INIT;
    Fly__V1__DomainRecord next;
    struct domain_refusal why;
    struct route_draft draft;
    char name[DOMAIN_NAME_SIZE];

    (void)state;
    adas.claimed_ms = DAY_MS; /* by a clock that is ahead */
    app.name = app.owner = "bob";
    q.change = FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_ADD;
    q.method = FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_NONE;
    q.id = 1;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const struct domain_request request = {.q = &q,
                                               .name = name,
                                               .app = &app,
                                               .admin = rows[i].admin,
                                               .wall_ms = 1,
                                               .draft = &draft};
        q.name = rows[i].name;
        assert_true(domain_change_check(&q, rows[i].admin, name, &why));
        if (domain_change(&set, &request, &next, &why) != rows[i].accepted) {
            fail_msg("%s", rows[i].name);
        }
        assert_true(rows[i].accepted ? next.claimed_ms > adas.claimed_ms
                                     : why.status == FLY_ALREADY_EXISTS);
    }
}

static const Fly__V1__App *no_app(const void *user, const char *owner, const char *name)
{
    (void)user;
    (void)owner;
    (void)name;
    return NULL;
}

static void the_older_claim_wins_after_a_partition(void **state)
{
    static char *const pairs[][2] = {{"*.example.org", "*.example.org"},
                                     {"*.example.org", "a.b.example.org"},
                                     {"*.example.org", "example.org"},
                                     {"a.example.org", "example.org"}};

    (void)state;
    for (size_t i = 0; i < 2 * FLY_ARRAY_COUNT(pairs); i++) {
        Fly__V1__DomainRecord records[] = {record_of(pairs[i / 2][0], "ada"),
                                           record_of(pairs[i / 2][1], "bob")};
        struct domain_entry entries[] = {{.record = &records[0]}, {.record = &records[1]}};
        const size_t newer = i % 2;
        records[newer].claimed_ms = 1;
        domain_resolve(&(struct domain_set){.entries = entries, .count = 2}, no_app, NULL);
        assert_true(domain_in_effect(&entries[1 - newer]));
        assert_ptr_equal(entries[newer].overruled_by, &records[1 - newer]);
    }
}

static void failures_back_off_and_success_resets(void **state)
{
    static const int64_t pauses_min[] = {2, 4, 8, 16, 32, 64, 128, 256, 360, 360};
    Fly__V1__DomainRecord r = record_of("example.org", "ada");
    Fly__V1__DomainCertificate c = FLY__V1__DOMAIN_CERTIFICATE__INIT;
    struct order_view v = {.wall_ms = DAY_MS, .node = "n"};
    struct order_outcome outcome = {.pem = "pem", .error = "refused"};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(pauses_min); i++) {
        const Fly__V1__DomainRecord begun = order_begin(&r, &v, "t", 1);
        outcome.wall_ms = v.wall_ms;
        assert_true(order_end(&begun, &begun, &outcome, &r));
        assert_int_equal(order_due_ms(&r, v.wall_ms) - v.wall_ms, pauses_min[i] * MINUTE_MS);
        v.wall_ms = order_due_ms(&r, v.wall_ms);
    }
    const Fly__V1__DomainRecord begun = order_begin(&r, &v, "t", 1);
    Fly__V1__DomainRecord failed_elsewhere = begun;
    failed_elsewhere.step += 10;
    c.not_before_ms = outcome.wall_ms = v.wall_ms;
    c.not_after_ms = v.wall_ms + 90 * DAY_MS;
    outcome.certificate = &c;
    assert_true(order_end(&begun, &begun, &outcome, &r));
    assert_int_equal(order_due_ms(&r, v.wall_ms) - v.wall_ms, 60 * DAY_MS);
    assert_int_equal(r.attempts, 0);
    assert_true(domain_record_compare(&r, &failed_elsewhere) > 0);
    c.obtained_ms += 80 * DAY_MS; /* it was already due when it arrived */
    assert_int_equal(order_due_ms(&r, v.wall_ms) - c.obtained_ms, 5 * DAY_MS);
}

static void each_user_has_an_allowance_of_orders(void **state)
{
    static struct allowances all;
    const Fly__V1__DomainRecord first = record_of("shop.example.org", "ada");
    Fly__V1__DomainRecord next = first;

    (void)state;
    for (int i = 0; i < ALLOWANCE_BURST; i++) {
        assert_int_equal(allowance_take(&all, "ada", DAY_MS), 0);
    }
    assert_int_equal(allowance_take(&all, "ada", DAY_MS + MINUTE_MS), MINUTE_MS);
    for (int i = 0; i < 2 * ALLOWANCE_USERS_MAX; i++) {
        const char other[] = {(char)('A' + i / 26), (char)('a' + i % 26), '\0'};
        assert_int_equal(allowance_take(&all, other, DAY_MS + MINUTE_MS), 0);
    }
    assert_int_equal(allowance_take(&all, "ada", DAY_MS + 2 * MINUTE_MS), 0);
    assert_int_equal(allowance_take(&all, "ada", DAY_MS + 2 * MINUTE_MS), 2 * MINUTE_MS);

    assert_true(allowance_is_needed(NULL, &first));
    assert_false(allowance_is_needed(&first, &next)); /* a repeated request */
    next.revision++;
    assert_true(allowance_is_needed(&first, &next));
    next = domain_tombstone(&next, DAY_MS);
    assert_false(allowance_is_needed(&first, &next));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_become_canonical),
        cmocka_unit_test(only_an_apps_own_name_lies_in_the_clusters_domain),
        cmocka_unit_test(users_give_only_credentials),
        cmocka_unit_test(the_last_message_hides_credentials),
        cmocka_unit_test(adding_a_domain_again_keeps_its_credentials),
        cmocka_unit_test(another_user_cannot_add_a_related_name),
        cmocka_unit_test(the_older_claim_wins_after_a_partition),
        cmocka_unit_test(failures_back_off_and_success_resets),
        cmocka_unit_test(each_user_has_an_allowance_of_orders),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* domain_routes: paths, targets, passwords, and apps that share a name. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/domains/core/change.h"
#include "node/platform/domains/core/order.h"
#include "node/platform/domains/core/target.h"
#include "node/platform/domains/table.h"
#include "proto/base/check.h"

#define CHANGE(name) FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_##name
#define METHOD(name) FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_##name

/* A project with a web port on 127.0.0.1, a database, and a service without ports. */
static Fly__V1__Service service;
static Fly__V1__PublishedPort web_port = {.port = 3001, .target = 80, .loopback = true};
static Fly__V1__PublishedPort db_port = {.port = 5432, .target = 5432, .loopback = true};
static Fly__V1__AppProcess web = {.name = "web",
                                  .service = &service,
                                  .n_publish = 1,
                                  .publish = (Fly__V1__PublishedPort *[]){&web_port}};
static Fly__V1__AppProcess db = {.name = "db",
                                 .service = &service,
                                 .n_publish = 1,
                                 .publish = (Fly__V1__PublishedPort *[]){&db_port}};
static Fly__V1__AppProcess api = {.name = "api", .service = &service, .unpublished = true};
static Fly__V1__AppRelease project = {.n_processes = 3,
                                      .processes = (Fly__V1__AppProcess *[]){&db, &web, &api}};
static Fly__V1__AppProcess site = {.name = "web", .web = true, .port = 8080};
static Fly__V1__AppRelease single = {.n_processes = 1,
                                     .processes = (Fly__V1__AppProcess *[]){&site}};
static const Fly__V1__App shop = {.name = "shop", .owner = "ada", .current = &project};
static const Fly__V1__App blog = {.name = "blog", .owner = "ada", .current = &single};
static const Fly__V1__App bobs = {.name = "bobs", .owner = "bob", .current = &single};

static struct domain_table table;
static struct domain_refusal why;

static int begin(void **state)
{
    (void)state;
    domain_table_open(&table, NULL);
    return 0;
}

static int end(void **state)
{
    (void)state;
    domain_table_close(&table);
    return 0;
}

static const Fly__V1__App *no_app(const void *user, const char *owner, const char *name)
{
    (void)user;
    (void)owner;
    (void)name;
    return NULL;
}

static void store(const Fly__V1__DomainRecord *r)
{
    assert_true(domain_table_merge(&table, r));
    domain_resolve(&table.set, no_app, NULL);
}

static Fly__V1__ChangeDomainRequest adding(char *path)
{
    Fly__V1__ChangeDomainRequest q = FLY__V1__CHANGE_DOMAIN_REQUEST__INIT;

    q.change = CHANGE(ADD_ROUTE_OPTIONS);
    q.name = "example.org";
    q.path = path;
    return q;
}

static bool change(const Fly__V1__App *app, Fly__V1__ChangeDomainRequest q)
{
    static uint8_t count;
    char name[DOMAIN_NAME_SIZE];
    struct route_draft draft = {.user = "admin", .salt = {++count}};
    const struct domain_request request = {
        .q = &q, .name = name, .app = app, .wall_ms = count, .draft = &draft};
    Fly__V1__DomainRecord next;

    q.id = count;
    if (!domain_change_check(&q, false, name, &why) ||
        !domain_change(&table.set, &request, &next, &why)) {
        return false;
    }
    store(&next);
    return true;
}

static const struct domain_entry *claim_of(const Fly__V1__App *app)
{
    return domain_find(&table.set, "example.org", app->owner, app->name);
}

static void only_plain_text_becomes_a_route(void **state)
{
    static const char *const paths[] = {"api",     "//",   "/a//b", "/a//",    "/.",
                                        "/a/../b", "/a b", "/a\nb", "/a%2fb",  "/a:b",
                                        "/a;b",    "/a?b", "/a\\b", "/%[src]", "/a/b/c/d/e"};
    static const char *const urls[] = {"/new",      "ftp://a.org", "https://",    "a.org?x",
                                       "a.org/?x",  "a.org/ b",    "a.org/\r\nx", "a.org:x",
                                       "ada@a.org", "a.org/%[src]"};
    char text[ROUTE_REDIRECT_MAX + 1];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(paths); i++) {
        if (route_path_parse(paths[i], text) == NULL) {
            fail_msg("accepted the path %s", paths[i]);
        }
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(urls); i++) {
        if (route_redirect_parse(urls[i], text) == NULL) {
            fail_msg("accepted the URL %s", urls[i]);
        }
    }
    assert_null(route_path_parse("/.well-known/Matrix/", text));
    assert_string_equal(text, "/.well-known/Matrix");
    assert_null(route_redirect_parse("a.org:8443/new", text));
    assert_string_equal(text, "https://a.org:8443/new");
    assert_true(route_path_covers("/api", "/API/x"));
    assert_false(route_path_covers("/api", "/apiary"));
}

static void a_target_is_completed_or_refused(void **state)
{
    static const struct {
        const Fly__V1__App *app;
        char *service;
        uint32_t port;
        const char *result;
    } rows[] = {{&shop, "", 0, "web:80"},
                {&shop, "web", 0, "web:80"},
                {&shop, "", 80, "web:80"},
                {&shop, "api", 8000, "api:8000"},
                {&shop, "api", 0, "shop/api has no web port"},
                {&shop, "db", 0, "shop/db has no web port"},
                {&shop, "", 8000, "no service of shop lists the port 8000"},
                {&shop, "web", 3001, "3001 is a port of the edges, which leads to port 80 of web"},
                {&shop, "www", 0, "the app shop has no service www: it has db, web, api"},
                {&blog, "", 0, ":0"},
                {&blog, "web", 0, "web:0"},
                {&blog, "", 9000, "web:9000"}};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        Fly__V1__StoredRoute route = {.service = rows[i].service, .port = rows[i].port};
        if (target_choose(rows[i].app, &route, &why)) {
            (void)snprintf(why.text, sizeof why.text, "%s:%u", route.service, route.port);
        }
        assert_string_equal(why.text, rows[i].result);
    }
    db_port.target = 3000;
    assert_false(change(&shop, adding("/")));
    assert_string_equal(why.text, "the domain could lead to shop/db:3000 or to shop/web:80");
    db_port.target = 5432;
}

static void no_route_reaches_a_private_app(void **state)
{
    Fly__V1__StoredRoute route = {.service = "web", .port = 9000, .redirect = ""};

    (void)state;
    assert_int_equal(target_port(&blog, &site, "web", 9000), 9000);
    site.unpublished = true;
    assert_int_equal(target_port(&blog, &site, "web", 9000), 0);
    assert_true(target_is_missing(&blog, &route, why.text));
    assert_false(target_choose(&blog, &route, &why));
    site.unpublished = false;
}

static void only_the_owner_adds_paths(void **state)
{
    Fly__V1__ChangeDomainRequest below = adding("/x");

    (void)state;
    assert_true(change(&shop, adding("/api")));
    assert_false(change(&bobs, adding("/bob")));
    assert_int_equal(why.status, FLY_ALREADY_EXISTS);
    below.name = "www.example.org";
    assert_false(change(&bobs, below));
    assert_false(change(&blog, adding("/API")));
    assert_true(change(&blog, adding("/")));
    assert_false(change(&blog, adding("/api/")));
    assert_true(domain_in_effect(claim_of(&shop)) && domain_in_effect(claim_of(&blog)));
    assert_int_equal(claim_of(&blog)->record->n_routes, 0);
}

static void a_password_stays_until_it_is_removed(void **state)
{
    Fly__V1__ChangeDomainRequest q = adding("/");

    (void)state;
    q.password = "open sesame";
    assert_true(change(&blog, q));
    const uint64_t digest = routes_password_digest(claim_of(&blog)->record);
    q = adding("");
    q.change = CHANGE(ADD);
    q.method = METHOD(NONE);
    assert_true(change(&blog, q));
    q = adding("/");
    q.port = 9000;
    assert_true(change(&blog, q));
    assert_true(digest != 0 && routes_password_digest(claim_of(&blog)->record) == digest);

    q = adding("/public");
    assert_false(change(&shop, q));
    q.no_password = true;
    assert_true(change(&shop, q));
    q = adding("/");
    q.change = CHANGE(REMOVE_ROUTE);
    assert_true(change(&blog, q));
    assert_false(claim_of(&blog)->live);
    assert_true(routes_password_digest(claim_of(&blog)->record) == digest);
}

static void a_redirect_does_not_lead_to_itself(void **state)
{
    Fly__V1__ChangeDomainRequest q = adding("/");

    (void)state;
    q.redirect = "Example.org/app";
    assert_false(change(&blog, q));
    assert_true(change(&shop, adding("/app")));
    assert_true(change(&blog, q));
}

static bool redirect(char *name, char *path, char *url)
{
    Fly__V1__ChangeDomainRequest q = adding(path);

    q.name = name;
    q.redirect = url;
    return change(&blog, q);
}

static void redirects_form_no_circle(void **state)
{
    (void)state;
    assert_true(redirect("www.example.org", "/", "example.org"));
    assert_false(redirect("example.org", "/", "www.example.org"));
    assert_false(redirect("example.org", "/a", "http://www.example.org/a/b"));
    assert_true(redirect("example.org", "/a", "www.example.org/b"));
    assert_false(redirect("example.org", "/b", "example.org/a"));
    assert_non_null(strstr(why.text, "would lead to itself"));
}

static void a_redirect_has_the_scheme_of_its_target(void **state)
{
    Fly__V1__ChangeDomainRequest plain = adding("/");

    (void)state;
    plain.name = "plain.example.org";
    plain.method = METHOD(NONE);
    assert_true(change(&blog, plain));
    assert_true(redirect("example.org", "/a", "plain.example.org/x"));
    assert_true(redirect("example.org", "/b", "https://plain.example.org"));
    assert_true(redirect("example.org", "/c", "example.org/d"));
    Fly__V1__StoredRoute **routes = claim_of(&blog)->record->routes;
    assert_string_equal(routes[0]->redirect, "http://plain.example.org/x");
    assert_string_equal(routes[1]->redirect, "https://plain.example.org");
    assert_string_equal(routes[2]->redirect, "https://example.org/d");
}

static void apps_share_one_order(void **state)
{
    const struct order_view v = {.wall_ms = 1000, .node = "n"};
    Fly__V1__ChangeDomainRequest q = adding("/api");
    Fly__V1__DomainRecord next;

    (void)state;
    assert_true(change(&shop, q) && change(&blog, adding("/")));
    assert_ptr_equal(order_next(&table.set, &v), claim_of(&shop)->record);
    assert_false(domain_follow(claim_of(&blog), &next));
    q.method = METHOD(NONE);
    assert_true(change(&shop, q));
    assert_null(order_next(&table.set, &v));
    assert_true(domain_follow(claim_of(&blog), &next));
    store(&next);
    assert_int_equal(claim_of(&blog)->record->method, METHOD(NONE));
    assert_false(domain_follow(claim_of(&blog), &next) || domain_follow(claim_of(&shop), &next));
    q = adding("/");
    q.method = METHOD(HTTP);
    assert_true(change(&blog, q));
    assert_ptr_equal(claim_of(&shop)->follows, claim_of(&blog)->record);
}

static void routes_are_limited(void **state)
{
    char path[32];
    Fly__V1__ChangeDomainRequest q = adding(path);

    (void)state;
    for (int i = 0; i < ROUTES_MAX + 1; i++) {
        (void)snprintf(path, sizeof path, "/%d", i);
        assert_int_equal(change(&blog, q), i < ROUTES_MAX);
    }
    assert_int_equal(why.status, FLY_RESOURCE_EXHAUSTED);
}

static Fly__V1__ChangeDomainRequest passing(uint32_t port)
{
    Fly__V1__ChangeDomainRequest q = adding("/");

    q.method = METHOD(PASSTHROUGH);
    q.port = port;
    return q;
}

static void passthrough_finds_its_ports(void **state)
{
    (void)state;
    assert_false(change(&shop, passing(0)));
    db_port.target = 8443;
    web_port.target = 443;
    assert_true(change(&shop, passing(0)));
    const Fly__V1__StoredRoute *route = claim_of(&shop)->record->routes[0];
    assert_string_equal(route->service, "web");
    assert_int_equal(route->port, 443);
    assert_int_equal(target_http_port(&shop, route), 0);
    assert_int_equal(target_http_port(&blog, route), 0); /* 8080 may be anything */
    site.port = 80;
    assert_int_equal(target_http_port(&blog, route), 80);
    site.port = 8080;
    db_port.target = 5432;
    web_port.target = 80;
}

static void passthrough_bypasses_no_route_and_no_password(void **state)
{
    Fly__V1__ChangeDomainRequest q = adding("/");

    (void)state;
    q.password = "open sesame";
    assert_true(change(&blog, q));
    assert_false(change(&blog, passing(8443)));
    assert_non_null(strstr(why.text, "would bypass the password"));
    q = adding("/api");
    q.no_password = true;
    assert_true(change(&shop, q));
    q = passing(8443);
    q.no_password = true;
    assert_false(change(&blog, q));
    assert_non_null(strstr(why.text, "would bypass the route example.org/api"));
    const Fly__V1__DomainRecord removed = domain_tombstone(claim_of(&shop)->record, 1);
    store(&removed);
    assert_true(change(&blog, q));

    q = adding("/api");
    q.method = METHOD(NONE);
    assert_false(change(&shop, q) || change(&blog, q) || change(&bobs, passing(8443)));
    assert_false(redirect("example.org", "/", "example.net"));
    q = adding("/");
    q.password = "open sesame";
    assert_false(change(&blog, q));
    assert_true(change(&blog, adding("/")) && domain_passes_tls(claim_of(&blog)->record));
    q.method = METHOD(HTTP);
    assert_true(change(&blog, q));
    assert_true(route_is_default(claim_of(&blog)->record->routes[0]));
}

/* Both sides of a partition have accepted a claim. */
static void passthrough_shares_its_name_with_no_claim(void **state)
{
    Fly__V1__StoredRoute route = FLY__V1__STORED_ROUTE__INIT;

    (void)state;
    assert_true(change(&blog, passing(8443)));
    Fly__V1__DomainRecord other = *claim_of(&blog)->record;
    route.path = "/api";
    other.routes = (Fly__V1__StoredRoute *[]){&route};
    assert_false(domain_record_valid(&other));
    other.app = "shop";
    other.method = METHOD(NONE);
    other.claimed_ms++;
    store(&other);
    assert_false(domain_in_effect(claim_of(&shop)));
}

static void options_stay_until_they_are_removed(void **state)
{
    Fly__V1__ChangeDomainRequest q = adding("/docs");

    (void)state;
    q.strip_prefix = true;
    q.exempt_paths = (char *[]){"/docs/api/", "/docs/API", "/docs", "/docs/../x"};
    q.n_exempt_paths = 2;
    assert_false(change(&blog, q));
    q.password = "open sesame";
    assert_true(change(&blog, q));
    q.exempt_paths++;
    assert_false(change(&blog, q));
    q.exempt_paths += 2;
    q.n_exempt_paths = 1;
    assert_false(change(&blog, q));

    q = adding("/docs");
    q.password = "another one";
    assert_true(change(&blog, q));
    const Fly__V1__StoredRoute *route = claim_of(&blog)->record->routes[0];
    assert_string_equal(route->stripped_prefix, "/docs");
    assert_int_equal(route->n_exempt_paths, 1);
    assert_true(route_protects(route, "/docs/apix") && !route_protects(route, "/docs/api/x"));
    const uint64_t digest = routes_password_digest(claim_of(&blog)->record);
    q = adding("/docs");
    q.no_exempt_paths = true;
    assert_true(change(&blog, q));
    assert_true(routes_password_digest(claim_of(&blog)->record) != digest);

    q = adding("/docs");
    q.redirect = "example.net";
    q.strip_prefix = true;
    assert_false(change(&blog, q));
    q.strip_prefix = false;
    assert_true(change(&blog, q));
    assert_false(domain_has_proxy_options(claim_of(&blog)->record));
    q = adding("/");
    q.strip_prefix = true;
    assert_false(change(&blog, q));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_plain_text_becomes_a_route),
        cmocka_unit_test_setup_teardown(a_target_is_completed_or_refused, begin, end),
        cmocka_unit_test(no_route_reaches_a_private_app),
        cmocka_unit_test_setup_teardown(only_the_owner_adds_paths, begin, end),
        cmocka_unit_test_setup_teardown(a_password_stays_until_it_is_removed, begin, end),
        cmocka_unit_test_setup_teardown(a_redirect_does_not_lead_to_itself, begin, end),
        cmocka_unit_test_setup_teardown(redirects_form_no_circle, begin, end),
        cmocka_unit_test_setup_teardown(a_redirect_has_the_scheme_of_its_target, begin, end),
        cmocka_unit_test_setup_teardown(apps_share_one_order, begin, end),
        cmocka_unit_test_setup_teardown(routes_are_limited, begin, end),
        cmocka_unit_test_setup_teardown(passthrough_finds_its_ports, begin, end),
        cmocka_unit_test_setup_teardown(passthrough_bypasses_no_route_and_no_password, begin, end),
        cmocka_unit_test_setup_teardown(passthrough_shares_its_name_with_no_claim, begin, end),
        cmocka_unit_test_setup_teardown(options_stay_until_they_are_removed, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

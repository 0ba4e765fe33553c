#include "node/platform/apps/core/ports_claim.h"
#include "proto/model/ports/process_key.h"
#include "tests/unit/node/apps/fixture.h"

/* An app with one web process in its current release, and one in its rollout. */
struct sample {
    Fly__V1__App app;
    char name[16];
    Fly__V1__AppRollout rollout;
    struct version {
        Fly__V1__AppRelease release;
        Fly__V1__AppProcess process;
        Fly__V1__AppProcess *processes[1];
        Fly__V1__PublishedPort ports[2];
        Fly__V1__PublishedPort *pointers[2];
    } versions[2];
};

static Fly__V1__AppRelease *make_version(struct version *v, uint32_t number, const char *publish)
{
    struct published list = {.count = 0};
    struct fly_error error;

    fly__v1__app_release__init(&v->release);
    prepare_process(&v->process, "web", "ab");
    v->process.release = v->release.number = number;
    v->process.web = true;
    v->process.port = 8080;
    v->processes[0] = &v->process;
    v->release.processes = v->processes;
    v->release.n_processes = 1;
    assert_true(publish[0] == '\0' || published_add(&list, publish, &error) == FLY_OK);
    for (size_t i = 0; i < list.count; i++) {
        v->ports[i] = list.ports[i];
        v->pointers[i] = &v->ports[i];
    }
    v->process.publish = v->pointers;
    v->process.n_publish = list.count;
    return &v->release;
}

/* `current` and `next` are what the releases publish; NULL: there is no such release. */
static Fly__V1__App *make(struct sample *s, const char *name, const char *current, const char *next)
{
    fly__v1__app__init(&s->app);
    fly__v1__app_rollout__init(&s->rollout);
    (void)snprintf(s->name, sizeof s->name, "%s", name);
    s->app.name = s->name;
    s->app.owner = TEXT("ada");
    s->app.current = current != NULL ? make_version(&s->versions[0], 1, current) : NULL;
    s->rollout.release = next != NULL ? make_version(&s->versions[1], 2, next) : NULL;
    s->app.rollout = next != NULL ? &s->rollout : NULL;
    return &s->app;
}

static void test_text(void **state)
{
    static const struct {
        const char *text;
        size_t count; /* 0: refused */
        const char *last;
    } cases[] = {
        {"1883", 1, "1883:1883/tcp"},
        {"2222:22/TCP", 1, "2222:22/tcp"},
        {"53:5353/udp", 1, "53:5353/udp"},
        {"7000-7002:8000-8002/udp", 3, "7002:8002/udp"},
        {"7000-7002:80", 3, "7002:80/tcp"},
        {"65408-65535", 128, "65535:65535/tcp"},
        {"65407-65535", 0, NULL},
        {"7000:80-81", 0, NULL},
        {"7002-7000", 0, NULL},
        {"0", 0, NULL},
        {"80:65536", 0, NULL},
        {"4294967376", 0, NULL},
        {"80:", 0, NULL},
        {"80/sctp", 0, NULL},
        {"127.0.0.1:80:80", 0, NULL},
        {"", 0, NULL},
    };
    char text[PUBLISHED_TEXT_SIZE];
    struct fly_error error;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        struct published list = {.count = 0};
        const enum fly_status status = published_add(&list, cases[i].text, &error);
        if (list.count != cases[i].count || (status == FLY_OK) != (cases[i].count > 0)) {
            fail_msg("'%s' gives %zu ports", cases[i].text, list.count);
        }
        if (status == FLY_OK) {
            published_format(&list.ports[list.count - 1], text);
            assert_string_equal(text, cases[i].last);
        }
    }
}

static void test_conflicts(void **state)
{
    static const struct {
        const char *what;
        const char *other[2]; /* the current and the next release of another app */
        const char *own[2];
        const char *refusal; /* NULL: accepted */
    } cases[] = {
        {"a free port", {"1883", NULL}, {NULL, "1884"}, NULL},
        {"another app's port", {"1883", NULL}, {NULL, "1883:1"}, "published by the app other"},
        {"the other protocol", {"53", NULL}, {NULL, "53/udp"}, NULL},
        {"a port of a rollout", {"", "1883"}, {"", "1883"}, "published by the app other"},
        {"a port that a rollout removes", {"1883", ""}, {NULL, "1883"}, "published by"},
        {"a stable port", {"", NULL}, {NULL, "30001"}, "stable port of the app other"},
        {"its own stable port", {"", NULL}, {"", "30002"}, "stable port of the app shop"},
        {"a destroyed app's stable port", {NULL, NULL}, {NULL, "30001"}, NULL},
        {"a port that an edge reports", {"", NULL}, {NULL, "21-22"}, "22/tcp: sshd has it"},
        {"a port that the app already has", {"", NULL}, {"22", "22:2222"}, NULL},
    };
    Fly__V1__PortConflict conflict = FLY__V1__PORT_CONFLICT__INIT;
    Fly__V1__PortConflict *conflicts[] = {&conflict};
    struct sample samples[2];

    (void)state;
    conflict.port = 22;
    conflict.cause = TEXT("sshd has it");
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        const Fly__V1__App *apps[] = {
            make(&samples[0], "other", cases[i].other[0], cases[i].other[1]),
            make(&samples[1], "shop", cases[i].own[0], cases[i].own[1])};
        const struct ports_view view = {"cluster", apps, 2, conflicts, 1};
        struct app_refusal refusal = {.text = ""};
        samples[0].app.port = 30001;
        samples[1].app.port = 30002;
        const bool accepted = ports_check(&view, apps[1], &refusal);
        if (accepted != (cases[i].refusal == NULL) ||
            (!accepted && strstr(refusal.text, cases[i].refusal) == NULL)) {
            fail_msg("%s: '%s'", cases[i].what, refusal.text);
        }
    }
}

static void test_stable_port(void **state)
{
    Fly__V1__PublishedPort probes[APP_PROBES_MAX];
    Fly__V1__PortConflict conflict = FLY__V1__PORT_CONFLICT__INIT;
    Fly__V1__PortConflict *conflicts[] = {&conflict};
    struct sample samples[2];
    Fly__V1__App *other = make(&samples[0], "other", "1883", NULL);
    Fly__V1__App *shop = make(&samples[1], "shop", NULL, "1883-1884");
    const Fly__V1__App *apps[] = {other, shop};
    const struct ports_view view = {"cluster", apps, 2, conflicts, 1};

    (void)state;
    /* a claimed port needs no probe, and the first candidate is taken on an edge */
    assert_int_equal(ports_to_probe(&view, shop, app_target(shop), probes), 1 + APP_STABLE_PROBES);
    assert_int_equal(probes[0].port, 1884);
    conflict.port = probes[1].port;
    ports_assign(&view, shop);
    const uint32_t port = shop->port;
    assert_int_equal(port, probes[2].port);
    /* a later deploy keeps the port, also while the app is private */
    (void)make(&samples[1], "shop", "", "");
    conflict.port = shop->port = port;
    ports_assign(&view, shop);
    assert_int_equal(shop->port, port);
    samples[1].versions[0].process.unpublished = samples[1].versions[1].process.unpublished = true;
    ports_assign(&view, shop);
    assert_int_equal(shop->port, port);
    /* after a partition, only the app that sorts last moves */
    samples[1].versions[1].process.unpublished = false;
    other->port = port;
    ports_assign(&view, other);
    assert_int_equal(other->port, port);
    ports_assign(&view, shop);
    assert_true(shop->port != port && shop->port != 0);
    /* a worker gets none */
    (void)make(&samples[1], "shop", NULL, "");
    samples[1].versions[1].process.web = false;
    ports_assign(&view, shop);
    assert_int_equal(shop->port, 0);
}

static void test_every_stable_port_is_used_once(void **state)
{
    static struct sample samples[APP_STABLE_PORTS + 1];
    static const Fly__V1__App *apps[APP_STABLE_PORTS + 1];
    static bool used[UINT16_MAX + 1];
    struct ports_view view = {.cluster = "cluster", .apps = apps};
    char name[16];

    (void)state;
    for (size_t i = 0; i <= APP_STABLE_PORTS; i++) {
        (void)snprintf(name, sizeof name, "app-%zu", i);
        Fly__V1__App *app = make(&samples[i], name, NULL, "");
        ports_assign(&view, app);
        apps[view.app_count++] = app;
        assert_false(used[app->port]);
        used[app->port] = true;
        assert_true(i == APP_STABLE_PORTS
                        ? app->port == 0
                        : app->port >= 61000 || (app->port >= 30000 && app->port < 32768));
    }
}

static void test_each_release_has_its_own_targets(void **state)
{
    const struct app_claim published = {.port = 2222};
    const struct app_claim stable = {.port = 30000, .stable = true};
    struct sample sample;
    const Fly__V1__App *app = make(&sample, "shop", "2222:22", "2222:23");
    const Fly__V1__AppProcess *old = app_process_by_key(app, process_key("release=1-ab"));
    const Fly__V1__AppProcess *next =
        app_process_by_key(app, process_key("release=2-ab,failover=60"));

    (void)state;
    assert_int_equal(app_claim_target(old, published), 22);
    assert_int_equal(app_claim_target(next, published), 23);
    assert_int_equal(app_claim_target(next, (struct app_claim){.port = 2222, .udp = true}), 0);
    assert_int_equal(app_claim_target(next, stable), 8080);
    sample.versions[1].process.unpublished = true;
    assert_int_equal(app_claim_target(next, stable), 0);
    assert_null(app_process_by_key(app, process_key("release=2-ac")));
    assert_null(app_process_by_key(app, process_key("db")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_text),
        cmocka_unit_test(test_conflicts),
        cmocka_unit_test(test_stable_port),
        cmocka_unit_test(test_every_stable_port_is_used_once),
        cmocka_unit_test(test_each_release_has_its_own_targets),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

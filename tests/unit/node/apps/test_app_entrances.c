/* Who may add an entrance, to whom a link leads, and which entries of the trash keep a name. */
#include "node/platform/apps/core/access/ledger.h"
#include "node/platform/apps/core/access/name_hold.h"
#include "tests/unit/node/apps/fixture.h"

static struct name_use db; /* what the name of every link means */
static char *links[] = {TEXT("db")};

static struct name_use find_use(const void *user, const char *owner, const char *name)
{
    (void)user;
    (void)owner;
    (void)name;
    return db;
}

static void upgrade(void)
{
    x.view.knows_names = true;
    x.view.name_use = find_use;
}

static void prepare_deploy(const char *what, bool linked)
{
    prepare(CHANGE(DEPLOY));
    x.rollout.what = TEXT(what);
    x.web.links = links;
    x.web.n_links = linked;
}

/* The fixture ends a rollout without the planner, which updates the list. */
static void finish_deploy(void)
{
    assert_true(submit());
    begin_draft();
    rollout_succeed(&x.draft, &x.view);
    ledger_update(&x.draft, &x.view);
    draft_sign_step(&x.draft, x.view.step_id);
    commit();
    run_slots();
}

static void begin_shared(void)
{
    static char *bob[] = {TEXT("bob")};

    reset();
    upgrade();
    x.web.unpublished = true;
    finish_deploy();
    prepare(CHANGE(COLLABORATORS));
    x.request.add = bob;
    x.request.n_add = 1;
    assert_true(submit());
}

static void the_rule_covers_every_kind(void **state)
{
    static const struct {
        Fly__V1__AppEntranceKind kind;
        bool collaborator_adds;
        bool returns; /* to a private app */
    } rows[] = {
        {ENTRANCE_KIND(ADDRESS), true, false},       {ENTRANCE_KIND(PORT), true, false},
        {ENTRANCE_KIND(LOOPBACK_PORT), true, false}, {ENTRANCE_KIND(HOST_NETWORK), true, true},
        {ENTRANCE_KIND(DOMAIN), true, true},         {ENTRANCE_KIND(PUBLIC), false, false},
        {ENTRANCE_KIND(OPEN), false, false},         {ENTRANCE_KIND(LINK), false, true},
        {ENTRANCE_KIND(NETWORK), false, true}};
    const struct entrance_actor owner = {"ada", false};
    const struct entrance_actor admin = {"boss", true};
    const struct entrance_actor collaborator = {"bob", false};

    (void)state;
    begin_shared();
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct entrance_change c = {x.app, ENTRANCE_ADDED, rows[i].kind, "name"};
        assert_true(entrance_rule(owner, &c, &x.refusal) && entrance_rule(admin, &c, &x.refusal));
        assert_int_equal(entrance_rule(collaborator, &c, &x.refusal), rows[i].collaborator_adds);
        c.action = ENTRANCE_RETURNED;
        assert_int_equal(entrance_rule(admin, &c, &x.refusal), rows[i].returns);
        c.action = ENTRANCE_TAKEN;
        assert_true(entrance_rule(owner, &c, &x.refusal));
        assert_false(entrance_rule(collaborator, &c, &x.refusal));
    }
}

static void a_collaborator_keeps_open_but_does_not_add_it(void **state)
{
    (void)state;
    begin_shared();
    for (int step = 0; step < 3; step++) {
        x.caller.subject = step == 1 ? "ada" : "bob";
        prepare_deploy("", false);
        x.web.open = true;
        if (step == 0) {
            expect("--open", FLY_PERMISSION_DENIED, "cannot open");
        } else {
            finish_deploy();
        }
    }
    const Fly__V1__AppEntrance *open = entrances_find(x.app->entrances, ENTRANCE_KIND(OPEN), "");
    assert_string_equal(open->by, "ada");
    assert_false(entrance_needs_notice(open));
}

static void a_port_keeps_its_author_until_it_closes(void **state)
{
    Fly__V1__PublishedPort port = FLY__V1__PUBLISHED_PORT__INIT;
    Fly__V1__PublishedPort *ports[] = {&port};

    (void)state;
    port.port = port.target = 8080;
    begin_shared();
    for (int step = 0; step < 3; step++) {
        x.caller.subject = step == 0 ? "bob" : "ada";
        prepare_deploy("", false);
        x.web.publish = ports;
        x.web.n_publish = step < 2;
        finish_deploy();
        const Fly__V1__AppEntrance *e =
            entrances_find(x.app->entrances, ENTRANCE_KIND(PORT), "8080/tcp");
        assert_true(step < 2 ? strcmp(e->by, "bob") == 0 && entrance_needs_notice(e) : e == NULL);
    }
}

static void a_link_keeps_its_owner(void **state)
{
    static const struct {
        const char *first; /* who had the name; NULL: the app's owner, or nobody */
        const char *what;
        bool unlinks;
        bool destroys;
        bool follows_name;
    } rows[] = {{NULL, "", false, false, false},
                {"bob", "", false, false, false},
                {NULL, "rollback to release 1", true, false, false},
                {"bob", "rollback to release 1", true, false, false},
                {NULL, "restored from the trash", false, true, false},
                {NULL, "", true, false, true},
                {"bob", "", false, true, true}};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        reset();
        upgrade();
        db = (struct name_use){.other = rows[i].first};
        prepare_deploy("", true);
        finish_deploy();
        db.other = "eve";
        if (rows[i].unlinks) {
            prepare_deploy("", false);
            finish_deploy();
        } else if (rows[i].destroys) {
            prepare(CHANGE(DESTROY));
            assert_true(submit());
        }
        prepare_deploy(rows[i].what, true);
        finish_deploy();
        assert_true(entrances_link_admits(x.app, "db", "ada"));
        assert_int_equal(entrances_link_admits(x.app, "db", "eve"), rows[i].follows_name);
        assert_int_equal(entrances_link_admits(x.app, "db", "bob"),
                         rows[i].first != NULL && !rows[i].follows_name);
    }
}

static void an_upgrade_keeps_the_present_target(void **state)
{
    (void)state;
    reset();
    prepare_deploy("", true);
    finish_deploy();
    begin_draft();
    x.draft.app.entrances = NULL; /* as stored before 0.15.0 */
    commit();
    upgrade();
    x.view.knows_names = false;
    (void)plan();
    assert_null(x.app->entrances);
    assert_false(app_is_steady(x.app, &x.view));
    x.view.knows_names = true;
    db = (struct name_use){.other = "bob", .was_own = true};
    assert_true(plan());
    assert_false(plan());
    assert_true(entrances_link_admits(x.app, "db", "bob"));
    assert_false(entrances_link_admits(x.app, "db", "eve"));
}

/* The caller does not say that its workload is open. */
static void hosts_report_open(void **state)
{
    static char *digests[] = {TEXT("cc")};
    const Fly__V1__AppReport *reports[] = {&x.reports[0]};

    (void)state;
    for (int rolls_back = 0; rolls_back < 2; rolls_back++) {
        begin_shared();
        prepare_deploy(rolls_back ? "rollback to release 1" : "", false);
        x.web.unpublished = true;
        x.web.digest = digests[0];
        assert_true(submit());
        x.reports[0].open_digests = digests;
        x.reports[0].n_open_digests = 1;
        x.view.reports = reports;
        x.view.report_count = 1;
        assert_true(plan());
        assert_int_equal(entrances_find(x.app->entrances, ENTRANCE_KIND(OPEN), "") == NULL,
                         rolls_back);
        assert_int_equal(x.app->history[0]->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED,
                         rolls_back);
    }
}

static void each_entry_of_the_trash_keeps_the_name(void **state)
{
    int64_t times[3];

    (void)state;
    reset();
    upgrade();
    for (size_t i = 0; i < 3; i++) {
        prepare_deploy("", false);
        finish_deploy();
        prepare(CHANGE(DESTROY));
        x.request.purge = i == 2;
        assert_true(submit());
        times[i] = x.app->destroyed_ms;
    }
    for (size_t i = 0; i < 2; i++) {
        const uint64_t revision = x.app->revision;
        assert_int_equal(name_hold_of(x.app).count, 2 - i);
        assert_int_equal(name_hold_of(x.app).destroyed_ms[0], times[1]);
        prepare(CHANGE(FREE_NAME));
        x.request.trashed_ms = times[i];
        x.caller.subject = "bob";
        expect("another user", FLY_PERMISSION_DENIED, "belongs to ada");
        x.caller.subject = "ada";
        assert_true(submit());
        assert_int_equal(x.app->revision, revision);
    }
    assert_int_equal(name_hold_of(x.app).count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_rule_covers_every_kind),
        cmocka_unit_test(a_collaborator_keeps_open_but_does_not_add_it),
        cmocka_unit_test(a_port_keeps_its_author_until_it_closes),
        cmocka_unit_test(a_link_keeps_its_owner),
        cmocka_unit_test(an_upgrade_keeps_the_present_target),
        cmocka_unit_test(hosts_report_open),
        cmocka_unit_test(each_entry_of_the_trash_keeps_the_name),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

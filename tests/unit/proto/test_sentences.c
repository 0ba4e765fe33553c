/* A decision follows the fields whatever the text says. Only a stored event's text is read. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/command/doctor/doctor_nodes.h"
#include "client/lib/output/shape.h"
#include "client/machines/upgrade_plan.h"
#include "node/cluster/peers/answer.h"
#include "node/cluster/peers/directory.h"
#include "proto/base/check.h"
#include "proto/model/compat/sentences.h"
#include "proto/model/note_kind.h"
#include "proto/model/store_health.h"

#define TEXT(text) ((char *)(uintptr_t)(text))
#define NONSENSE "xyzzy plugh"

static bool may_restart(Fly__V1__StoreHealth *store, const char *summary)
{
    static const char *const names[] = {"a", "b", "c"};
    Fly__V1__MembersReply all = FLY__V1__MEMBERS_REPLY__INIT;
    Fly__V1__Member members[3];
    Fly__V1__Member *pointers[3];
    char *role = TEXT("peer");
    struct fly_error error;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(members); i++) {
        fly__v1__member__init(&members[i]);
        members[i].name = TEXT(names[i]);
        members[i].state = FLY__V1__MEMBER_STATE__MEMBER_ALIVE;
        members[i].serving = true;
        members[i].roles = &role;
        members[i].n_roles = 1;
        pointers[i] = &members[i];
    }
    all.members = pointers;
    all.n_members = 3;
    all.store = store;
    all.copies = TEXT(summary);
    return upgrade_may_restart(&all, &error) == FLY_OK;
}

/* -1: the doctor says nothing about the store, while one node is missing. */
static int store_finding(Fly__V1__StoreHealth *store, const char *summary)
{
    static struct command command = {.json = true};
    Fly__V1__MembersReply all = FLY__V1__MEMBERS_REPLY__INIT;
    struct doctor d = {.command = &command};
    char *missing = TEXT("d");
    int found = -1;

    all.missing = &missing;
    all.n_missing = 1;
    all.store = store;
    all.copies = TEXT(summary);
    doctor_check_nodes(&d, &all, 0);
    for (size_t i = 0; i < d.count; i++) {
        const int code = (int)d.findings[i].code;
        if (code == FINDING_QUORUM_LOST || code == FINDING_QUORUM_FRAGILE ||
            code == FINDING_STORE_MEMBER_REFUSED) {
            found = code;
        }
    }
    doctor_fini(&d);
    return found;
}

static void test_store(void **state)
{
    static struct {
        const char *text;
        struct store_health health;
        bool restarts;
        int finding;
    } rows[] = {
        {"Any one node may die.", {.state = STORE_STATE(TOLERANT)}, true, -1},
        {"Slices are stored in an external etcd: any peer may die as",
         {.state = STORE_STATE(TOLERANT)},
         true,
         -1},
        {"Slices are not replicated: if", {.state = STORE_STATE(LOCAL)}, true, -1},
        {"Slices are unavailable: b must",
         {.state = STORE_STATE(UNAVAILABLE)},
         false,
         FINDING_QUORUM_LOST},
        {"If one more. Only a stores",
         {.state = STORE_STATE(FRAGILE), .last_member = "a"},
         false,
         FINDING_QUORUM_FRAGILE},
        {"If one more. The etcd on b, c is older",
         {.state = STORE_STATE(FRAGILE), .outdated_nodes = "b, c"},
         false,
         FINDING_STORE_MEMBER_REFUSED},
        {"No node may die.", {.state = STORE_STATE(FRAGILE)}, false, -1},
        {NONSENSE, {.state = (Fly__V1__StoreState)99}, false, -1},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        Fly__V1__StoreHealth store = store_health_message(&rows[i].health);
        for (size_t k = 0; k < FLY_ARRAY_COUNT(rows); k++) {
            assert_int_equal(may_restart(&store, rows[k].text), rows[i].restarts);
            assert_int_equal(store_finding(&store, rows[k].text), rows[i].finding);
        }
    }
}

/* Only the slice of a node that will not serve may be forgotten. */
static void test_notes(void **state)
{
    static const struct {
        const char *text;
        Fly__V1__NoteKind kind;
    } rows[] = {
        {"slice 00000a: its log is too short", NOTE_KIND(QUARANTINE)},
        {"stopped by flyrpc machines remove", NOTE_KIND(REMOVED)},
        {"edges reach its apps without TLS: install haproxy", NOTE_KIND(NO_TLS)},
        {"2 machines cordoned: also in slice 00000b", NOTE_KIND(OTHER)},
        {NONSENSE, NOTE_KIND(OTHER)},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        for (size_t k = 0; k < FLY_ARRAY_COUNT(rows); k++) {
            struct gossip_member m = {.state = GOSSIP_ALIVE,
                                      .meta.note_kind = (uint8_t)rows[i].kind};
            (void)fly_copy_string(m.meta.note, sizeof m.meta.note, rows[k].text);
            assert_int_equal(directory_may_serve(&m), rows[i].kind != NOTE_KIND(QUARANTINE));
        }
    }
}

/* From a node's refusal to the JSON that scripts and the dashboard read. */
static void expect_cause(const struct refusal *r, const char *name)
{
    uint8_t packed[1024];
    const struct rpc_reply reply = {.status = r->status,
                                    .detail = {packed, refusal_pack(r, packed, sizeof packed)}};
    struct failure failure;

    failure_from_reply(&failure, &reply);
    json_t *json = shape_error(&failure);
    const char *cause = json_string_value(json_object_get(json_object_get(json, "error"), "cause"));
    assert_string_equal(cause != NULL ? cause : "", name);
    json_decref(json);
    failure_fini(&failure);
}

static void test_refusals(void **state)
{
#define NAMED(name) CAUSE(name), #name
    static const struct {
        const char *message;
        const char *hint;
        enum fly_status status;
        Fly__V1__Cause cause;
        const char *name;
    } rows[] = {
        {"no spare capacity, so this change needs downtime: the", "", FLY_RESOURCE_EXHAUSTED,
         NAMED(NEEDS_DOWNTIME)},
        {"", "upgrade that node, or", FLY_FAILED_PRECONDITION, NAMED(NEEDS_UPGRADE)},
        {"the app needs a name: give one", "", FLY_INVALID_ARGUMENT, NAMED(NEEDS_NAME)},
        {"nothing was deployed, because the branch has moved from a", "", FLY_FAILED_PRECONDITION,
         NAMED(SOURCE_MOVED)},
        {"the program is still starting", "", FLY_UNAVAILABLE, NAMED(STARTING)},
        {NONSENSE, NONSENSE, FLY_RESOURCE_EXHAUSTED, CAUSE(OTHER), ""},
    };
    struct refusal r;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        refusal_set(&r, rows[i].status, FLY__V1__REASON__REASON_NONE, false, rows[i].hint, "%s",
                    rows[i].message);
        expect_cause(&r, "");
        for (size_t k = 0; k < FLY_ARRAY_COUNT(rows); k++) {
            r.cause = rows[k].cause;
            expect_cause(&r, rows[k].name);
        }
    }
}

static void expect_rollback(const Fly__V1__AppEvent *event)
{
    const struct deployed_change change = compat_deployed_change(event);

    assert_int_equal(change.purpose, APP_PURPOSE(ROLLBACK));
    assert_int_equal(change.rollback_release, 15);
    assert_string_equal(change.rollback_service, "db");
}

static void test_events(void **state)
{
    Fly__V1__AppEvent event = FLY__V1__APP_EVENT__INIT;

    (void)state;
    event.text = TEXT("deployed release 17 (rollback of db to release 15 with data)");
    expect_rollback(&event);
    event.text = TEXT("release 2 failed: replica a exited with code 127");
    assert_int_equal(compat_event_cause(&event), CAUSE(PROGRAM_MISSING));
    event.cause = CAUSE(OTHER);
    assert_int_equal(compat_event_cause(&event), CAUSE(OTHER));

    event.what = TEXT("rollback of db to release 15"); /* a stored event without a purpose */
    expect_rollback(&event);
    event.purpose = APP_PURPOSE(OTHER);
    assert_int_equal(compat_deployed_change(&event).purpose, APP_PURPOSE(OTHER));
    event.what = TEXT(NONSENSE);
    event.purpose = APP_PURPOSE(ROLLBACK);
    event.rollback_release = 15;
    event.rollback_service = TEXT("db");
    expect_rollback(&event);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_store),
        cmocka_unit_test(test_notes),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_events),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

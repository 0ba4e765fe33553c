/* doctor: a living node whose link is down is named, and is no reason for a rescue. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/command/doctor/doctor_nodes.h"
#include "proto/model/store_health.h"

static void check_lost_quorum(const char *link_fault, size_t named, size_t rescues)
{
    static struct command command = {.json = true};
    Fly__V1__StoreHealth store = FLY__V1__STORE_HEALTH__INIT;
    Fly__V1__MembersReply all = FLY__V1__MEMBERS_REPLY__INIT;
    Fly__V1__Member member = FLY__V1__MEMBER__INIT;
    struct doctor d = {.command = &command};

    store.state = STORE_STATE(UNAVAILABLE);
    member.name = (char *)"b";
    member.state = FLY__V1__MEMBER_STATE__MEMBER_ALIVE;
    member.link_fault = (char *)link_fault;
    all.store = &store;
    all.members = (Fly__V1__Member *[]){&member};
    all.n_members = 1;
    doctor_check_nodes(&d, &all, 0);
    for (size_t i = 0; i < d.count; i++) {
        named -= d.findings[i].code == FINDING_NODE_LINK_DOWN;
        rescues -= d.findings[i].fix != NULL && strstr(d.findings[i].fix, "rescue") != NULL;
    }
    assert_int_equal(named, 0);
    assert_int_equal(rescues, 0);
    doctor_fini(&d);
}

static void test_lost_quorum(void **state)
{
    (void)state;
    check_lost_quorum("", 0, 1);
    check_lost_quorum("no answer to HELLO", 1, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_lost_quorum)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* tunnel: which VM a name means for another one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/tunnel/choose.h"
#include "proto/base/bytes.h"
#include "proto/model/vmid.h"

struct given {
    const char *name;
    const char *subject;
    uint16_t port;
    bool healthy;
};

/* The VMs, each older than the next, with ids from 1 on. */
static struct names *make(const struct given *given)
{
    void *memory = aligned_alloc(16, (names_size() + 15) / 16 * 16);

    assert_non_null(memory);
    memset(memory, 0, names_size());
    struct names *names = names_init(memory, 7);
    names_list_begin(names, 1);
    for (uint64_t i = 0; given[i].name != NULL; i++) {
        struct vm vm = {.id = vmid_make(1, i + 1),
                        .seq = i + 1,
                        .state = VM_STARTED,
                        .want = VM_WANT_RUN,
                        .created_ms = (int64_t)(1000 * (i + 1)),
                        .seen = {.port = given[i].port, .healthy = given[i].healthy}};
        vm.workload.bytes[0] = 1;
        (void)fly_copy_string(vm.name, sizeof vm.name, given[i].name);
        (void)fly_copy_string(vm.subject, sizeof vm.subject, given[i].subject);
        assert_true(names_list_put(names, &vm));
    }
    names_list_end(names);
    return names;
}

static void test_choose(void **state)
{
    static const struct {
        const char *what;
        struct given given[4];
        uint64_t vms; /* a bit for each that may be meant; 0: none */
        const char *words;
    } rows[] = {
        {"none of this name", {{"web", "ann", 0, true}}, 0, "no VM has this name"},
        {"one's own", {{"db", "ann", 0, true}}, 1, ""},
        {"one's own, though another's is older",
         {{"db", "eve", 80, true}, {"db", "ann", 0, true}},
         2,
         ""},
        {"one's own, though only another's is healthy",
         {{"db", "eve", 80, true}, {"db", "ann", 80, false}},
         0,
         "not healthy"},
        {"all healthy copies",
         {{"db", "ann", 0, true}, {"db", "ann", 0, false}, {"db", "ann", 0, true}},
         5,
         ""},
        {"another's, of whoever has the name",
         {{"db", "bob", 0, true}, {"db", "eve", 80, true}, {"db", "eve", 80, true}},
         6,
         ""},
        {"another's without a port: the oldest",
         {{"db", "bob", 0, true}, {"db", "eve", 0, true}},
         1,
         ""},
    };
    struct fly_error error;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct names *names = make(rows[i].given);
        uint64_t seen = 0;
        error.text[0] = '\0';
        for (uint32_t chance = 0; chance < 8; chance++) {
            const struct named_vm *vm = tunnel_choose(names, "ann", "db", chance, &error);
            seen |= vm != NULL ? UINT64_C(1) << (vmid_number(vm->id) - 1) : 0;
        }
        if (seen != rows[i].vms || strstr(error.text, rows[i].words) == NULL) {
            fail_msg("%s: %llu, \"%s\"", rows[i].what, (unsigned long long)seen, error.text);
        }
        free(names);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_choose)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

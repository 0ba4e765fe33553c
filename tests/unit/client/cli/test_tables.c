/* The tables with optional columns, in each combination, for a pipe and for terminals. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "client/cli/machine_table.h"
#include "client/cli/vm_table.h"
#include "proto/base/check.h"

enum { WIDE = 1000, OPTIONAL_MAX = 8 };

/* Bit i of `filled` gives the i-th optional column a value. */
typedef struct table *table_maker(unsigned filled);

static char *text_if(unsigned filled, unsigned bit, char *text)
{
    return (filled >> bit & 1) != 0 ? text : "";
}

static Fly__V1__Machine machine_of(char *name)
{
    Fly__V1__Machine m = FLY__V1__MACHINE__INIT;

    m.name = name;
    m.region = "FRA";
    m.slice = "0a0a0a";
    m.state = "free";
    m.cores = 8;
    m.memory_bytes = 8000000000;
    return m;
}

static Fly__V1__MachineCare *care_if(unsigned filled, unsigned bit)
{
    static Fly__V1__MachineCare care = FLY__V1__MACHINE_CARE__INIT;

    care.state = FLY__V1__CARE_STATE__CARE_DOWN;
    return (filled >> bit & 1) != 0 ? &care : NULL;
}

static struct table *make_machines(unsigned filled)
{
    Fly__V1__Machine listed = machine_of("gpu-01");
    Fly__V1__Machine other = machine_of("host1");
    Fly__V1__Host host = FLY__V1__HOST__INIT;
    Fly__V1__Vm vm = FLY__V1__VM__INIT;
    const Fly__V1__Machine *machines[] = {&listed, &other};
    const Fly__V1__Vm *vms[] = {&vm};
    const bool has_owner = (filled >> 4 & 1) != 0;

    other.host = (filled & 1) != 0 ? &host : NULL;
    listed.address = text_if(filled, 1, "10.0.1.1");
    listed.labels = text_if(filled, 2, "gpu=a100");
    listed.cordoned_by = text_if(filled, 3, "ada");
    listed.devices = text_if(filled, 5, "gpu=4");
    listed.devices_free = text_if(filled, 5, "gpu=1");
    other.care = care_if(filled, 6);
    vm.machine = listed.name;
    vm.slice = listed.slice;
    vm.subject = "ana";
    vm.ends_at_ms = 1767229200000;
    return machine_table(&(struct machine_list){.machines = machines, .count = 2},
                         &(struct holders){.vms = vms, .count = has_owner});
}

static struct table *make_vms(unsigned filled)
{
    Fly__V1__Vm vm = FLY__V1__VM__INIT;
    const Fly__V1__Vm *vms[] = {&vm};

    vm.id = "krvnwd50h8q9";
    vm.state = FLY__V1__VM_STATE__VM_STATE_STARTED;
    vm.replaced_by = text_if(filled, 0, "krvnwd50h8qa");
    vm.devices = text_if(filled, 1, "fpga=0 gpu=2,3");
    return vm_table(vms, 1);
}

static struct table *make_candidates(unsigned filled)
{
    Fly__V1__CandidatesReply reply = FLY__V1__CANDIDATES_REPLY__INIT;
    Fly__V1__Candidate c = FLY__V1__CANDIDATE__INIT;
    Fly__V1__Candidate *candidates[] = {&c};

    c.address = text_if(filled, 0, "10.0.1.1");
    c.labels = text_if(filled, 1, "gpu=a100");
    c.devices = c.devices_free = text_if(filled, 2, "gpu=4");
    reply.candidates = candidates;
    reply.n_candidates = 1;
    return machine_table_of_candidates(&reply);
}

static struct table *make_lacks(unsigned filled)
{
    Fly__V1__Machine m = machine_of("pi-01");
    const Fly__V1__Machine *machines[] = {&m};

    m.cordoned_by = text_if(filled, 0, "ada");
    m.care = care_if(filled, 1);
    return machine_table_of_lacks(&(struct machine_list){.machines = machines, .count = 1},
                                  &(struct placing_spec){.cores = 1, .memory_bytes = 1000000},
                                  NULL);
}

/* The printed table, with | between its cells. */
static char *cells_within(const struct table *table, size_t width)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    table_print_within(table, width, 1767225600000, out);
    assert_int_equal(fclose(out), 0);
    char *to = text;
    for (const char *from = text; *from != '\0';) {
        const size_t gap = strspn(from, " ");
        *to++ = (char)(gap >= 2 ? '|' : *from);
        from += gap >= 2 ? gap : 1;
    }
    *to = '\0';
    return text;
}

static size_t count_cells(const char *line)
{
    size_t count = 1;

    for (; *line != '\n'; line++) {
        count += *line == '|';
    }
    return count;
}

static void check_pipe(const struct table *table, const char *titles)
{
    char *text = cells_within(table, SIZE_MAX);

    assert_memory_equal(text, titles, strlen(titles));
    for (const char *line = text; *line != '\0'; line = strchr(line, '\n') + 1) {
        assert_int_equal(count_cells(line), count_cells(text));
    }
    free(text);
}

static void test_every_combination(void **state)
{
    static const struct {
        table_maker *make;
        const char *titles; /* later versions may add some at the end */
        const char *optional[OPTIONAL_MAX];
    } tables[] = {
        {make_machines,
         "NAME|REGION|SLICE|CORES FREE/TOTAL|MEMORY FREE/TOTAL|STATE|HOST|ADDRESS|LABELS|CORDON|"
         "OWNER|ENDS|DEVICES FREE/TOTAL|CARE",
         {"HOST", "ADDRESS", "LABELS", "CORDON", "OWNER|ENDS", "DEVICES", "CARE"}},
        {make_vms,
         "ID|NAME|REGION|MACHINE|CORES|MEMORY|STATE|CREATED|ABOUT|OWNER|ENDS|DEVICES",
         {"ABOUT", "DEVICES"}},
        {make_candidates,
         "MACHINE|REGION|CORES FREE|MEMORY FREE|FITS|AGE|ADDRESS|LABELS|DEVICES FREE",
         {"ADDRESS", "LABELS", "DEVICES"}},
        {make_lacks,
         "MACHINE|REGION|CORES FREE/TOTAL|MEMORY FREE/TOTAL|WHY NOT|CORDON|CARE",
         {"CORDON", "CARE"}},
    };

    (void)state;
    for (size_t t = 0; t < FLY_ARRAY_COUNT(tables); t++) {
        unsigned count = 0;
        while (tables[t].optional[count] != NULL) {
            count++;
        }
        for (unsigned filled = 0; filled < 1U << count; filled++) {
            struct table *table = tables[t].make(filled);
            check_pipe(table, tables[t].titles);
            char *wide = cells_within(table, WIDE);
            for (unsigned i = 0; i < count; i++) {
                assert_int_equal(strstr(wide, tables[t].optional[i]) != NULL, filled >> i & 1);
            }
            free(wide);
            for (size_t width = 1; width < 200; width += 13) {
                free(cells_within(table, width));
            }
            table_destroy(table);
        }
    }
}

/* No command can have more columns than a table takes. */
static void test_any_number_of_columns(void **state)
{
    enum { COUNT = 300 };
    static struct table_column columns[COUNT];
    static const char *cells[COUNT];
    static char long_cell[2000];

    (void)state;
    memset(long_cell, 'x', sizeof long_cell - 1);
    for (size_t i = 0; i < COUNT; i++) {
        columns[i].title = "T";
        cells[i] = long_cell;
    }
    struct table *table = table_create(columns, COUNT);
    TABLE_RANK(table, "T", "T", "UNKNOWN");
    TABLE_OPTIONAL(table, "UNKNOWN");
    assert_true(table_add(table, cells));
    check_pipe(table, "T|T|T");
    free(cells_within(table, 80));
    table_destroy(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_combination),
        cmocka_unit_test(test_any_number_of_columns),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

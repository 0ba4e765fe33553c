/* Tables as spreadsheets save them: whatever the form, the same machines. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/inventory/inventory.h"
#include "node/inventory/inventory_sheet.h"
#include "proto/base/check.h"

#define UTF16_MAX 2048

static void test_numbers(void **state)
{
    static const struct {
        const char *text;
        char separator;
        bool good;
        uint64_t value;
        bool rounded;
    } rows[] = {
        {"32", ',', true, 32, false},
        {"32.0", ',', true, 32, false},
        {"32,00", ';', true, 32, false},
        {"2E+12", ',', true, 2000000000000, false},
        {"2,5e3", ';', true, 2500, false},
        {"6.41235E+10", ',', true, 64123500000, true},
        {"1,024", ',', true, 1024, false},
        {"1.024", ';', true, 1024, false},
        {"64 000 000 000", ';', true, 64000000000, false},
        {"64\u202f000", '\t', true, 64000, false},
        {"18446744073709551615", ',', true, UINT64_MAX, false},
        {"18446744073709551616", ',', false, 0, false},
        {"2E+30", ',', false, 0, false},
        {"32.5", ',', false, 0, false},
        {"1.024", ',', false, 0, false},
        {"1.024", '\t', true, 1024, false},
        {"6,4E+10", '\t', true, 64000000000, false},
        {"1.024E+3", '\t', true, 1024, false},
        {"1,02", ',', false, 0, false},
        {"1,0240", ',', false, 0, false},
        {"1024,000", ',', false, 0, false},
        {"1,", ',', false, 0, false},
        {"1.", ',', false, 0, false},
        {"", ',', false, 0, false},
        {"-1", ',', false, 0, false},
        {"5+3", ',', false, 0, false},
        {"2E-3", ',', false, 0, false},
        {"2E", ',', false, 0, false},
        {"3x", ',', false, 0, false},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        uint64_t value = 0;
        bool rounded = false;
        bool good = inventory_sheet_number(rows[i].text, rows[i].separator, &value, &rounded);
        if (good != rows[i].good ||
            (good && (value != rows[i].value || rounded != rows[i].rounded))) {
            fail_msg("'%s': %d %llu", rows[i].text, good, (unsigned long long)value);
        }
    }
}

/* One machine, whatever saved it. */
static void expect_machine(const char *what, struct fly_bytes text, uint32_t line)
{
    struct inventory inventory = {0};
    struct fly_error error = {0};

    if (inventory_parse_machines(&inventory, "m.csv", text, &error) != FLY_OK) {
        fail_msg("%s: %s", what, error.text);
    }
    assert_int_equal(inventory.machine_count, 1);
    const struct inventory_machine *m = &inventory.machines[0];
    if (strcmp(m->name, "fra-01") != 0 || strcmp(m->region, "FRA") != 0 || m->cores != 32 ||
        m->memory_bytes != 64000000000 || m->line != line) {
        fail_msg("%s: %s %s %u %llu on line %u", what, m->name, m->region, m->cores,
                 (unsigned long long)m->memory_bytes, m->line);
    }
    inventory_fini(&inventory);
}

static struct fly_bytes bytes_of(const char *text)
{
    return (struct fly_bytes){(const uint8_t *)text, strlen(text)};
}

static void test_forms(void **state)
{
    static const struct {
        const char *what;
        const char *text;
        uint32_t line;
    } rows[] = {
        {"ours", "name,region,cores,memory_bytes\nfra-01,FRA,32,64000000000\n", 2},
        {"Excel in Germany",
         "\ufeffname;region;cores;memory_bytes\r\nfra-01;FRA;32;6,4E+10\r\n;;;\r\n", 2},
        {"tabs", "name\tregion\tcores\tmemory_bytes\r\nfra-01\tFRA\t32\t64000000000\r\n", 2},
        {"sep=", "sep=;\r\nname;region;cores;memory_bytes\r\nfra-01;FRA;32;64000000000\r\n", 3},
        {"titles",
         "Machines of 2026,,,\n,,,\nname,region,cores,memory_bytes\n"
         "fra-01,FRA,32,64000000000\n",
         4},
        {"emptied rows and columns",
         "name,region,cores,memory_bytes,,\n,,,,,\nfra-01,FRA,32,64000000000,,\n,,,,,\n", 3},
        {"cells behind the last column", "name,region,cores,memory_bytes\nfra-01,FRA,32,64GB,,\n",
         2},
        {"quotes around all",
         "\"name\",\"region\",\"cores\",\"memory_bytes\"\n"
         "\"fra-01\",\"FRA\",\"32\",\"64,000,000,000\"\n",
         2},
        {"titles of people, moved", "Memory bytes,Cores,Name,Region\n64000000000,32.0,FRA-01,fra\n",
         2},
        {"gigabytes", "name,region,cores,memory_gb\nfra-01,FRA,32,64\n", 2},
        {"a unit in brackets", "Name,Region,Cores,Memory (GB)\nfra-01,FRA,32,64.0\n", 2},
        {"memory in all units",
         "name,region,cores,memory (mb),memory_mib,memory_gb\nfra-01,FRA,32,x,y,64\n", 2},
        {"binary units", "name,region,cores,memory_mib\nfra-01,FRA,32,61035.15625\n", 2},
        {"thousands before a unit", "name;region;cores;memory\nfra-01;FRA;32;64.000.000 KB\n", 2},
        {"a decimal comma before one", "name;region;cores;memory\nfra-01;FRA;32;0,064 TB\n", 2},
        {"tabs and German numbers",
         "name\tregion\tcores\tmemory_bytes\nfra-01\tFRA\t32\t64.000.000.000\n", 2},
        {"an old Macintosh", "name,region,cores,memory_bytes\rfra-01,FRA,32,64000000000\r", 2},
        {"totals below",
         "name,region,cores,memory_bytes\nfra-01,FRA,32,64000000000\nGrand Total,,32,\n,,,\n", 2},
        {"sums without a word",
         "name,region,cores,memory_bytes\nfra-01,FRA,32,64GB\n,,32,\"64,000,000,000\"\n", 2},
        {"a title that is not UTF-8",
         "name,region,cores,memory_bytes,\x94\xf5\x8d\x6c\nfra-01,FRA,32,64GB,\x83\n", 2},
        {"a unit in each cell", "name,region,cores,memory\nfra-01,FRA,32,64 GB\n", 2},
        {"other titles", "Host Name,Region Code,CPU Cores,Total Memory (GB)\nfra-01,FRA,32,64\n",
         2},
        {"shorter ones", "server,site,vCPUs,RAM [MB]\nfra-01,FRA,32,64000\n", 2},
        {"a title in one word", "Name;Region;Cores;MemoryGB\nfra-01;FRA;32;64,0\n", 2},
        {"spare titles in front", "node,cpu,name,region,cores,memory\nx,1,fra-01,FRA,32,64GB\n", 2},
        {"other titles in a table that says all",
         "site,server,name,Host Name,region,cores,cores "
         "%,#cores,memory_gb,RAM,memory_allocated_gb\n"
         "x,y,fra-01,z,FRA,32,90,1,64,1 GB,63\n",
         2},
        {"a known word as the table's title",
         "Server,,,\nname,region,cores,memory_bytes\nfra-01,FRA,32,64000000000\n", 3},
        {"a unit in words", "name,region,cores,Memory in GB\nfra-01,FRA,32 cores,64\n", 2},
        {"French units", "name;region;cores;memory\nfra-01;FRA;32;64 Go\n", 2},
        {"French thousands",
         "name;region;cores;memory_bytes\nfra-01;FRA;32;64\u202f000\u202f000\u202f000\n", 2},
        {"a Japanese keyboard",
         "name,region,cores,memory\n\uff46\uff52\uff41\uff0d01,\uff26\uff32\uff21,\uff13\uff12,"
         "\uff16\uff14\uff27\uff22\n",
         2},
        {"blanks of all kinds around the cells",
         "name,region,cores,memory_bytes\n\"fra-01\n\",\u3000FRA\u00a0,32\u200b,64000000000\n", 3},
        {"typographic quotes and a hyphen",
         "\u201cname\u201d,\u201cregion\u201d,cores,memory\n\u201cfra\u201101\u201d,'FRA',32,"
         "64GB\n",
         2},
        {"texts by an apostrophe, and by a formula",
         "name,region,cores,memory\n=\"fra-01\",FRA,'32,64GB\n", 2},
        {"Markdown",
         "| name | region | cores | memory |\n|---|:--|--:|---|\n| fra-01 | FRA | 32 | 64 GB |\n",
         3},
        {"CSV in a chat", "```csv\nname,region,cores,memory\nfra-01,FRA,32,64GB\n```\n", 3},
        {"psql",
         "  name  | region | cores | memory_bytes \n--------+--------+-------+--------------\n"
         " fra-01 | FRA    |    32 |  64000000000\n",
         3},
        {"kubectl's custom columns",
         "NAME     REGION   CORES   MEMORY       STATUS\nfra-01   fra      32      62500000Ki   "
         "<none>\n",
         2},
        {"comments",
         "# ours\nname,region,cores,memory\n# old:\n#fra-0,FRA,1,1GB\nfra-01,FRA,32,64GB\n", 5},
        {"files put together",
         "name,region,cores,memory_gb\nfra-01,FRA,32,64\nName,Region,Cores,Memory GB\n", 2},
        {"totals in Japan", "name,region,cores,memory\nfra-01,FRA,32,64GB\n\u5408\u8a08,,32,64GB\n",
         2},
        {"memory beside its bytes",
         "name,region,cores,memory,memory_bytes\nfra-01,FRA,32,much,64000000000\n", 2},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        expect_machine(rows[i].what, bytes_of(rows[i].text), rows[i].line);
    }
}

/* Excel's "Unicode Text", and what PowerShell writes with > */
static void test_utf16(void **state)
{
    static const char text[] = "name\tregion\tcores\tmemory_bytes\tcity\r\n"
                               "fra-01\tFRA\t32\t64000000000\tK\r\n";
    uint8_t bytes[2][UTF16_MAX] = {{0xff, 0xfe}, {0xfe, 0xff}};
    size_t size = 2;

    (void)state;
    for (size_t i = 0; i < sizeof text - 1; i++, size += 2) {
        bytes[0][size] = bytes[1][size + 1] = (uint8_t)text[i];
    }
    expect_machine("little-endian", (struct fly_bytes){bytes[0], size}, 2);
    expect_machine("big-endian", (struct fly_bytes){bytes[1], size}, 2);
}

/* What one of these columns says must not keep a table out that says all without it. */
static void test_regions_titles(void **state)
{
    static const char *const rows[] = {
        "code,city,name,region,lat,lon\nBOG,Bogota,HQ,Latin America,4 42 N,74 W\n",
        "code,location,name,lat\nBOG,\"Bogota, Colombia\",HQ,x\n",
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct inventory inventory = {0};
        struct fly_error error = {0};
        if (inventory_parse_regions(&inventory, "r", bytes_of(rows[i]), &error) != FLY_OK) {
            fail_msg("%s: %s", rows[i], error.text);
        }
        assert_string_equal(inventory.regions[0].code, "BOG");
        assert_string_equal(inventory.regions[0].city, "Bogota");
        assert_false(inventory.regions[0].has_position);
        inventory_fini(&inventory);
    }
}

/* Where a region is, as people write it. */
static void test_degrees(void **state)
{
    static const char *const rows[][2] = {
        {"-74.0721", "4.711"},
        {"-7.40721E+01", "4711E-3"},
        {"\u221274.0721", "+4.711"},
        {"74.0721\u00b0 W", "4.711\u00b0N"},
        {"\"-74,0721\"", "\uff14\uff0e711"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct inventory inventory = {0};
        struct fly_error error = {0};
        char text[128];
        (void)snprintf(text, sizeof text, "region,name,lng,lat\nBOG,Bogot\u00e1,%s,%s\n",
                       rows[i][0], rows[i][1]);
        if (inventory_parse_regions(&inventory, "r", bytes_of(text), &error) != FLY_OK ||
            inventory.regions[0].longitude != -74.0721 || inventory.regions[0].latitude != 4.711) {
            fail_msg("%s: %s", rows[i][0], error.text);
        }
        assert_string_equal(inventory.regions[0].city, "Bogot\u00e1");
        inventory_fini(&inventory);
    }
}

static void test_decimal_comma(void **state)
{
    struct inventory inventory = {0};
    struct fly_error error = {0};

    (void)state;
    assert_int_equal(
        inventory_parse_regions(&inventory, "r.csv",
                                bytes_of("code;city;latitude;longitude\nFRA;Frankfurt;50,1;-8,7\n"),
                                &error),
        FLY_OK);
    assert_int_equal(
        inventory_parse_regions(&inventory, "r.csv",
                                bytes_of("code,city,latitude,longitude\nAMS,x,\"52,3\",\"4,9\"\n"),
                                &error),
        FLY_OK);
    assert_true(inventory.regions[1].latitude > 52.29 && inventory.regions[1].latitude < 52.31);
    assert_true(inventory.regions[0].latitude > 50.09 && inventory.regions[0].latitude < 50.11);
    assert_true(inventory.regions[0].longitude > -8.71 && inventory.regions[0].longitude < -8.69);
    inventory_fini(&inventory);
}

static void test_warnings(void **state)
{
    static const struct {
        const char *title;
        const char *cell;
        const char *warning; /* NULL: none */
    } rows[] = {
        {"address", "192168100101", "its address is a number"},
        {"address", "1,92168E+11", "its address is a number"},
        {"address", "192.168.100.101", NULL},
        {"address", "1e5", NULL},
        {"address", "", NULL},
        {"IP", "10.0.0.1", "column 'IP' is unknown and is ignored; did you mean 'address'?"},
        {"IP Address", "10.0.0.1", "did you mean 'address'?"},
        {"Tags", "ssd", "did you mean 'labels'?"},
        {"STATE", "down*", "did you mean 'status'?"},
        {"GPU", "4", "did you mean 'gpus'?"},
        {"CPUS", "48", "column 'CPUS' is ignored: 'cores' takes precedence"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct inventory inventory = {0};
        struct fly_error error = {0};
        char text[128];
        (void)snprintf(text, sizeof text, "name;region;cores;memory;%s\na;SIN;1;8GB;%s\n",
                       rows[i].title, rows[i].cell);
        assert_int_equal(inventory_load_regions(&inventory, "", &error), FLY_OK);
        assert_int_equal(inventory_parse_machines(&inventory, "m.csv", bytes_of(text), &error),
                         FLY_OK);
        assert_int_equal(inventory.warning_count, rows[i].warning != NULL);
        if (rows[i].warning != NULL && strstr(inventory.warnings[0], rows[i].warning) == NULL) {
            fail_msg("%s: %s", rows[i].title, inventory.warnings[0]);
        }
        inventory_fini(&inventory);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_numbers),  cmocka_unit_test(test_forms),
        cmocka_unit_test(test_utf16),    cmocka_unit_test(test_decimal_comma),
        cmocka_unit_test(test_degrees),  cmocka_unit_test(test_regions_titles),
        cmocka_unit_test(test_warnings),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

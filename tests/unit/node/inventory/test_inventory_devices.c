/* The columns `devices`, `gpus` and `clean`. Releases without them loaded all of these files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/inventory/inventory.h"
#include "proto/base/check.h"

#define FILE_WITH(titles, cells) titles ",name,region,cores,memory\n" cells ",a,SIN,1,8GB\n"

static void test_columns(void **state)
{
    static const struct {
        const char *text;
        const char *devices;
        size_t warnings;
    } files[] = {
        {FILE_WITH("devices", "gpu=4 fpga=1"), "fpga=1,gpu=4", 0},
        {FILE_WITH("Devices", "\"GPU=4,\r\nfpga\""), "", 1},
        {FILE_WITH("Devices", "\"GPU=4,\r\nfpga=1\""), "fpga=1,gpu=4", 0},
        {FILE_WITH("devices", "gpu:4"), "gpu=4", 0},
        {FILE_WITH("devices", "GPU x4 fpga x1"), "fpga=1,gpu=4", 0},
        {FILE_WITH("devices", "4x A100"), "gpu=4", 0},
        {FILE_WITH("devices", "4\u00d7 NVIDIA RTX4090 24GB; 2x FPGA"), "fpga=2,gpu=4", 0},
        {FILE_WITH("devices", "2x Tesla T4 fpga=1"), "fpga=1,gpu=2", 0},
        {FILE_WITH("devices", "H100-SXM x8"), "gpu=8", 0},
        {FILE_WITH("devices", "0x A100"), "", 0},
        {FILE_WITH("devices", "2x GeForce RTX 3090 Ti 24 GB"), "gpu=2", 0},
        {FILE_WITH("devices", "8x A100 SXM4 80GB"), "gpu=8", 0},
        {FILE_WITH("devices", "2x A100 + 1 FPGA"), "", 1},
        {FILE_WITH("devices", "2x A100 2 V100"), "", 1},
        {FILE_WITH("devices", "4x A100 (2 broken)"), "", 1},
        {FILE_WITH("devices", "4x empty GPU slots"), "", 1},
        {FILE_WITH("devices", "none"), "", 1},
        {FILE_WITH("devices", "ask the lab first"), "", 1},
        {FILE_WITH("devices", "gpu=4 broken"), "", 1},
        {FILE_WITH("devices", "Tesla T4 x2"), "", 1},
        {FILE_WITH("devices", "2x NVIDIA ConnectX-6"), "", 1},
        {FILE_WITH("devices", "2x U250"), "", 1},
        {FILE_WITH("devices", "2x A100 2x V100"), "", 1},
        {FILE_WITH("devices", "4x"), "", 1},
        {FILE_WITH("devices", "x4"), "", 1},
        {FILE_WITH("devices", "gpu:a100:4"), "", 1},
        {FILE_WITH("devices", "=4"), "", 1},
        {FILE_WITH("devices", ""), "", 0},
        {FILE_WITH("devices", "-"), "", 0},
        {FILE_WITH("devices", "gpu=0 fpga=1"), "fpga=1", 0},
        {FILE_WITH("devices", "/dev/sda"), "", 1},
        {FILE_WITH("devices", "gpu=65"), "", 1},
        {FILE_WITH("devices", "caf\351"), "", 1},
        {FILE_WITH("devices,devices", "gpu,fpga"), "", 2},
        {FILE_WITH("devices,devices", "gpu=1,fpga=1"), "gpu=1", 1},
        {FILE_WITH("GPUs", "8"), "gpu=8", 0},
        {FILE_WITH("gpus", "8.0"), "gpu=8", 0},
        {FILE_WITH("gpus", "0"), "", 0},
        {FILE_WITH("gpus", "-"), "", 0},
        {FILE_WITH("gpus", "4x A100"), "", 1},
        {FILE_WITH("gpus", "1.5"), "", 1},
        {FILE_WITH("gpus", "99999999999999999999"), "", 1},
        {FILE_WITH("gpus,devices", "2,fpga"), "gpu=2", 1},
        {FILE_WITH("gpus,devices", "2,fpga=1"), "fpga=1,gpu=2", 0},
        {FILE_WITH("gpus,devices", "2,gpu=2"), "gpu=2", 0},
        {FILE_WITH("gpus,devices", "2,gpu=4"), "gpu=4", 1},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(files); i++) {
        const struct fly_bytes bytes = {(const uint8_t *)files[i].text, strlen(files[i].text)};
        struct inventory inventory = {0};
        struct fly_error error;
        assert_int_equal(inventory_load_regions(&inventory, "", &error), FLY_OK);
        assert_int_equal(inventory_parse_machines(&inventory, "m.csv", bytes, &error), FLY_OK);
        assert_int_equal(inventory.machine_count, 1);
        if (strcmp(inventory.machines[0].devices, files[i].devices) != 0 ||
            inventory.warning_count != files[i].warnings) {
            fail_msg("%s gives '%s' and %zu warnings", files[i].text, inventory.machines[0].devices,
                     inventory.warning_count);
        }
        inventory_fini(&inventory);
    }
}

/* What `machines apply` makes of a cell, also for a new machine. NULL: it is refused. */
static void test_lists(void **state)
{
    static const struct {
        const char *text;
        const char *devices;
    } files[] = {
        {FILE_WITH("devices", "gpu=[0 1 3]"), "gpu=[0 1 3]"},
        {FILE_WITH("devices", "\"GPU = [3, 1, 0], fpga=1\""), "fpga=1,gpu=[0 1 3]"},
        {FILE_WITH("devices", "gpu:[0;1;3]"), "gpu=[0 1 3]"},
        {FILE_WITH("devices", "gpu[ 0\u00a01\u00a03 ]"), "gpu=[0 1 3]"},
        {FILE_WITH("devices", "2x A100 fpga=[1]"), "fpga=[1],gpu=2"},
        {FILE_WITH("devices", "gpu=[0-2 4-7]"), "gpu=[0 1 2 4 5 6 7]"},
        {FILE_WITH("devices", "tty=[0-6 8-63]"), "tty=[0 1 2 3 4 5 6 8-63]"},
        {FILE_WITH("devices", "gpu=[0 1 2]"), "gpu=3"},
        {FILE_WITH("gpus,devices", "4,gpu=[0 1 3]"), "gpu=[0 1 3]"},
        {FILE_WITH("devices", "4x A100 [ordered]"), ""},
        {FILE_WITH("devices", "\"gpu=0,1,3\""), NULL},
        {FILE_WITH("devices", "gpu=0 1 3"), NULL},
        {FILE_WITH("devices", "gpu=0;1;3"), NULL},
        {FILE_WITH("devices", "gpu=1-3"), NULL},
        {FILE_WITH("devices", "gpu=(0 1 3)"), NULL},
        {FILE_WITH("devices", "[0 1 3]"), NULL},
        {FILE_WITH("devices", "gpu=[0 1 3"), NULL},
        {FILE_WITH("devices", "gpu=[0 1 3]x"), NULL},
        {FILE_WITH("devices", "gpu=[0 1 1]"), NULL},
        {FILE_WITH("devices", "gpu=[3-1]"), NULL},
        {FILE_WITH("devices", "gpu=[0 64]"), NULL},
        {FILE_WITH("devices", "gpu=[013]"), NULL},
        {FILE_WITH("devices", "gpu=[]"), NULL},
        {FILE_WITH("gpus", "[0 1 3]"), NULL},
        {FILE_WITH("gpus", "0 1 3"), NULL},
        {FILE_WITH("gpus", "\"0,1,3\""), NULL},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(files); i++) {
        const struct fly_bytes bytes = {(const uint8_t *)files[i].text, strlen(files[i].text)};
        struct inventory inventory = {.for_cluster = true};
        struct fly_error error = {0};
        assert_int_equal(inventory_load_regions(&inventory, "", &error), FLY_OK);
        const bool is_read = inventory_parse_machines(&inventory, "m.csv", bytes, &error) == FLY_OK;
        if (files[i].devices == NULL
                ? is_read || strstr(error.text, "gpu=[0 1 3], in the column") == NULL
                : !is_read || strcmp(inventory.machines[0].devices, files[i].devices) != 0) {
            fail_msg("%s gives '%s'", files[i].text,
                     is_read ? inventory.machines[0].devices : error.text);
        }
        inventory_fini(&inventory);
    }
}

static void test_clean(void **state)
{
    static const struct {
        const char *text;
        uint32_t clean_s;
        size_t warnings;
    } files[] = {
        {FILE_WITH("clean", "10m"), 600, 0},   {FILE_WITH("Clean", "1h30m"), 5400, 0},
        {FILE_WITH("clean", "500ms"), 1, 0},   {FILE_WITH("clean", ""), 0, 0},
        {FILE_WITH("clean", "-"), 0, 0},       {FILE_WITH("clean", "yes"), 0, 1},
        {FILE_WITH("clean", "10"), 0, 1},      {FILE_WITH("clean", "25h"), 0, 1},
        {FILE_WITH("clean", "caf\351"), 0, 1}, {FILE_WITH("clean", "1h30"), 0, 1},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(files); i++) {
        struct inventory inventory = {0};
        struct fly_error error;
        const struct fly_bytes text = {(const uint8_t *)files[i].text, strlen(files[i].text)};
        assert_int_equal(inventory_load_regions(&inventory, "", &error), FLY_OK);
        assert_int_equal(inventory_parse_machines(&inventory, "m.csv", text, &error), FLY_OK);
        assert_int_equal(inventory.machines[0].clean_s, files[i].clean_s);
        assert_int_equal(inventory.warning_count, files[i].warnings);
        inventory_fini(&inventory);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_columns), cmocka_unit_test(test_lists),
                                       cmocka_unit_test(test_clean)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

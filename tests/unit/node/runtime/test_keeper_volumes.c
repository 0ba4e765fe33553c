/* volume_mounts: a VM waits for the export of a volume that has a standby, instead of failing. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/platform/runtime/keeper/fs/volume.h"
#include "node/platform/runtime/keeper/fs/volume_mounts.h"

static enum fly_status attach(struct fly_error *error)
{
    json_t *volumes = json_pack("[{s:s, s:s}]", "source", "disk", "path", "/data");
    const struct vm vm = {.volumes = volumes};
    struct volume_mounts mounts = {.count = 0};
    const enum fly_status status = volume_mounts_attach(&mounts, &vm, error);

    volume_mounts_release(&mounts);
    json_decref(volumes);
    return status;
}

static void only_a_missing_export_is_awaited(void **state)
{
    char directory[] = "/tmp/test-volumes-XXXXXX";
    struct fly_error error;

    (void)state;
    assert_non_null(mkdtemp(directory));
    assert_int_equal(chdir(directory), 0);
    assert_int_equal(attach(&error), FLY_OK);

    assert_int_equal(close(open(VOLUME_STANDBY, O_WRONLY | O_CREAT | O_CLOEXEC, 0600)), 0);
    assert_int_equal(attach(&error), FLY_ABORTED);
    assert_non_null(strstr(error.text, "waiting for volume /data"));

    assert_int_equal(symlink("disk", "disk"), 0);
    assert_int_equal(attach(&error), FLY_UNAVAILABLE);
    assert_non_null(strstr(error.text, "symbolic links"));

    assert_int_equal(unlink("disk"), 0);
    assert_int_equal(unlink(VOLUME_STANDBY), 0);
    assert_int_equal(rmdir(directory), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_a_missing_export_is_awaited)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* test_nbd_server - zeros on tmpfs, which cannot zero a range without making a hole. */
#include <errno.h>
#include <libnbd.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/platform/runtime/standby/stream/disks.h"
#include "node/platform/runtime/standby/stream/nbd_server.h"
#include "node/platform/runtime/standby/stream/outlet.h"

enum { IMAGE_SIZE = 3 << 20, OFFSET = 512, ZEROS = (2 << 20) + 1024 };

static void *serve(void *fd)
{
    nbd_server_serve(*(int *)fd);
    return NULL;
}

static void test_only_fast_zeros_may_be_unsupported(void **state)
{
    static uint8_t wanted[IMAGE_SIZE];
    static uint8_t found[IMAGE_SIZE];
    const int image = memfd_create("image", MFD_CLOEXEC);
    struct nbd_handle *client = nbd_create();
    pthread_t server;
    int ends[2];

    (void)state;
    memset(wanted, 'x', sizeof wanted);
    assert_int_equal(write(image, wanted, sizeof wanted), sizeof wanted);
    outlet_init(memfd_create("status", MFD_CLOEXEC));
    assert_true(disks_init(&image, 1));
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
    assert_int_equal(pthread_create(&server, NULL, serve, &ends[0]), 0);
    assert_int_equal(nbd_connect_socket(client, ends[1]), 0);

    if (nbd_zero(client, ZEROS, OFFSET, LIBNBD_CMD_FLAG_NO_HOLE | LIBNBD_CMD_FLAG_FAST_ZERO) != 0) {
        assert_int_equal(nbd_get_errno(), ENOTSUP);
    }
    assert_int_equal(nbd_zero(client, ZEROS, OFFSET, LIBNBD_CMD_FLAG_NO_HOLE), 0);
    memset(wanted + OFFSET, 0, ZEROS);
    assert_int_equal(pread(image, found, sizeof found, 0), sizeof found);
    assert_int_equal(memcmp(found, wanted, sizeof wanted), 0);
    nbd_close(client);
    assert_int_equal(pthread_join(server, NULL), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_fast_zeros_may_be_unsupported)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* top's queues: by name, and how fast their jobs end, from one answer to the next. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/command/top/top_model.h"

static void test_rate(void **state)
{
    struct top_model *model = top_model_create();
    Fly__V1__WorkQueue mail = FLY__V1__WORK_QUEUE__INIT;
    Fly__V1__WorkQueue thumbs = FLY__V1__WORK_QUEUE__INIT;
    Fly__V1__WorkQueue *queues[] = {&thumbs, &mail};
    Fly__V1__WorkReply reply = FLY__V1__WORK_REPLY__INIT;

    (void)state;
    assert_non_null(model);
    mail.name = (char *)(uintptr_t) "mail\x1b[2J";
    thumbs.name = (char *)(uintptr_t) "thumbs";
    thumbs.pending = 3;
    thumbs.accepted = 1;
    thumbs.worked_total = 10;
    reply.queues = queues;
    reply.n_queues = 2;
    top_model_put_queues(model, &reply, 1000);
    assert_int_equal(model->queue_count, 2);
    assert_null(strchr(model->queues[0].name, '\x1b'));
    assert_string_equal(model->queues[1].name, "thumbs");
    assert_int_equal(model->queues[1].waiting, 4);
    assert_true(model->queues[1].done_per_s == 0);
    thumbs.worked_total = 30;
    thumbs.failed_total = 4;
    top_model_put_queues(model, &reply, 3000);
    assert_true(model->queues[1].done_per_s == 12);
    thumbs.worked_total = 0; /* it was forgotten, and came again */
    top_model_put_queues(model, &reply, 5000);
    assert_true(model->queues[1].done_per_s == 0);
    top_model_destroy(model);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_rate)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

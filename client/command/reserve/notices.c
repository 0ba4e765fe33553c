/* flyrpc notices - what has happened to the user's reservations and detached waiters. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/lib/moment/moment_text.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_line.h"
#include "client/lib/output/text.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/line.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"
#include "proto/events/notice_words.h"

enum { KEY_ALL = 0x400 };

static void add_row(struct table *table, int64_t time_ms, const char *kind, const char *about,
                    const char *text)
{
    char time[FLY_TIME_TEXT_SIZE];

    fly_time_format(time_ms, time);
    FLY_CHECK(table_add(table, (const char *const[]){time, kind, about, text}));
}

static void add_notice(struct table *table, const Fly__V1__OwnerNotice *n)
{
    const int64_t now_ms = fly_clock_wall_ms();
    char starts[MOMENT_TEXT_SIZE];
    char ends[MOMENT_TEXT_SIZE];
    char text[NOTICE_TEXT_SIZE];

    add_row(table, n->time_ms, notice_kind_word(n->kind), n->vm,
            notice_words(n, moment_text(n->starts_at_ms, now_ms, MOMENT_DOWN, starts),
                         moment_text(n->ends_at_ms + MOMENT_DRIFT_MS, now_ms, MOMENT_DOWN, ends),
                         text));
}

static void add_waiter(struct table *table, const Fly__V1__DetachedWaiter *w, int64_t time_ms)
{
    char outcome[RPC_TEXT_SIZE];

    detached_outcome(w, outcome);
    add_row(table, time_ms, "detached", w->demand->detached->key, outcome);
}

struct row {
    int64_t time_ms;
    size_t index; /* among the notices, and then the waiters */
};

static int by_time(const void *a, const void *b)
{
    const struct row *x = a;
    const struct row *y = b;

    return x->time_ms != y->time_ms ? (x->time_ms > y->time_ms) - (x->time_ms < y->time_ms)
                                    : (x->index > y->index) - (x->index < y->index);
}

/* The edge has its notices in the order in which the slices' events have reached it. */
static void put_table(const Fly__V1__NoticesReply *notices, const Fly__V1__ListDetachedReply *waits)
{
    static const struct table_column columns[] = {
        {"TIME", false}, {"KIND", false}, {"ID OR KEY", false}, {"WHAT", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    const size_t first_waiter = notices->n_notices;
    struct row *rows = calloc(first_waiter + waits->n_waiters + 1, sizeof *rows);
    size_t count = 0;

    FLY_CHECK(rows != NULL);
    for (size_t i = 0; i < notices->n_notices; i++) {
        rows[count++] = (struct row){notices->notices[i]->time_ms, i};
    }
    for (size_t i = 0; i < waits->n_waiters; i++) {
        const Fly__V1__DetachedWaiter *w = waits->waiters[i];
        if (detached_is_complete(w)) {
            rows[count++] = (struct row){w->ended_at_ms != 0 ? w->ended_at_ms : w->arrived_at_ms,
                                         first_waiter + i};
        }
    }
    qsort(rows, count, sizeof *rows, by_time);
    for (size_t i = 0; i < count; i++) {
        if (rows[i].index < first_waiter) {
            add_notice(table, notices->notices[rows[i].index]);
        } else {
            add_waiter(table, waits->waiters[rows[i].index - first_waiter], rows[i].time_ms);
        }
    }
    free(rows);
    table_set_content(table, "TIME", TABLE_STARTS);
    table_finish(table, stdout);
}

static int list(struct command *command, bool all)
{
    Fly__V1__NoticesRequest request = FLY__V1__NOTICES_REQUEST__INIT;
    const Fly__V1__ListDetachedRequest own = FLY__V1__LIST_DETACHED_REQUEST__INIT;
    struct rpc_reply notices = {0};
    struct rpc_reply waits = {0};
    int code = EXIT_DONE;

    request.all = all;
    if (command_call(command, &rpc_edge_notices, &request.base, false, &notices, &code) == FLY_OK &&
        command_call(command, &rpc_line_list_detached, &own.base, false, &waits, &code) == FLY_OK) {
        const Fly__V1__ListDetachedReply *detached = (const void *)waits.message;
        if (command->json) {
            json_t *both = shape_notices(notices.message);
            (void)json_object_del(both, "cursor");
            (void)json_object_update_new(both, shape_detached_list(detached, shape_vm));
            command_put_json(both);
        } else {
            put_table((const void *)notices.message, detached);
        }
        for (size_t i = 0; !command->json && i < detached->n_unreachable; i++) {
            command_say(command, "note: the edge %s does not answer, so its waiters may be missing",
                        detached->unreachable[i]);
        }
    }
    rpc_reply_fini(&notices);
    rpc_reply_fini(&waits);
    return code;
}

COMMAND_MAIN(command_notices)
{
    static const struct argp_option options[] = {
        {"all", KEY_ALL, NULL, 0, "Show the notices of all users", 0}, {0}};
    bool all = false;
    const struct command_spec spec = {
        .name = "flyrpc notices",
        .doc = "Shows the last day's notices about your reservations, and your detached waiters.\v"
               "A notice says that a turn or a booking has begun, that a reservation ends soon, or "
               "that somebody else has ended or shortened it. It also tells of a booking that is "
               "cancelled or missed, or whose machine is cordoned or down.",
        .options = options,
        .take = command_take_flag,
        .user = &all,
    };
    struct command command;

    command_begin(&command, &spec, argc, argv);
    return command_end(&command, list(&command, all));
}

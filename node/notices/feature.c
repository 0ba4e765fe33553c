/* feature - Edge.Notices, which tells owners what happens to their reservations and bookings. */
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/notices/core/message.h"
#include "node/notices/follow.h"
#include "node/server/pool.h"

enum {
    NOTICE_WAITS_MAX = 1024,
    NOTICE_WAIT_MAX_MS = 20000,
    NOTICE_PAGE_MAX = 500,
    REPLY_MARGIN_MS = 500,
    CURSOR_SIZE = 40,
    EPOCH_DIGITS = 16,
};

struct notice_wait {
    struct rpc_call *call;
    uint64_t since;
    int64_t until_ms;
};

struct notices_state {
    struct notice_follower follower;
    char epoch[EPOCH_DIGITS + 1]; /* tells this process's cursors from others */
    struct notice_wait waits[NOTICE_WAITS_MAX];
    size_t wait_count;
};

extern const struct feature notices_feature;

static struct notices_state *state_of(const struct front *f)
{
    return feature_state(f, &notices_feature);
}

const struct notice_book *notices_book(const struct front *f)
{
    return &state_of(f)->follower.book;
}

static const struct notice *shown_at(const struct front *f, struct rpc_call *call, uint64_t number,
                                     int64_t now_ms)
{
    const Fly__V1__NoticesRequest *q = (const void *)rpc_call_request(call);
    const struct notice *n = notice_book_at(notices_book(f), number, now_ms);

    return n != NULL && (q->all || strcmp(n->of.owner, front_user(call)->subject) == 0) ? n : NULL;
}

/* Where the caller's latest page begins. */
static uint64_t last_page(const struct front *f, struct rpc_call *call, int64_t now_ms)
{
    const struct notice_book *book = notices_book(f);
    uint64_t at = book->count;

    for (size_t count = 0; at > notice_book_first(book) && count < NOTICE_PAGE_MAX;) {
        count += shown_at(f, call, --at, now_ms) != NULL;
    }
    return at;
}

/* Returns whether the call is answered. */
static bool answer(const struct front *f, struct notice_wait *wait, struct owner_now now)
{
    const struct notice_book *book = notices_book(f);
    const uint64_t first = notice_book_first(book);
    Fly__V1__NoticesReply reply = FLY__V1__NOTICES_REPLY__INIT;
    Fly__V1__OwnerNotice *found[NOTICE_PAGE_MAX];
    char cursor[CURSOR_SIZE];
    struct pool pool = {0};

    wait->since = wait->since < first         ? first
                  : wait->since < book->count ? wait->since
                                              : book->count;
    while (wait->since < book->count && reply.n_notices < NOTICE_PAGE_MAX) {
        const struct notice *n = shown_at(f, wait->call, wait->since++, front_wall_ms(f, now));
        if (n != NULL) {
            found[reply.n_notices++] =
                notice_message_fill(pool_take(&pool, 1, sizeof(struct notice_message)), n);
        }
    }
    if (reply.n_notices == 0 && now.boot_ms < wait->until_ms && !f->stopping) {
        return false;
    }
    (void)snprintf(cursor, sizeof cursor, "%s-%" PRIu64, state_of(f)->epoch, wait->since);
    reply.notices = found;
    reply.cursor = cursor;
    rpc_call_reply(wait->call, &reply.base);
    pool_free(&pool);
    return true;
}

static void serve(struct front *f, const struct front_request *in)
{
    const Fly__V1__NoticesRequest *q = in->message;
    struct notices_state *s = state_of(f);
    const int64_t deadline_ms = rpc_call_deadline_ms(in->call);
    struct notice_wait wait = {.call = in->call};

    if (q->all && !(front_scope(f, in->call, in->user, TOKEN_SCOPE_READ, in->now) &&
                    front_may_be_in(in->call, in->user, ""))) {
        return;
    }
    notices_follow(&s->follower, in->now);
    if (strncmp(q->since, s->epoch, EPOCH_DIGITS) == 0 && q->since[EPOCH_DIGITS] == '-') {
        wait.since = strtoull(q->since + EPOCH_DIGITS + 1, NULL, 10);
        wait.until_ms = earlier_ms(in->now.boot_ms + earlier_ms(q->wait_ms, NOTICE_WAIT_MAX_MS),
                                   deadline_ms != 0 ? deadline_ms - REPLY_MARGIN_MS : INT64_MAX);
    } else {
        wait.since = last_page(f, in->call, front_wall_ms(f, in->now));
    }
    if (answer(f, &wait, in->now)) {
        return;
    }
    if (s->wait_count == NOTICE_WAITS_MAX) {
        front_refuse_overloaded(in->call, "calls for notices");
    } else {
        s->waits[s->wait_count++] = wait;
    }
}

static const struct front_method notice_methods[] = {
    {&rpc_edge_notices, .scope = TOKEN_SCOPE_LAUNCH | TOKEN_SCOPE_READ, .route = ROUTE_EDGE,
     .handle = serve},
    {.method = NULL},
};

/* --- hooks --- */

static void create(struct front *f)
{
    struct notices_state *s = state_of(f);
    uint8_t random[EPOCH_DIGITS / 2];

    s->follower.front = f;
    randombytes_buf(random, sizeof random);
    (void)sodium_bin2hex(s->epoch, sizeof s->epoch, random, sizeof random);
}

static bool follows(const struct front *f)
{
    return f->open && !f->stopping && ((f->config.roles & NODE_ROLE_EDGE) != 0 || f->issues);
}

static void tick(struct front *f, struct owner_now now)
{
    struct notices_state *s = state_of(f);

    if (follows(f)) {
        notices_follow(&s->follower, now);
    }
    for (size_t i = s->wait_count; i-- > 0;) {
        struct notice_wait *wait = &s->waits[i];
        if ((wait->since != s->follower.book.count || now.boot_ms >= wait->until_ms ||
             f->stopping) &&
            answer(f, wait, now)) {
            *wait = s->waits[--s->wait_count];
        }
    }
}

static int64_t deadline(const struct front *f)
{
    const struct notices_state *s = state_of(f);
    const struct notice_book *book = &s->follower.book;
    int64_t due_ms = follows(f) && s->follower.retry_ms != 0 ? s->follower.retry_ms : INT64_MAX;

    if (follows(f) && book->end_count > 0 && book->due_ms != INT64_MAX) {
        due_ms = earlier_ms(due_ms, book->due_ms - f->config.directory->clock_ms);
    }
    for (size_t i = 0; i < s->wait_count; i++) {
        due_ms = earlier_ms(due_ms, s->waits[i].until_ms);
    }
    return due_ms;
}

static void stop(struct front *f)
{
    tick(f, host_now());
}

static void destroy(struct front *f)
{
    notice_book_clear(&state_of(f)->follower.book);
}

const struct feature notices_feature = {
    .methods = FEATURE_METHODS(notice_methods),
    .state_size = sizeof(struct notices_state),
    .create = create,
    .tick = tick,
    .deadline = deadline,
    .stop = stop,
    .destroy = destroy,
};

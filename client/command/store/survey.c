#include "client/command/store/survey.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/config/context.h"
#include "fly/v1/council.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/store_health.h"

enum {
    NODES_MAX = 320,
    CONNECT_MS = 3000,
    ANSWER_MS = 10000,
    NOTICE_MS = 3000, /* a node may not have noticed yet that the quorum is gone */
    PAUSE_MS = 300,
};

enum finding { NO_QUORUM, HAS_QUORUM, CANNOT_TELL };

struct question {
    char url[ADDRESS_URL_SIZE];
    struct session session;
    struct failure failure;
    enum finding finding;
    size_t up;
    size_t members;
    pthread_t thread;
    bool has_thread;
};

struct survey {
    const char *asked; /* the node that is to rescue */
    struct question questions[NODES_MAX];
    size_t count;
};

/* --- whom to ask --- */

static void add_url(struct survey *s, const char *url)
{
    for (size_t i = 0; i < s->count; i++) {
        if (strcmp(s->questions[i].url, url) == 0) {
            return;
        }
    }
    if (s->count < NODES_MAX && strcmp(s->asked, url) != 0) {
        (void)fly_copy_string(s->questions[s->count++].url, ADDRESS_URL_SIZE, url);
    }
}

static void add_list(struct survey *s, const char *list)
{
    char address[ADDRESS_URL_SIZE];
    char urls[ADDRESS_URLS_MAX][ADDRESS_URL_SIZE];
    struct fly_error error;

    while (address_next(&list, address)) {
        size_t count = 0;
        (void)address_resolve(address, urls, &count, &error); /* else it is unreachable */
        for (size_t i = 0; i < count; i++) {
            add_url(s, urls[i]);
        }
    }
}

/* The edges that --addr has replaced, unless they go with another token. */
static void add_usual_edges(struct survey *s, const struct command *command)
{
    struct settings flags = command->flags;
    struct settings usual = {.addr = ""};
    struct fly_error error;

    flags.addr[0] = '\0';
    if (settings_resolve(&flags, &usual, &error) == FLY_OK &&
        usual.addr_source < SETTINGS_FROM_OWN_NODE &&
        strcmp(usual.token, command->settings.token) == 0) {
        add_list(s, usual.addr);
    }
    if (command->settings.context[0] != '\0' &&
        context_read(command->settings.context, &usual, &error) == FLY_OK) {
        add_list(s, usual.addr);
    }
    explicit_bzero(&flags, sizeof flags);
    explicit_bzero(&usual, sizeof usual);
}

/* `choices` drops an address to which the token must not travel. */
static void add_told(struct survey *s, char *const *urls, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct choices choices = {0};
        (void)choices_add(&choices, s->asked);
        choices_tell(&choices, &urls[i], 1);
        add_url(s, choices.items[choices.count - 1].url);
    }
}

/* --- the questions --- */

static enum finding read_answer(struct question *q, const Fly__V1__ReplicasReply *reply)
{
    const Fly__V1__StoreState state =
        reply->store != NULL ? reply->store->state : STORE_STATE(UNKNOWN);

    q->members = reply->n_replicas;
    q->up = 0;
    for (size_t i = 0; i < reply->n_replicas; i++) {
        q->up += reply->replicas[i]->up != 0;
    }
    return state == STORE_STATE(FRAGILE) || state == STORE_STATE(TOLERANT) ? HAS_QUORUM : NO_QUORUM;
}

static void *ask(void *argument)
{
    struct question *q = argument;
    Fly__V1__ReplicasRequest request = FLY__V1__REPLICAS_REQUEST__INIT;

    if (session_connect(&q->session, CONNECT_MS, &q->failure) != FLY_OK) {
        return NULL;
    }
    const int64_t until_ms = fly_clock_boot_ms() + NOTICE_MS;
    do {
        struct rpc_reply reply = {0};
        q->finding = session_call(&q->session, &rpc_council_replicas, &request.base, ANSWER_MS,
                                  &reply, &q->failure) == FLY_OK
                         ? read_answer(q, (const Fly__V1__ReplicasReply *)reply.message)
                         : CANNOT_TELL;
        rpc_reply_fini(&reply);
    } while (q->finding == HAS_QUORUM && fly_clock_boot_ms() < until_ms && session_pause(PAUSE_MS));
    return NULL;
}

static void explain(const struct question *q, struct failure *failure)
{
    char text[RPC_TEXT_SIZE];
    const bool has_quorum = q->finding == HAS_QUORUM;

    if (has_quorum) {
        (void)snprintf(text, sizeof text,
                       "at %.100s, %zu of %zu etcd members are up: no rescue is needed", q->url,
                       q->up, q->members);
    } else {
        (void)snprintf(text, sizeof text,
                       "%.100s may have a working store, and cannot tell: %.100s", q->url,
                       q->failure.message);
    }
    (void)failure_set(failure, FLY_FAILED_PRECONDITION, text);
    (void)snprintf(failure->hint, sizeof failure->hint, "%s",
                   has_quorum
                       ? "if the selected peer is cut off from that store, repair the network"
                       : "try again, or stop that node");
}

bool survey_finds_no_quorum(struct command *command, const Fly__V1__ReplicasReply *view,
                            struct failure *failure)
{
    struct survey *s = calloc(1, sizeof *s);
    const struct choices *known = &command->session.choices;
    enum finding finding = NO_QUORUM;

    FLY_CHECK(s != NULL);
    s->asked = choices_url(known);
    for (size_t i = 0; i < known->count; i++) {
        add_url(s, known->items[i].url);
    }
    add_usual_edges(s, command);
    add_told(s, view->addresses, view->n_addresses);
    for (struct question *q = s->questions; q < s->questions + s->count; q++) {
        session_init(&q->session, q->url, command->settings.token);
        q->session.ca_pem = command->session.ca_pem;
        q->has_thread = pthread_create(&q->thread, NULL, ask, q) == 0;
    }
    for (struct question *q = s->questions; q < s->questions + s->count; q++) {
        if (q->has_thread) {
            (void)pthread_join(q->thread, NULL);
        } else {
            (void)ask(q);
        }
        if (q->finding != NO_QUORUM && finding != HAS_QUORUM) {
            finding = q->finding;
            explain(q, failure);
        }
        failure_fini(&q->failure);
        session_fini(&q->session);
    }
    free(s);
    return finding == NO_QUORUM;
}

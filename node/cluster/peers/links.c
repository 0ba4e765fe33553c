#include "node/cluster/peers/links.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/cluster/peers/link_hello.h"
#include "node/statedir/renewal.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/rpc/server.h"

/* One connection, from its opening to its last callback. Pollers read what is const. */
struct attempt {
    struct link_hello hello; /* first: the channel hands it on */
    struct links *links;
    char url[DIRECTORY_URL_SIZE];
    struct rpc_channel *channel; /* the loop's; NULL once released */
    struct fly_list streams;     /* over it; the loop's */
    struct fly_error error;      /* of an opening that failed */
};

/* A link opens only when it is needed, so an older failure says nothing about the present. */
enum { FAILURE_SIZE = 160, FAILURE_KEPT_MS = 15000 };

enum link_state { LINK_DOWN = 0, LINK_OPENING, LINK_OPEN };

struct link {
    struct node_id id;
    enum link_state state;
    char url[DIRECTORY_URL_SIZE];
    char server_name[LINK_SERVER_NAME_SIZE];
    bool tls;
    bool queued;             /* to be opened when fewer others are */
    bool alive;              /* as gossip said last */
    struct attempt *attempt; /* OPENING, OPEN */
    int64_t until_ms;        /* wall: what was shown there is good for so long */
    int64_t retry_ms;        /* DOWN: not before */
    int64_t pause_ms;
    int64_t first_failure_ms; /* of the openings that have failed in a row; 0: none has */
    int64_t last_failure_ms;
    char failure[FAILURE_SIZE]; /* of the last one */
    int64_t allowance_ms;       /* for its distance, on top of every timeout */
    uint64_t presented_count;   /* on this connection; the last of them: */
    uint8_t presented[LINK_PRESENTED_MAX][TOKEN_HASH_SIZE];
};

struct link_call {
    struct links *links;
    links_done *done;
    void *user;
    uint64_t context;
    struct rpc_reply reply;
};

struct links {
    struct links_config config;
    struct link *slots[LINKS_MAX];
    uint32_t count;
    uint32_t attempts; /* whose last callback has not come */
    uint32_t calls;
    uint32_t turn; /* of those that are queued */
    bool closing;
};

struct links *links_create(const struct links_config *config)
{
    struct links *l = calloc(1, sizeof *l);

    FLY_CHECK(l != NULL);
    l->config = *config;
    return l;
}

static struct link *link_find(struct links *l, const struct node_id *id)
{
    for (uint32_t i = 0; i < l->count; i++) {
        if (node_id_equal(&l->slots[i]->id, id)) {
            return l->slots[i];
        }
    }
    return NULL;
}

/* --- on pollers --- */

static void post(struct attempt *a, enum mail_kind kind)
{
    (void)mailbox_post(a->links->config.mailbox, MAIL_CONTROL, kind, a);
}

static void opened(void *user, struct rpc_channel *channel, struct rpc_reply *refusal)
{
    struct attempt *a = user;

    (void)channel;
    if (refusal != NULL) {
        (void)fly_error_set(&a->error, refusal->status, "%s", refusal->text);
    }
    post(a, refusal == NULL ? MAIL_LINK_OPENED : MAIL_LINK_FAILED);
}

static void closed(void *user)
{
    post(user, MAIL_LINK_CLOSED);
}

static void replied(void *user, struct rpc_reply *reply)
{
    struct link_call *c = user;

    rpc_reply_move(&c->reply, reply);
    (void)mailbox_post(c->links->config.mailbox, MAIL_CONTROL, MAIL_LINK_REPLY, c);
}

/* --- the loop's thread --- */

static void release(struct attempt *a)
{
    while (!fly_list_empty(&a->streams)) {
        struct links_stream *s = FLY_CONTAINER(a->streams.next, struct links_stream, link);
        links_stream_close(s);
        s->changed(s->user);
    }
    rpc_channel_release(a->channel);
    a->channel = NULL;
}

/* The link has no connection any more; what is left of the old one ends by itself. */
static void link_drop(struct link *k)
{
    if (k->attempt != NULL) {
        release(k->attempt);
        k->attempt = NULL;
    }
    k->state = LINK_DOWN;
    k->presented_count = 0;
}

static void link_open(struct links *l, struct link *k, int64_t now_ms)
{
    const struct identity *self = l->config.identity;
    struct attempt *a = calloc(1, sizeof *a);
    struct fly_error error;

    FLY_CHECK(a != NULL);
    a->links = l;
    a->hello = (struct link_hello){.self = self, .id = k->id};
    fly_list_init(&a->streams);
    (void)fly_copy_string(a->url, sizeof a->url, k->url);
    const struct rpc_tls tls = {.ca_pem = self->tls.ca,
                                .cert_pem = self->tls.certificate,
                                .key_pem = self->tls.key,
                                .server_name = k->server_name,
                                .verify_peer = true};
    const struct rpc_channel_config config = {
        .url = a->url,
        .tls = k->tls ? &tls : NULL,
        .dialer = l->config.dialer,
        .user = a,
        .hello_make = link_hello_make,
        .hello_check = link_hello_check,
        .closed = closed,
        .calls_max = LINK_CALLS_MAX,
        .bulk_calls_max = LINK_BULK_CALLS_MAX,
        .out_max = LINK_OUT_MAX,
        .stream_window = LINK_STREAM_WINDOW,
        .conn_window = 16 * LINK_STREAM_WINDOW,
        .connect_timeout_ms = LINK_CONNECT_MS + k->allowance_ms,
        .connect_follows_distance = k->allowance_ms == 0, /* gossip may not have measured yet */
        .unacknowledged_ms = LINK_UNACKNOWLEDGED_MS + k->allowance_ms};
    if (rpc_channel_start_open(&a->channel, &config, opened, a, &error) != FLY_OK) {
        fly_log_warn("link.refused", F_STR("url", k->url), F_STR("error", error.text));
        free(a);
        k->retry_ms = now_ms + LINK_PAUSE_MAX_MS;
        return;
    }
    struct credential own;
    renewal_credential(self, &own);
    l->attempts++;
    k->attempt = a;
    k->until_ms = own.expires_ms;
    k->state = LINK_OPENING;
}

/* Handshakes are dear: a node that begins all at once finishes none in time, and begins again. */
static void open_queued(struct links *l, int64_t now_ms)
{
    uint32_t opening = 0;

    for (uint32_t i = 0; i < l->count; i++) {
        opening += l->slots[i]->state == LINK_OPENING && l->slots[i]->alive;
    }
    for (uint32_t i = 0; i < l->count && opening < LINK_OPENING_MAX && !l->closing; i++) {
        struct link *k = l->slots[l->turn++ % l->count];
        if (k->queued) {
            k->queued = false;
            link_open(l, k, now_ms);
            opening += k->alive;
        }
    }
}

void links_want(struct links *l, const struct node_id *id, int64_t now_ms)
{
    struct link *k = link_find(l, id);

    if (k != NULL && k->state == LINK_DOWN && now_ms >= k->retry_ms) {
        k->queued = true;
        open_queued(l, now_ms);
    }
}

const char *links_fault(struct links *l, const struct node_id *id, int64_t now_ms)
{
    const struct link *k = link_find(l, id);

    if (k == NULL || !k->alive || k->first_failure_ms == 0) {
        return NULL;
    }
    links_want(l, id, now_ms);
    return k->last_failure_ms - k->first_failure_ms >= LINK_FAULT_MS &&
                   now_ms - k->last_failure_ms < FAILURE_KEPT_MS
               ? k->failure
               : NULL;
}

static void link_failed(struct links *l, struct link *k, const struct fly_error *error,
                        int64_t now_ms)
{
    bool was_open = k->state == LINK_OPEN;
    bool first = was_open || k->pause_ms == 0; /* what goes on failing is not told again */

    if (!was_open && k->alive) {
        k->first_failure_ms = k->first_failure_ms != 0 ? k->first_failure_ms : now_ms;
        k->last_failure_ms = now_ms;
        (void)snprintf(k->failure, sizeof k->failure, "%.*s", FAILURE_SIZE - 1, error->text);
    }
    link_drop(k);
    k->pause_ms = was_open || k->pause_ms == 0          ? LINK_PAUSE_MS
                  : 2 * k->pause_ms < LINK_PAUSE_MAX_MS ? 2 * k->pause_ms
                                                        : LINK_PAUSE_MAX_MS;
    k->retry_ms = now_ms + k->pause_ms;
    if (!l->closing && first) {
        fly_log_info(l->config.dialer != NULL ? "placement.disconnected" : "link.down",
                     F_STR("url", k->url), F_STR("reason", error->text));
    }
    if (!l->closing && l->config.dialer == NULL) {
        l->config.down(l->config.user, &k->id);
    }
}

static struct link *link_of(struct links *l, const struct attempt *a)
{
    struct link *k = link_find(l, &a->hello.id);

    return k != NULL && k->attempt == a ? k : NULL;
}

static void attempt_free(struct links *l, struct attempt *a)
{
    if (a->channel != NULL) {
        release(a);
    }
    l->attempts--;
    free(a);
}

void links_deliver(enum mail_kind kind, void *what, int64_t now_ms)
{
    if (kind == MAIL_LINK_REPLY) {
        struct link_call *c = what;
        c->links->calls--;
        c->done(c->user, c->context, &c->reply);
        free(c);
        return;
    }
    struct attempt *a = what;
    struct links *l = a->links;
    struct link *k = link_of(l, a);
    if (kind == MAIL_LINK_OPENED) {
        if (k != NULL) {
            k->state = LINK_OPEN;
            k->first_failure_ms = 0;
            k->pause_ms = 0;
            fly_log_info(l->config.dialer != NULL ? "placement.connected" : "link.up",
                         F_STR("url", k->url));
        }
        open_queued(l, now_ms);
        return;
    }
    if (k != NULL) {
        if (kind == MAIL_LINK_CLOSED) {
            (void)fly_error_set(&a->error, FLY_UNAVAILABLE, "the connection was lost");
        }
        const struct fly_error error = a->error;
        link_failed(l, k, &error, now_ms);
    }
    attempt_free(l, a);
    open_queued(l, now_ms);
}

/* The node's link, or a new one, which may replace that of an unlisted node. NULL: no room. */
static struct link *link_make(struct links *l, const struct directory *d, const struct node_id *id)
{
    struct link *k = link_find(l, id);

    if (k == NULL && l->count < LINKS_MAX) {
        k = calloc(1, sizeof *k);
        FLY_CHECK(k != NULL);
        l->slots[l->count++] = k;
    }
    for (uint32_t i = 0; i < l->count && k == NULL; i++) {
        if (l->slots[i]->attempt == NULL && directory_member(d, &l->slots[i]->id) == NULL) {
            k = l->slots[i];
            memset(k, 0, sizeof *k);
        }
    }
    if (k != NULL) {
        k->id = *id;
    }
    return k;
}

/* Somebody is heard again. */
static bool anybody_back(struct links *l, const struct directory *d)
{
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        const struct link *k = link_find(l, &m->credential.id);
        if (k != NULL && m->state == GOSSIP_ALIVE && !k->alive) {
            return true;
        }
    }
    return false;
}

/* The wire may be whole again, to others too: an opening that began while it was cut waits for a
 * SYN to be sent again, and has no calls to lose. An open link that was cut off meanwhile was given
 * up by the transport. */
static void link_at_once(struct link *k)
{
    if (k->state == LINK_OPENING) {
        link_drop(k);
    }
    k->pause_ms = 0;
    k->retry_ms = 0;
}

/* A revoked node leaves the directory while it is alive. A node that returns has a new URL here. */
static void cut_unknown(struct links *l, const struct directory *d)
{
    for (uint32_t i = 0; i < l->count; i++) {
        struct link *k = l->slots[i];
        if (k->url[0] != '\0' && directory_member(d, &k->id) == NULL) {
            link_drop(k);
            *k = (struct link){.id = k->id, .retry_ms = INT64_MAX};
        }
    }
}

static void link_set_target(struct link *k, const struct gossip_member *m)
{
    directory_rpc_url(m, k->url);
    k->tls = m->meta.tls;
    link_server_name(&m->credential, k->server_name);
}

void links_add_unlisted(struct links *l, const struct directory *d, const struct gossip_member *m)
{
    struct link *k = link_make(l, d, &m->credential.id);

    if (k != NULL && k->url[0] == '\0') {
        link_set_target(k, m);
        k->retry_ms = 0;
    }
}

void links_update(struct links *l, const struct directory *d)
{
    bool back = anybody_back(l, d);

    cut_unknown(l, d);
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        struct link *k = m->self ? NULL : link_make(l, d, &m->credential.id);
        char url[DIRECTORY_URL_SIZE];
        if (k == NULL) {
            continue;
        }
        directory_rpc_url(m, url);
        if (strcmp(url, k->url) != 0 || m->state == GOSSIP_DEAD || m->state == GOSSIP_LEFT) {
            link_drop(k); /* its calls end now, not when TCP gives up */
        }
        if (back && (m->state == GOSSIP_ALIVE || m->state == GOSSIP_SUSPECT)) {
            link_at_once(k);
        }
        k->alive = m->state == GOSSIP_ALIVE;
        if (m->state == GOSSIP_DEAD || m->state == GOSSIP_LEFT) {
            k->first_failure_ms = 0;
        }
        k->allowance_ms = directory_allowance_ms(d, directory_distance_ms(m));
        if (strcmp(url, k->url) != 0 || m->meta.serving) {
            k->retry_ms = k->state == LINK_DOWN && strcmp(url, k->url) != 0 ? 0 : k->retry_ms;
        }
        link_set_target(k, m);
    }
}

/* The caller of a parent call must still have time to learn that this node was silent. */
static int64_t timeout_over(const struct link *k, const struct rpc_call_options *options,
                            int64_t now_ms)
{
    if (k->allowance_ms == 0 || options->timeout_ms <= 0) {
        return options->timeout_ms;
    }
    const int64_t deadline_ms = options->parent != NULL ? rpc_call_deadline_ms(options->parent) : 0;
    const int64_t most_ms = deadline_ms != 0 ? (deadline_ms - now_ms) * 3 / 4 : INT64_MAX;
    const int64_t wanted_ms = options->timeout_ms + k->allowance_ms;

    return wanted_ms < most_ms             ? wanted_ms
           : most_ms > options->timeout_ms ? most_ms
                                           : options->timeout_ms;
}

enum fly_status links_call(struct links *l, const struct node_id *id,
                           const struct rpc_method *method, const ProtobufCMessage *request,
                           const struct rpc_call_options *options, int64_t now_ms, links_done *done,
                           void *user, uint64_t context)
{
    struct link *k = link_find(l, id);

    if (k == NULL || l->closing) {
        return FLY_UNAVAILABLE;
    }
    if (k->state == LINK_OPEN && fly_clock_wall_ms() >= k->until_ms) {
        link_drop(k); /* the other side refuses all calls on it; a renewed one opens another */
    }
    if (k->state != LINK_OPEN) {
        links_want(l, id, now_ms);
        return FLY_UNAVAILABLE;
    }
    if (l->calls == LINK_CALLS_MAX) {
        return FLY_RESOURCE_EXHAUSTED;
    }
    struct link_call *c = calloc(1, sizeof *c);
    FLY_CHECK(c != NULL);
    c->links = l;
    c->done = done;
    c->user = user;
    c->context = context;
    struct rpc_call_options patient = options != NULL ? *options : (struct rpc_call_options){0};
    patient.timeout_ms = timeout_over(k, &patient, now_ms);
    enum fly_status status =
        rpc_channel_start(k->attempt->channel, method, request, &patient, replied, c, NULL);
    if (status != FLY_OK) {
        free(c);
        return status;
    }
    l->calls++;
    return FLY_OK;
}

bool links_stream_open(struct links *l, const struct node_id *id, const struct rpc_method *method,
                       const struct rpc_call_options *options, struct links_stream *s)
{
    const struct link *k = link_find(l, id);
    struct fly_error error;

    if (k == NULL || k->state != LINK_OPEN ||
        rpc_stream_open(&s->stream, k->attempt->channel, method, NULL, options, &error) != FLY_OK) {
        return false;
    }
    rpc_stream_watch(s->stream, s->changed, s->user);
    fly_list_append(&k->attempt->streams, &s->link);
    return true;
}

void links_stream_close(struct links_stream *s)
{
    if (s->stream != NULL) {
        rpc_stream_close(s->stream);
        s->stream = NULL;
        fly_list_drop(&s->link);
    }
}

bool links_open(struct links *l, const struct node_id *id)
{
    const struct link *k = link_find(l, id);

    return k != NULL && k->state == LINK_OPEN;
}

/* One that was refused is not known there: all are shown again. */
static void presented(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct link *k = user;

    (void)context;
    if (reply->status != FLY_OK) {
        k->presented_count = 0;
    }
    rpc_reply_fini(reply);
}

bool links_present(struct links *l, const struct node_id *id, const char *token,
                   const uint8_t hash[static TOKEN_HASH_SIZE], int64_t now_ms)
{
    const struct rpc_call_options options = {.timeout_ms = 0}; /* calls behind it may wait long */
    Fly__V1__PresentRequest q = FLY__V1__PRESENT_REQUEST__INIT;
    struct link *k = link_find(l, id);

    for (size_t i = 0; k != NULL && i < k->presented_count && i < LINK_PRESENTED_MAX; i++) {
        if (memcmp(k->presented[i], hash, TOKEN_HASH_SIZE) == 0) {
            return true;
        }
    }
    q.token = (char *)token;
    if (k == NULL || links_call(l, id, &rpc_slice_present, &q.base, &options, now_ms, presented, k,
                                0) != FLY_OK) {
        return false;
    }
    memcpy(k->presented[k->presented_count++ % LINK_PRESENTED_MAX], hash, TOKEN_HASH_SIZE);
    return true;
}

void links_close(struct links *l)
{
    l->closing = true;
    for (uint32_t i = 0; i < l->count; i++) {
        link_drop(l->slots[i]);
    }
}

bool links_idle(const struct links *l)
{
    return l->attempts == 0 && l->calls == 0;
}

void links_destroy(struct links *l)
{
    if (l == NULL) {
        return;
    }
    FLY_CHECK(links_idle(l));
    for (uint32_t i = 0; i < l->count; i++) {
        free(l->slots[i]);
    }
    free(l);
}

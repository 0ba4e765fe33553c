#include "node/etcd/etcd.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv.pb-c.h"
#include "node/etcd/h2.h"
#include "node/etcd/padding.h"
#include "node/etcd/servers.h"
#include "proto/base/check.h"
#include "proto/base/list.h"
#include "proto/base/log.h"

enum { PAUSE_MS = 100, COPIES_MAX = 8, TROUBLE_SIZE = 256, CAUSES_MAX = 8, SEEK_ANSWERS = 128 };
enum { FULL_MS = 30000 }; /* longer than a slice pauses before it writes again */

/* etcd's errors share their status codes, so its own clients compare this text too. */
#define NO_SPACE "etcdserver: mvcc: database space exceeded"

struct request {
    struct fly_list node; /* of etcd.requests: first */
    uint64_t number;      /* of this client */
    bool sent;            /* on the connection that stands */
    int64_t sent_ms;
    struct fly_bytes packed;
    bool copy; /* of one that is late */
    bool lacked_space;
    uint64_t id;
    void (*answered)(void *user, uint64_t id, struct fly_bytes reply);
    const char *path;
    etcd_done *done; /* it is sent once; NULL: until it is answered */
    void *user;
};

struct etcd {
    uv_loop_t *loop;
    uv_timer_t again;
    struct etcd_server servers[ETCD_SERVERS_MAX];
    unsigned count;
    struct etcd_dialer dialer; /* of no `servers` */
    unsigned at;
    struct h2_tls_context *tls;
    struct h2 *h2;
    struct fly_list requests;
    uint64_t numbers;
    uint64_t term_floor;
    uint64_t later_skip_term;
    uint32_t later_skip;
    uint32_t skip;
    uint64_t received;        /* when somebody doubted last, */
    int64_t heard_ms;         /* and since when it was so much */
    int64_t slow_ms;          /* what its disks may take */
    int64_t members_ms;       /* the round trip to the farthest managed member; 0 on a LAN */
    int64_t distance_ms;      /* the fastest answer of an external server; 0 on a LAN */
    bool has_answered;        /* on this connection */
    unsigned silences;        /* external servers in a row that were given up */
    uint64_t answers;         /* since the server was asked whether it leads */
    unsigned misses;          /* servers in a row that did not */
    bool seeking;             /* the connection is closed for the sake of another server */
    char cause[TROUBLE_SIZE]; /* the last one that was logged */
    unsigned logged_causes;   /* since etcd last answered */
    int64_t full_until_ms;
    bool is_disputed;
    bool closing;
    void (*closed)(void *user);
    void *closed_user;
};

enum fly_status etcd_check(const struct etcd_config *config, struct fly_error *error)
{
    struct etcd_server servers[ETCD_SERVERS_MAX];
    struct h2_tls_context *tls = NULL;
    unsigned count = 0;
    enum fly_status status = etcd_servers_parse(config->servers, servers, &count, error);

    if (status == FLY_OK) {
        status = h2_tls_context_create(&tls, &config->tls, error);
        h2_tls_context_destroy(tls);
    }
    return status;
}

/* --- requests --- */

static unsigned count(const struct etcd *e)
{
    return e->dialer.dial != NULL ? e->dialer.count(e->dialer.user) : e->count;
}

static void on_again(uv_timer_t *timer);

static void send_all(struct etcd *e)
{
    for (struct fly_list *at = e->requests.next; at != &e->requests; at = at->next) {
        struct request *r = (struct request *)at;
        if (!r->sent && e->h2 != NULL && h2_takes(e->h2)) {
            r->sent = true;
            r->sent_ms = (int64_t)uv_now(e->loop);
            h2_call(e->h2, r->path, r->packed, r->number);
            padding_send(e->h2, e->dialer.dial != NULL ? r->packed.size : 0); /* own etcd only */
        }
    }
}

static void request_free(struct request *r)
{
    fly_list_drop(&r->node);
    free((void *)(uintptr_t)r->packed.data);
    free(r);
}

static void request_add(struct etcd *e, const struct request *request)
{
    struct request *r = malloc(sizeof *r);

    FLY_CHECK(r != NULL && !e->closing);
    *r = *request;
    r->number = ++e->numbers;
    fly_list_append(&e->requests, &r->node);
    if (e->h2 == NULL && !uv_is_active((uv_handle_t *)&e->again)) {
        FLY_CHECK(uv_timer_start(&e->again, on_again, 0, 0) == 0); /* nobody had asked for it */
    }
    send_all(e);
}

void etcd_txn(struct etcd *e, struct fly_bytes request, uint64_t id,
              void (*answered)(void *user, uint64_t id, struct fly_bytes reply), void *user)
{
    request_add(e, &(struct request){.path = "/etcdserverpb.KV/Txn",
                                     .packed = request,
                                     .id = id,
                                     .answered = answered,
                                     .user = user});
}

void etcd_call(struct etcd *e, const char *path, struct fly_bytes request, etcd_done *done,
               void *user)
{
    request_add(e, &(struct request){.path = path, .packed = request, .done = done, .user = user});
}

static void request_end(struct request *r, enum fly_status status, const char *text,
                        struct fly_bytes reply)
{
    const struct request copy = *r;

    request_free(r);
    if (copy.user != NULL) {
        copy.done(copy.user, status, text, reply);
    }
}

/* What the connection still reads from stays until its answer. Id 0: all of the user's. */
static void drop(struct etcd *e, const void *user, uint64_t id)
{
    for (struct fly_list *at = e->requests.next; at != &e->requests;) {
        struct request *r = (struct request *)at;
        at = at->next;
        if (r->user != user || (id != 0 && r->id != id)) {
            continue;
        }
        if (r->sent) {
            r->user = NULL;
            r->answered = NULL; /* of one that has `done` it is so from the beginning */
        } else {
            request_free(r);
        }
    }
}

void etcd_drop(struct etcd *e, const void *user)
{
    drop(e, user, 0);
}

static void trouble(struct etcd *e, const char *text)
{
    const struct etcd_server *s = &e->servers[e->at];
    char now[TROUBLE_SIZE];

    if (e->dialer.dial != NULL) {
        (void)snprintf(now, sizeof now, "managed etcd: %s", text);
    } else {
        (void)snprintf(now, sizeof now, "etcd at %s:%s: %s", s->address.host, s->address.port,
                       text);
    }
    const bool is_new = e->logged_causes == 0 || strcmp(e->cause, text) != 0;
    if (is_new && e->logged_causes < CAUSES_MAX && !e->closing) {
        fly_log_warn("etcd.trouble", F_STR("error", now));
        (void)snprintf(e->cause, sizeof e->cause, "%s", text);
        e->logged_causes++;
    }
}

static void again_soon(struct etcd *e)
{
    if (!uv_is_active((uv_handle_t *)&e->again)) {
        FLY_CHECK(uv_timer_start(&e->again, on_again, PAUSE_MS, 0) == 0);
    }
}

void etcd_move_on(struct etcd *e)
{
    if (e->h2 != NULL) {
        e->seeking = true;
        h2_close(e->h2, "switching to another server");
    }
}

static void on_status(void *user, enum fly_status status, const char *text, struct fly_bytes reply)
{
    struct etcd *e = user;
    Etcdserverpb__StatusResponse *r =
        status == FLY_OK ? etcdserverpb__status_response__unpack(NULL, reply.size, reply.data)
                         : NULL;

    (void)text;
    if (r == NULL) {
        return;
    }
    const bool follows = r->header != NULL && r->leader != 0 && r->leader != r->header->member_id;
    etcdserverpb__status_response__free_unpacked(r, NULL);
    e->misses = follows ? e->misses + 1 : 0;
    if (follows) {
        etcd_move_on(e);
    }
}

/* A follower passes every write on to its leader, so the next server is tried; ever more seldom
 * while none leads that can be reached. */
static void seek_leader(struct etcd *e)
{
    if (e->count > 1 && !e->closing && (++e->answers >> (e->misses / e->count)) >= SEEK_ANSWERS) {
        e->answers = 0;
        etcd_call(e, "/etcdserverpb.Maintenance/Status", (struct fly_bytes){.size = 0}, on_status,
                  e);
    }
}

/* Gossip measures the managed members. For other servers, the fastest answer shows the distance. */
static void measure(struct etcd *e, const struct request *r)
{
    enum { NEAR_MS = 50, DISTANCE_MAX_MS = 1000 };
    const int64_t took_ms = (int64_t)uv_now(e->loop) - r->sent_ms;

    if (e->dialer.dial == NULL && (!e->has_answered || took_ms < e->distance_ms)) {
        e->distance_ms = took_ms < NEAR_MS           ? 0
                         : took_ms < DISTANCE_MAX_MS ? took_ms
                                                     : DISTANCE_MAX_MS;
    }
    e->has_answered = true;
    e->silences = 0;
}

/* A full etcd still answers reads, so only a write that it has refused can show that it has room.
 */
static void note_space(struct etcd *e, struct request *r, enum fly_status status, const char *text)
{
    if (status == FLY_RESOURCE_EXHAUSTED && strcmp(text, NO_SPACE) == 0) {
        r->lacked_space = true;
        e->full_until_ms = (int64_t)uv_now(e->loop) + FULL_MS;
    } else if (status == FLY_OK && r->lacked_space) {
        e->full_until_ms = 0;
    }
}

bool etcd_is_full(const struct etcd *e)
{
    return (int64_t)uv_now(e->loop) < e->full_until_ms;
}

static void on_answered(void *user, uint64_t number, enum fly_status status, const char *text,
                        struct fly_bytes reply)
{
    struct etcd *e = user;

    for (struct fly_list *at = e->requests.next; at != &e->requests; at = at->next) {
        struct request *r = (struct request *)at;
        if (r->number != number) {
            continue;
        }
        if (r->done != NULL) {
            request_end(r, status, text, reply);
            return;
        }
        note_space(e, r, status, text);
        if (status != FLY_OK && r->answered != NULL) {
            trouble(e, text[0] != '\0' ? text : "no answer");
            r->sent = false;
            if (status == FLY_UNAVAILABLE && count(e) > 1) {
                h2_close(e->h2, text[0] != '\0' ? text : "no answer"); /* it may be cut off */
            }
            again_soon(e);
            return;
        }
        if (status == FLY_OK && e->logged_causes > 0) {
            fly_log_info("etcd.answers", F_STR("host", e->servers[e->at].address.host));
            e->logged_causes = 0;
        }
        measure(e, r);
        const struct request copy = *r;
        r->answered = NULL;
        if (copy.answered != NULL) {
            drop(e, copy.user, copy.id);
            copy.answered(copy.user, copy.id, reply);
        }
        request_free(r);
        seek_leader(e);
        return;
    }
}

/* --- servers --- */

static void on_opened(void *user)
{
    struct etcd *e = user;

    send_all(e);
}

static void free_all(uv_handle_t *timer)
{
    struct etcd *e = timer->data;
    void (*closed)(void *) = e->closed;
    void *user = e->closed_user;

    for (struct fly_list *at = e->requests.next; at != &e->requests;) {
        struct request *r = (struct request *)at;
        at = at->next;
        request_free(r);
    }
    h2_tls_context_destroy(e->tls);
    free(e);
    closed(user);
}

/* Without a pause, unless each had its turn. */
static void next_server(struct etcd *e)
{
    const unsigned all = count(e);

    e->at = all > 0 ? (e->at + 1) % all : 0;
    FLY_CHECK(uv_timer_start(&e->again, on_again, e->at == 0 ? PAUSE_MS : 0, 0) == 0);
}

static void on_closed(void *user, const struct fly_error *why)
{
    struct etcd *e = user;

    e->h2 = NULL;
    if (e->closing) {
        uv_close((uv_handle_t *)&e->again, free_all);
        return;
    }
    if (!e->seeking) {
        trouble(e, why->text);
    }
    e->seeking = false;
    for (struct fly_list *at = e->requests.next; at != &e->requests;) {
        struct request *r = (struct request *)at;
        at = at->next;
        if (r->done != NULL && r->sent) {
            request_end(r, FLY_UNAVAILABLE, why->text, (struct fly_bytes){.size = 0});
        } else if (r->copy || (r->done == NULL && r->answered == NULL)) {
            request_free(r);
        } else {
            r->sent = false;
        }
    }
    next_server(e);
}

static void on_again(uv_timer_t *timer)
{
    static const struct h2_hooks hooks = {
        .opened = on_opened, .answered = on_answered, .closed = on_closed};
    struct etcd *e = timer->data;
    const struct etcd_server *s = &e->servers[e->at];
    int fd = -1;

    const bool idle = e->dialer.dial != NULL && fly_list_empty(&e->requests);
    if (e->h2 == NULL && !e->closing && !idle) {
        e->heard_ms = (int64_t)uv_now(e->loop);
        e->received = 0;
        e->has_answered = false;
        if (e->dialer.dial == NULL) {
            e->h2 = h2_open(e->loop, &s->address, s->tls ? e->tls : NULL, &hooks, e);
        } else if ((fd = e->dialer.dial(e->dialer.user, e->at)) >= 0) {
            e->h2 = h2_adopt(e->loop, fd, &hooks, e);
        } else {
            next_server(e);
        }
    }
    send_all(e);
}

void etcd_set_term_floor(struct etcd *e, uint64_t term)
{
    e->term_floor = term;
}

uint64_t etcd_term_floor(const struct etcd *e)
{
    return e->term_floor;
}

void etcd_set_skip(struct etcd *e, uint32_t numbers)
{
    e->skip = numbers;
}

void etcd_set_later_skip(struct etcd *e, uint64_t from_term, uint32_t numbers)
{
    e->later_skip_term = from_term;
    e->later_skip = numbers;
}

uint32_t etcd_skip(const struct etcd *e, uint64_t term)
{
    return e->later_skip != 0 && term >= e->later_skip_term ? e->later_skip : e->skip;
}

void etcd_set_disputed(struct etcd *e, bool is_disputed)
{
    e->is_disputed = is_disputed;
}

bool etcd_is_disputed(const struct etcd *e)
{
    return e->is_disputed;
}

void etcd_be_patient(struct etcd *e, int64_t disks_ms, int64_t distance_ms)
{
    e->slow_ms = disks_ms;
    e->members_ms = distance_ms;
}

int64_t etcd_allowance_ms(const struct etcd *e)
{
    enum { REQUEST_TRIPS = 4 }; /* to a member, on to the leader, to a majority, and one to spare */

    return REQUEST_TRIPS * (e->members_ms + e->distance_ms);
}

int64_t etcd_patience_ms(const struct etcd *e)
{
    return e->slow_ms + etcd_allowance_ms(e);
}

/* If all servers seem silent, they may only be distant, so each round waits twice as long. */
static int64_t silent_ms(const struct etcd *e)
{
    enum { DOUBLINGS_MAX = 3 };
    const unsigned rounds = e->silences / count(e);

    return (int64_t)ETCD_SILENT_MS << (rounds < DOUBLINGS_MAX ? rounds : DOUBLINGS_MAX);
}

/* A member passes a request on to a leader that is dead, and says so only after seconds. */
static void send_copy(struct etcd *e, const void *user, uint64_t id)
{
    struct request copy = {.sent = false};
    unsigned there = 0;

    for (struct fly_list *at = e->requests.next; at != &e->requests; at = at->next) {
        const struct request *r = (const struct request *)at;
        if (r->user == user && r->id == id) {
            copy = *r;
            there++;
        }
    }
    if (copy.sent && there <= COPIES_MAX) {
        void *data = malloc(copy.packed.size);
        FLY_CHECK(data != NULL);
        copy.packed.data = memcpy(data, copy.packed.data, copy.packed.size);
        copy.sent = false;
        copy.copy = true;
        request_add(e, &copy);
    }
}

void etcd_doubt(struct etcd *e, const void *user, uint64_t id)
{
    const int64_t now_ms = (int64_t)uv_now(e->loop);
    /* what a member was asked while it had no leader it never answers */
    const int64_t patience_ms = count(e) > 1             ? silent_ms(e)
                                : e->dialer.dial != NULL ? ETCD_OWN_MS
                                                         : ETCD_ALONE_MS;

    if (e->h2 == NULL) {
        return;
    }
    if (h2_received(e->h2) != e->received) {
        e->received = h2_received(e->h2);
        e->heard_ms = now_ms;
    } else if (now_ms >= e->heard_ms + patience_ms + etcd_patience_ms(e)) {
        e->silences += e->dialer.dial == NULL;
        h2_close(e->h2, "the server is not responding");
        return;
    }
    if (etcd_patience_ms(e) == 0) {
        send_copy(e, user, id);
    }
}

enum fly_status etcd_create(struct etcd **out, const struct etcd_config *config,
                            struct fly_error *error)
{
    struct etcd *e = calloc(1, sizeof *e);

    FLY_CHECK(e != NULL);
    fly_list_init(&e->requests);
    e->loop = config->loop;
    e->dialer = config->dialer;
    enum fly_status status =
        e->dialer.dial != NULL ? FLY_OK
                               : etcd_servers_parse(config->servers, e->servers, &e->count, error);
    if (status == FLY_OK && e->dialer.dial == NULL) {
        status = h2_tls_context_create(&e->tls, &config->tls, error);
    }
    if (status != FLY_OK) {
        free(e);
        return status;
    }
    FLY_CHECK(uv_timer_init(config->loop, &e->again) == 0);
    e->again.data = e;
    on_again(&e->again);
    *out = e;
    return FLY_OK;
}

void etcd_close(struct etcd *e, void (*closed)(void *user), void *user)
{
    e->closing = true;
    e->closed = closed;
    e->closed_user = user;
    if (e->h2 != NULL) {
        h2_close(e->h2, "the node is stopping");
    } else {
        uv_close((uv_handle_t *)&e->again, free_all);
    }
}

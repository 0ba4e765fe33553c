#include "node/cluster/peers/hosts.h"

#include <stdlib.h>

#include "fly/v1/slice.rpc.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

enum { LOOK_MS = 250 };

/* Whom a place belongs to; the first place is this node's own. */
struct asked {
    struct node_id id;
    uint32_t generation; /* the life that was asked; 0: the place is free */
    bool asking;
    bool served; /* when it was asked */
    bool was_host;
    int64_t again_ms;
    int64_t pause_ms;
};

struct hosts {
    struct hosts_config config;
    struct asked asked[HOST_FACTS_MAX];
    struct host_facts facts[HOST_FACTS_MAX];
    uint32_t count; /* places from here on were never used */
    int64_t due_ms;
    int64_t look_ms; /* for new members, in a turn that happens anyway */
};

struct hosts *hosts_create(const struct hosts_config *config)
{
    struct hosts *h = calloc(1, sizeof *h);

    FLY_CHECK(h != NULL);
    h->config = *config;
    h->asked[0] = (struct asked){.generation = 1, .pause_ms = HOSTS_FIRST_MS};
    h->count = 1;
    return h;
}

void hosts_destroy(struct hosts *h)
{
    free(h);
}

/* When it is asked again. */
static void later(struct asked *a, int64_t now_ms)
{
    a->again_ms = now_ms + a->pause_ms;
    a->pause_ms = 2 * a->pause_ms < HOSTS_EVERY_MS ? 2 * a->pause_ms : HOSTS_EVERY_MS;
}

static void on_told(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct hosts *h = user;
    struct asked *a = &h->asked[context];
    struct host_facts *facts = &h->facts[context];

    a->asking = false;
    if (reply->status == FLY_OK) {
        const Fly__V1__HostReply *r = (const Fly__V1__HostReply *)reply->message;
        const struct gossip_member *owner = directory_host(h->config.directory, r->slice);
        *facts = (struct host_facts){.slice = 0};
        a->was_host |= r->host != NULL;
        /* only of its own machine, and while it is a member */
        if (r->host != NULL && owner != NULL && node_id_equal(&owner->credential.id, &a->id)) {
            host_facts_read(r->host, facts);
            facts->slice = r->slice;
            (void)fly_copy_string(facts->machine, sizeof facts->machine, r->machine);
            (void)directory_vm_address(h->config.directory, r->slice, facts->address,
                                       sizeof facts->address);
        } else if (!a->was_host && a->served && a->pause_ms == HOSTS_EVERY_MS) {
            a->again_ms += HOSTS_NONE_MS - HOSTS_EVERY_MS;
        }
    }
    rpc_reply_fini(reply);
}

static void ask(struct hosts *h, uint32_t place, int64_t now_ms)
{
    const Fly__V1__HostRequest q = FLY__V1__HOST_REQUEST__INIT;
    struct asked *a = &h->asked[place];

    later(a, now_ms);
    a->asking = links_call(h->config.links, &a->id, &rpc_slice_host, &q.base,
                           &(struct rpc_call_options){.timeout_ms = HOSTS_CALL_MS}, now_ms, on_told,
                           h, place) == FLY_OK;
}

/* Its place, perhaps a new one; 0: all are taken. */
static uint32_t place_of(struct hosts *h, const struct gossip_member *m)
{
    uint32_t place = 0;

    for (uint32_t i = 1; i < h->count; i++) {
        if (h->asked[i].generation != 0 && node_id_equal(&h->asked[i].id, &m->credential.id)) {
            place = i;
            break;
        }
        if (place == 0 && h->asked[i].generation == 0 && !h->asked[i].asking) {
            place = i;
        }
    }
    if (place == 0 && h->count < HOST_FACTS_MAX) {
        place = h->count++;
    }
    struct asked *a = &h->asked[place];
    if (place != 0 && !a->asking && a->generation != m->generation) {
        *a = (struct asked){
            .id = m->credential.id, .generation = m->generation, .pause_ms = HOSTS_FIRST_MS};
    }
    return place;
}

/* Who is no member any more leaves its place to others. */
static void drop_gone(struct hosts *h)
{
    for (uint32_t i = 1; i < h->count; i++) {
        if (h->asked[i].generation != 0 &&
            directory_member(h->config.directory, &h->asked[i].id) == NULL) {
            h->asked[i].generation = 0;
            h->facts[i].slice = 0;
        }
    }
}

/* `is_round`: this node has just read its own facts, as it does every HOSTS_EVERY_MS. */
static bool is_due(const struct asked *a, bool is_round, int64_t now_ms)
{
    return !a->asking && a->again_ms <= now_ms + (is_round ? HOSTS_EVERY_MS - 1 : 0);
}

static void read_own(struct hosts *h)
{
    struct host_facts *own = &h->facts[0];

    if (hosts_own(h, own) && h->config.directory != NULL) {
        (void)directory_vm_address(h->config.directory, own->slice, own->address,
                                   sizeof own->address);
    }
}

void hosts_tick(struct hosts *h, int64_t now_ms)
{
    const struct directory *d = h->config.directory;

    /* A node's machine appears when its slice opens, and by then the pauses may be long. */
    if (h->facts[0].slice == 0) {
        read_own(h);
    }
    if (now_ms < h->due_ms && now_ms < h->look_ms) {
        return;
    }
    const bool is_round = now_ms >= h->asked[0].again_ms;
    h->look_ms = now_ms + LOOK_MS;
    if (is_round) {
        later(&h->asked[0], now_ms);
        read_own(h);
    }
    h->due_ms = h->asked[0].again_ms;
    if (h->config.links == NULL) {
        return;
    }
    drop_gone(h);
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        bool brings = !m->self && m->state == GOSSIP_ALIVE && m->meta.slice_count > 0;
        uint32_t place = brings ? place_of(h, m) : 0;
        struct asked *a = &h->asked[place];
        const bool has_opened = m->meta.serving && !a->served && !a->asking;
        if (place != 0 && (has_opened || is_due(a, is_round, now_ms))) {
            a->served = m->meta.serving;
            ask(h, place, now_ms);
        }
        if (place != 0 && a->again_ms > now_ms && a->again_ms < h->due_ms) {
            h->due_ms = a->again_ms;
        }
    }
}

int64_t hosts_deadline(const struct hosts *h)
{
    return h->due_ms;
}

bool hosts_own(struct hosts *h, struct host_facts *out)
{
    *out = (struct host_facts){.slice = 0};
    return h->config.own != NULL && h->config.own(h->config.user, out);
}

const struct host_facts *hosts_all(const struct hosts *h, uint32_t *count)
{
    *count = h->count;
    return h->facts;
}

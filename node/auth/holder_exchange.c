#include "node/auth/holder_exchange.h"

#include <string.h>

#include "node/auth/feature_state.h"
#include "node/auth/key_holder.h"
#include "node/server/forward.h"
#include "proto/base/clock.h"

enum {
    AWAIT_MS = 10000, /* for the answer of a node that is alive but silent */
    UNSENT_PAUSE_MS = 250,
    FAILED_PAUSE_MS = 1000,
    REGULAR_MIN_MS = 5000, /* a shorter interval means that the feature waits for something */
    CALLS_PER_INTERVAL = 8,
};

/* --- the table --- */

static struct holder_table *table_of(const struct front *f)
{
    return &auth_state(f)->holders;
}

static bool is_entry_of(const struct holder *h, const struct gossip_member *m)
{
    return h->listed && h->generation == m->generation && node_id_equal(&h->id, &m->credential.id);
}

/* NULL: the node has stopped serving, or has restarted. */
static const struct gossip_member *member_of(const struct front *f, const struct holder *h)
{
    const struct gossip_member *m =
        h->listed ? directory_member(f->config.directory, &h->id) : NULL;

    return m != NULL && directory_serves(m) && is_entry_of(h, m) ? m : NULL;
}

/* HOLDERS_MAX: the node has no entry. */
static size_t find(const struct holder_table *t, const struct gossip_member *m)
{
    for (size_t i = 0; i < t->used; i++) {
        if (is_entry_of(&t->entries[i], m)) {
            return i;
        }
    }
    return HOLDERS_MAX;
}

/* A reply finds its entry by the index, so an entry is not reused during a call. */
static bool is_vacant(const struct holder_table *t, size_t index)
{
    for (const struct holder_exchange *x = t->exchanges; x != NULL; x = x->next) {
        if (x->calls[index].calling) {
            return false;
        }
    }
    return !t->entries[index].listed;
}

/* HOLDERS_MAX: the table is full. */
static size_t find_or_add(struct holder_table *t, const struct gossip_member *m, int64_t now_ms)
{
    size_t index = find(t, m);

    if (index < HOLDERS_MAX) {
        return index;
    }
    for (index = 0; index < HOLDERS_MAX && !is_vacant(t, index);) {
        index++;
    }
    if (index == HOLDERS_MAX) {
        return index;
    }
    t->entries[index] = (struct holder){.id = m->credential.id,
                                        .generation = m->generation,
                                        .listed = true,
                                        .awaited_until_ms = now_ms + AWAIT_MS};
    t->used = index < t->used ? t->used : index + 1;
    for (struct holder_exchange *x = t->exchanges; x != NULL; x = x->next) {
        x->calls[index].due_ms = 0;
        memset((uint8_t *)x->notes + index * x->note_size, 0, x->note_size);
    }
    return index;
}

static void list_candidates(const struct front *f, int64_t now_ms)
{
    const struct directory *d = f->config.directory;
    struct holder_table *t = table_of(f);

    for (size_t i = 0; i < t->used; i++) {
        t->entries[i].listed = member_of(f, &t->entries[i]) != NULL;
    }
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (!m->self && (m->credential.roles & NODE_ROLE_ADMIT) != 0 && directory_serves(m)) {
            (void)find_or_add(t, m, now_ms);
        }
    }
}

const struct holder *holder_at(const struct front *f, size_t index)
{
    return &table_of(f)->entries[index];
}

const struct gossip_member *holder_member(const struct front *f, size_t index)
{
    const struct holder *h = holder_at(f, index);

    return h->proved ? member_of(f, h) : NULL;
}

const struct gossip_member *holder_named(const struct front *f, const char *name)
{
    for (size_t i = 0; i < table_of(f)->used; i++) {
        const struct gossip_member *m = holder_member(f, i);
        if (m != NULL && strcmp(m->credential.name, name) == 0) {
            return m;
        }
    }
    return NULL;
}

struct holders_view holders_view(const struct front *f, int64_t now_ms)
{
    const struct holder_table *t = table_of(f);
    struct holders_view v = {.count = 1, .informed = !f->config.directory->in_minority};

    for (size_t i = 0; i < t->used; i++) {
        const struct holder *h = &t->entries[i];
        const struct gossip_member *m = member_of(f, h);
        if (m != NULL) {
            v.informed = v.informed && now_ms >= h->awaited_until_ms;
            v.count += h->proved;
            v.rank += h->proved && directory_precedes(m, &f->config.identity->credential.id);
        }
    }
    return v;
}

ProtobufCBinaryData holder_own_proof(struct front *f)
{
    return (ProtobufCBinaryData){sizeof f->issuer_proof, f->issuer_proof};
}

bool holder_is_caller(const struct front *f, const struct rpc_call *call, ProtobufCBinaryData proof)
{
    const struct peer *peer = rpc_call_peer(call);

    return f->issues && key_holder_proof_valid(f, &peer->node.id, proof);
}

/* --- exchanges --- */

void holder_exchange_init(struct holder_exchange *x, struct front *f,
                          const struct exchange_kind *kind, void *notes, size_t note_size)
{
    struct holder_table *t = table_of(f);

    *x = (struct holder_exchange){
        .f = f, .kind = kind, .next = t->exchanges, .notes = notes, .note_size = note_size};
    t->exchanges = x;
}

static void on_reply(void *user, uint64_t index, struct rpc_reply *reply)
{
    struct holder_exchange *x = user;
    struct holder *h = &table_of(x->f)->entries[index];
    bool accepted = reply->status == FLY_OK;

    x->calls[index].calling = false;
    if (accepted && x->kind->proof != NULL) {
        h->proved = key_holder_proof_valid(x->f, &h->id, x->kind->proof(reply->message));
        h->awaited_until_ms = 0;
        accepted = h->proved;
    } else if (!accepted && x->kind->retries) {
        x->calls[index].due_ms = fly_clock_boot_ms() + FAILED_PAUSE_MS;
    }
    if (accepted && x->calls[index].due_ms != 0) {
        x->calls[index].due_ms += x->calls[index].rest_ms;
    }
    x->kind->reply(x->f, index, accepted ? reply->message : NULL);
    rpc_reply_fini(reply);
}

static int64_t rest_ms(const struct holder_table *t, int64_t interval_ms)
{
    int64_t listed = 0;

    for (size_t i = 0; i < t->used; i++) {
        listed += t->entries[i].listed;
    }
    return interval_ms >= REGULAR_MIN_MS && listed > CALLS_PER_INTERVAL
               ? interval_ms * (listed - CALLS_PER_INTERVAL) / CALLS_PER_INTERVAL
               : 0;
}

/* A node that has only a dropped key must not count as a holder until its next regular call. */
static void renew_proofs_after_rotation(struct holder_exchange *x)
{
    const struct key_view *keys = x->f->config.keys;
    struct token_public_key *oldest = &table_of(x->f)->oldest_issuer;

    if (keys->issuer_count > 0 &&
        memcmp(oldest, &keys->issuers[keys->issuer_count - 1], sizeof *oldest) != 0) {
        *oldest = keys->issuers[keys->issuer_count - 1];
        holder_exchange_hurry(x);
    }
}

static void call_holder(struct holder_exchange *x, size_t index, const struct gossip_member *m,
                        int64_t now_ms)
{
    const struct exchange_kind *kind = x->kind;
    struct pool pool = {0};
    const struct remote_call remote = {.to = m,
                                       .method = kind->method,
                                       .request = kind->request(x->f, index, &pool),
                                       .timeout_ms = kind->timeout_ms};
    const bool sent = front_send(x->f, &remote, on_reply, x, index);
    const int64_t interval_ms = kind->interval_ms(x->f, holder_at(x->f, index)->proved);

    x->calls[index].calling = sent;
    x->calls[index].due_ms = now_ms + (!sent && kind->retries ? UNSENT_PAUSE_MS : interval_ms);
    x->calls[index].rest_ms = rest_ms(table_of(x->f), interval_ms);
    pool_free(&pool);
}

int64_t holder_exchange_turn(struct holder_exchange *x, int64_t now_ms)
{
    const bool asks_for_proof = x->kind->proof != NULL;
    int64_t due_ms = INT64_MAX;

    if (asks_for_proof) {
        list_candidates(x->f, now_ms);
        renew_proofs_after_rotation(x);
    }
    for (size_t i = 0; i < table_of(x->f)->used; i++) {
        const struct gossip_member *m =
            asks_for_proof ? member_of(x->f, holder_at(x->f, i)) : holder_member(x->f, i);
        if (m != NULL && !x->calls[i].calling && x->calls[i].due_ms <= now_ms) {
            call_holder(x, i, m, now_ms);
        }
        if (m != NULL && !x->calls[i].calling) {
            due_ms = earlier_ms(due_ms, x->calls[i].due_ms);
        }
    }
    return due_ms;
}

void holder_exchange_hurry(struct holder_exchange *x)
{
    for (size_t i = 0; i < HOLDERS_MAX; i++) {
        x->calls[i].due_ms = 0;
    }
}

bool holder_exchange_heard(struct holder_exchange *x, const struct rpc_call *call, bool has_news,
                           int64_t now_ms, size_t *index)
{
    const struct peer *peer = rpc_call_peer(call);
    const struct gossip_member *m = directory_member(x->f->config.directory, &peer->node.id);
    struct holder_table *t = table_of(x->f);

    *index = m != NULL ? find_or_add(t, m, now_ms) : HOLDERS_MAX;
    if (*index == HOLDERS_MAX) {
        return false;
    }
    t->entries[*index].proved = true;
    t->entries[*index].awaited_until_ms = has_news ? now_ms + AWAIT_MS : 0;
    if (has_news) {
        x->calls[*index].due_ms = 0;
    }
    return true;
}

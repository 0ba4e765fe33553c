/* feature - stores this node's record of the successors, and exchanges it with the peers. */
#include "fly/v1/slice.rpc.h"
#include "node/server/forward.h"
#include "node/statedir/record_file.h"
#include "node/successor/feature_state.h"
#include "proto/base/log.h"

enum { CALL_MS = 2000, PAUSE_MS = 25, PAUSE_MAX_MS = 500 };

static const struct record_format format = {"successor", "flysucc1", "successor.not_read"};

/* --- the record --- */

struct record_message {
    Fly__V1__SuccessorRecord pb;
    uint32_t slices[SUCCESSOR_SLICES_MAX];
    uint32_t successors[SUCCESSOR_SLICES_MAX];
};

static void fill_record(struct record_message *m, const struct successor_record *r)
{
    m->pb = (Fly__V1__SuccessorRecord)FLY__V1__SUCCESSOR_RECORD__INIT;
    m->pb.slices = m->slices;
    m->pb.successors = m->successors;
    for (uint32_t i = 0; i < r->count; i++) {
        if (r->slices[i].has_succeeded) {
            m->successors[m->pb.n_successors++] = r->slices[i].tag;
        } else {
            m->slices[m->pb.n_slices++] = r->slices[i].tag;
        }
    }
}

static void merge_record(struct successor *a, const Fly__V1__SuccessorRecord *record)
{
    for (size_t i = 0; i < record->n_successors; i++) {
        successor_note(a, record->successors[i], true);
    }
    for (size_t i = 0; i < record->n_slices; i++) {
        successor_note(a, record->slices[i], false);
    }
}

static void note_known_slices(struct front *f)
{
    struct successor *a = &successor_state(f)->agreement;

    successor_note(a, a->own, false);
    for (uint32_t i = 0; i < seen_count(f->config.seen); i++) {
        const struct seen_slice *slice = seen_at(f->config.seen, i);
        if (!slice->forgotten) {
            successor_note(a, slice->tag, false);
        }
    }
    for (uint32_t i = 0; i < f->config.directory->slice_count; i++) {
        successor_note(a, f->config.directory->slices[i].tag, false);
    }
}

static void store(struct successor_state *s)
{
    struct successor *a = &s->agreement;

    if (s->written != a->known.version) {
        struct record_message m;
        fill_record(&m, &a->known);
        s->written = a->known.version;
        record_file_put_message(s->file, &format, &m.pb.base, s->written);
    } else if (a->stored.version != s->written && late_file_durable(s->file) == s->written) {
        a->stored = a->known;
    }
}

void key_home_refresh(struct front *f)
{
    struct successor_state *s = successor_state(f);

    if (successor_home(&s->agreement) == 0) {
        note_known_slices(f);
        if (obstacle_is_clear(f)) {
            successor_decide(&s->agreement);
        }
    }
    store(s);
    s->due_ms = 0;
    const uint32_t home = successor_home(&s->agreement);
    if (home == router_key_home(f->config.router)) {
        return;
    }
    router_set_key_home(f->config.router, home);
    s->pause_ms = PAUSE_MS;
    s->awaited = 0;
    if (home != 0 && home != s->agreement.first) {
        char slice[SLICE_TEXT_SIZE];
        slice_format(home, slice);
        fly_log_info("slice.successor", F_STR("slice", slice));
    }
}

void key_home_note_retired(struct front *f, uint32_t tag)
{
    if (successor_note_retired(&successor_state(f)->agreement, tag)) {
        key_home_refresh(f);
    }
}

const struct successor *key_home_successor(const struct front *f)
{
    return &successor_state(f)->agreement;
}

bool key_home_knows_slice(const struct front *f, uint32_t tag)
{
    const struct successor_record *r = &successor_state(f)->agreement.known;

    for (uint32_t i = 0; i < r->count; i++) {
        if (r->slices[i].tag == tag) {
            return true;
        }
    }
    return false;
}

/* --- the exchange --- */

/* The caller adds only the slice of its own credential, so an edge cannot name a successor. */
static void serve(struct front *f, const struct front_request *in)
{
    const Fly__V1__SuccessorRequest *q = in->message;
    const struct peer *caller = rpc_call_peer(in->call);
    struct successor *a = &successor_state(f)->agreement;
    Fly__V1__SuccessorReply reply = FLY__V1__SUCCESSOR_REPLY__INIT;
    struct record_message record;

    if (successor_home(a) == 0) {
        if (q->is_peer && (caller->node.roles & NODE_ROLE_PEER) != 0) {
            successor_note(a, caller->node.slice_tag, false);
        }
        key_home_refresh(f);
        reply.vote = obstacle_is_clear(f) ? successor_vote(a) : 0;
        reply.awaited = obstacle_slice(f);
    }
    fill_record(&record, &a->stored);
    reply.record = &record.pb;
    rpc_call_reply(in->call, &reply.base);
}

static void answered(void *user, uint64_t place, struct rpc_reply *reply)
{
    struct front *f = user;
    struct successor_state *s = successor_state(f);
    const Fly__V1__SuccessorReply *r = (const Fly__V1__SuccessorReply *)reply->message;
    const uint32_t from = s->agreement.known.slices[place].tag;

    s->is_asked[place] = false;
    if (reply->status == FLY_OK && r->record != NULL && !f->stopping) {
        merge_record(&s->agreement, r->record);
        successor_take_vote(&s->agreement, from, r->vote);
        if (from == successor_candidate(&s->agreement)) {
            s->awaited = r->awaited;
        }
        key_home_refresh(f);
    }
    rpc_reply_fini(reply);
}

/* The candidate asks every peer. Other nodes ask the candidate, and one peer at random, because the
 * candidate may be away while the others know a successor. */
static void ask_peers(struct front *f)
{
    struct successor_state *s = successor_state(f);
    const struct successor *a = &s->agreement;
    const uint32_t candidate = successor_candidate(a);
    const uint64_t drawn = fly_rng_below(&f->rng, a->known.count > 0 ? a->known.count : 1);
    Fly__V1__SuccessorRequest q = FLY__V1__SUCCESSOR_REQUEST__INIT;

    q.is_peer = a->own != 0;
    for (uint32_t i = 0; i < a->known.count; i++) {
        const struct successor_slice *slice = &a->known.slices[i];
        const bool is_needed = candidate == a->own ? !slice->agrees : slice->tag == candidate;
        if (s->is_asked[i] || !successor_has_peer(a, slice->tag) || (!is_needed && i != drawn)) {
            continue;
        }
        const struct remote_call remote = {.to = directory_host(f->config.directory, slice->tag),
                                           .method = &rpc_slice_successor,
                                           .request = &q.base,
                                           .timeout_ms = CALL_MS};
        s->is_asked[i] = remote.to != NULL && remote.to->state == GOSSIP_ALIVE &&
                         front_send(f, &remote, answered, f, i);
    }
}

/* --- the feature --- */

static void create(struct front *f)
{
    struct successor_state *s = successor_state(f);
    struct successor *a = &s->agreement;
    const struct folder *folder = &f->config.identity->folder;
    Fly__V1__SuccessorRecord *record =
        record_file_read_message(folder, &format, &fly__v1__successor_record__descriptor);

    a->first = f->config.root_tag;
    a->own = f->config.tag;
    a->seen = f->config.seen;
    if (record != NULL) {
        merge_record(a, record);
        fly__v1__successor_record__free_unpacked(record, NULL);
    }
    a->stored = a->known;
    s->written = a->known.version;
    s->file = late_file_create(folder, format.name);
    s->pause_ms = PAUSE_MS;
    /* The node reads its lost slices after this, so the first turn looks again. */
    router_set_key_home(f->config.router, successor_home(a));
}

static void tick(struct front *f, struct owner_now now)
{
    struct successor_state *s = successor_state(f);

    if (now.boot_ms < s->due_ms) {
        return;
    }
    key_home_refresh(f);
    const bool asks = router_key_home(f->config.router) == 0 && !f->stopping;
    if (asks && now.boot_ms >= s->ask_ms) {
        ask_peers(f);
        s->ask_ms = now.boot_ms + s->pause_ms;
        s->pause_ms = earlier_ms(s->pause_ms + PAUSE_MS, PAUSE_MAX_MS);
    }
    s->due_ms = s->agreement.stored.version != s->written ? now.boot_ms + PAUSE_MS
                : asks                                    ? s->ask_ms
                                                          : INT64_MAX;
}

static int64_t deadline(const struct front *f)
{
    return successor_state(f)->due_ms;
}

static void destroy(struct front *f)
{
    late_file_destroy(successor_state(f)->file);
}

static const struct front_method methods[] = {
    {&rpc_slice_successor, .roles = NODE_ROLE_ALL, .handle = serve},
    {.method = NULL},
};

const struct feature successor_feature = {
    .methods = FEATURE_METHODS(methods),
    .state_size = sizeof(struct successor_state),
    .create = create,
    .tick = tick,
    .deadline = deadline,
    .destroy = destroy,
};

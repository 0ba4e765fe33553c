#include "node/line/presence.h"

#include "fly/v1/line_nodes.rpc.h"
#include "node/line/acting.h"
#include "node/line/feature_state.h"
#include "node/server/forward.h"

enum {
    PRESENCE_FORGET_MS = 300000,
    REPEAT_MS = 10000,
    RETRY_MS = 500,
    TELL_MS = 2000,
};

void presence_hear(struct front *f, const Fly__V1__LineState *state, int64_t now_ms)
{
    struct presence *p = &line_state(f)->presence;

    if (state == NULL) {
        p->forget_ms = 0;
        return;
    }
    /* Answers and notices take different links. The waiters of an earlier line may yet return. */
    if (state->term == p->term ? state->version < p->version
                               : state->is_new && !state->has_waiters) {
        return;
    }
    p->term = state->term;
    p->version = state->version;
    p->forget_ms = state->has_waiters ? now_ms + PRESENCE_FORGET_MS : 0;
}

Fly__V1__LineState *presence_state(struct front *f, int64_t now_ms)
{
    struct presence *p = &line_state(f)->presence;
    const struct line *l = acting_line(line_state(f)->acting);
    Fly__V1__LineState state = FLY__V1__LINE_STATE__INIT;

    state.term = l->term;
    state.is_new = now_ms < l->opened_ms + LINE_LEASE_MS;
    state.has_waiters = l->count > 0 || line_awaits_waiters(l, now_ms);
    state.version = p->told.version;
    if (state.term != p->told.term || state.is_new != p->told.is_new ||
        state.has_waiters != p->told.has_waiters) {
        state.version++;
        p->tell_ms = 0;
    }
    p->told = state;
    presence_hear(f, &state, now_ms);
    return &p->told;
}

uint32_t presence_term(struct front *f, int64_t now_ms)
{
    const struct presence *p = &line_state(f)->presence;

    if (line_state(f)->acting != NULL) {
        (void)presence_state(f, now_ms);
    }
    return now_ms < p->forget_ms ? p->term : 0;
}

static void tell_again(struct front *f, int64_t now_ms)
{
    struct presence *p = &line_state(f)->presence;

    p->tell_ms = earlier_ms(p->tell_ms, now_ms + RETRY_MS);
}

static void on_told(void *user, uint64_t context, struct rpc_reply *reply)
{
    (void)context;
    if (reply->status != FLY_OK) {
        tell_again(user, host_now().boot_ms);
    }
    rpc_reply_fini(reply);
}

void presence_tick(struct front *f, int64_t now_ms)
{
    const struct directory *d = f->config.directory;
    struct presence *p = &line_state(f)->presence;
    Fly__V1__WakeRequest request = FLY__V1__WAKE_REQUEST__INIT;

    if (line_state(f)->acting == NULL) {
        return;
    }
    request.state = presence_state(f, now_ms);
    if (p->directory_updates != d->updates) { /* an edge may have started, or returned */
        p->directory_updates = d->updates;
        p->tell_ms = earlier_ms(p->tell_ms, now_ms + (p->told.has_waiters ? 0 : REPEAT_MS));
    }
    if (now_ms < p->tell_ms) {
        return;
    }
    p->tell_ms = p->told.has_waiters ? now_ms + REPEAT_MS : INT64_MAX;
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        const struct remote_call remote = {.to = m,
                                           .method = &rpc_line_nodes_wake,
                                           .request = &request.base,
                                           .timeout_ms = TELL_MS};
        if (!m->self && (m->meta.roles & m->credential.roles & NODE_ROLE_EDGE) != 0 &&
            directory_serves(m) && !front_send(f, &remote, on_told, f, 0)) {
            tell_again(f, now_ms);
        }
    }
}

int64_t presence_deadline(const struct front *f)
{
    const struct line_state *s = line_state(f);

    if (s->acting == NULL) {
        return INT64_MAX;
    }
    return earlier_ms(s->presence.tell_ms, s->presence.told.is_new
                                               ? acting_line(s->acting)->opened_ms + LINE_LEASE_MS
                                               : INT64_MAX);
}

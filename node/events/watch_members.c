#include "node/events/watch_members.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/events/core/member_log.h"
#include "node/events/feature_state.h"
#include "node/events/front_watch_parts.h"
#include "node/events/history_query.h"
#include "node/events/watch_poll.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

enum { ROLES_MAX = 4, PAST_MAX = 200 };

_Static_assert((int)MEMBER_LOG_MEMBERS_MAX == (int)DIRECTORY_MEMBERS_MAX, "every member fits");
_Static_assert((int)MEMBER_IS_ALIVE == (int)GOSSIP_ALIVE &&
                   (int)MEMBER_HAS_LEFT == (int)GOSSIP_LEFT,
               "the states have the same numbers");

struct watch_members {
    uint64_t id;
    uint64_t updates; /* of the directory, when it was last read */
    struct member_log log;
};

/* A node without gossip is its only member. */
static void describe_self(const struct front *f, struct member_entry *out)
{
    *out = (struct member_entry){.id = f->config.identity->credential.id,
                                 .roles = f->config.roles,
                                 .generation = f->config.identity->generation,
                                 .life = MEMBER_IS_ALIVE};
    (void)fly_copy_string(out->name, sizeof out->name, f->config.node_name);
    (void)fly_copy_string(out->rpc, sizeof out->rpc, f->own_url != NULL ? f->own_url : "");
}

static void read_directory(struct front *f, struct owner_now now)
{
    const struct directory *d = f->config.directory;
    struct watch_members *s = events_state(f)->members;
    const uint32_t count = d->member_count > 0 ? d->member_count : 1;
    struct member_entry *entries = calloc(count, sizeof *entries);

    FLY_CHECK(entries != NULL);
    if (d->member_count == 0) {
        describe_self(f, entries);
    }
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        entries[i] =
            (struct member_entry){.id = m->credential.id,
                                  .roles = m->credential.roles & (m->meta.roles | NODE_ROLE_ADMIT),
                                  .generation = m->generation,
                                  .life = (enum member_life)m->state};
        memcpy(entries[i].name, m->credential.name, sizeof entries[i].name);
        directory_rpc_url(m, entries[i].rpc);
    }
    member_log_update(&s->log, entries, count, now.wall_ms);
    s->updates = d->updates;
    free(entries);
}

void watch_members_turn(struct front *f, struct owner_now now)
{
    struct events_state *s = events_state(f);

    if (s->members == NULL) {
        s->members = calloc(1, sizeof *s->members);
        FLY_CHECK(s->members != NULL);
        s->members->id = fly_rng_next(&f->rng) | 1;
        read_directory(f, now);
    } else if (s->members->updates != f->config.directory->updates) {
        read_directory(f, now);
    }
}

void watch_members_format(const struct members_place *place, char out[static MEMBERS_CURSOR_SIZE])
{
    uint8_t bytes[MEMBERS_CURSOR_SIZE / 2];
    struct fly_writer w = fly_writer_over(bytes, sizeof bytes);

    fly_put_u64(&w, place->log);
    fly_put_u64(&w, place->next);
    fly_hex_encode(bytes, sizeof bytes, out);
}

bool watch_members_admit(struct front *f, const struct front_request *in, bool is_wanted,
                         const char *since, struct members_place *out)
{
    uint8_t bytes[MEMBERS_CURSOR_SIZE / 2] = {0};
    struct fly_reader r = fly_reader_over(bytes, sizeof bytes);

    if (since[0] != '\0' &&
        (!is_wanted || !fly_hex_decode(since, strlen(since), bytes, sizeof bytes))) {
        front_refuse(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_CURSOR_INVALID, false,
                     NULL, "members_since needs `members`, and the `members_cursor` of a reply");
        return false;
    }
    if (is_wanted && !front_scope(f, in->call, in->user, TOKEN_SCOPE_READ, in->now)) {
        return false;
    }
    out->is_wanted = is_wanted;
    out->log = fly_get_u64(&r);
    out->next = fly_get_u64(&r);
    watch_members_turn(f, in->now);
    return true;
}

struct change_message {
    Fly__V1__MemberEvent pb;
    struct member_change change;
    char id[NODE_ID_TEXT_SIZE];
    char role_texts[ROLES_MAX][NODE_ROLES_TEXT_SIZE];
    char *roles[ROLES_MAX];
};

static Fly__V1__MemberEvent *fill(struct change_message *m, struct member_change change)
{
    *m = (struct change_message){.pb = FLY__V1__MEMBER_EVENT__INIT, .change = change};
    node_id_format(&change.member.id, m->id);
    m->pb.type = change.type;
    m->pb.time_ms = change.time_ms;
    m->pb.id = m->id;
    m->pb.name = m->change.member.name;
    m->pb.rpc = m->change.member.rpc;
    m->pb.state = (char *)directory_state_name((enum gossip_state)change.member.life);
    m->pb.roles = m->roles;
    for (uint32_t i = 0; i < ROLES_MAX; i++) {
        if ((change.member.roles & 1u << i) != 0) {
            node_roles_format(1u << i, ',', m->role_texts[i]);
            m->roles[m->pb.n_roles++] = m->role_texts[i];
        }
    }
    return &m->pb;
}

static int by_name(const void *a, const void *b)
{
    return strcmp((*(Fly__V1__MemberEvent *const *)a)->name,
                  (*(Fly__V1__MemberEvent *const *)b)->name);
}

void watch_members_feed(struct front *f, struct watcher *w, members_send *deliver,
                        struct owner_now now)
{
    const struct watch_members *s = events_state(f)->members;
    struct members_place *place = &w->members;

    /* A poll that continues a reset must not return without that reset's next part. */
    if (!place->is_wanted || w->blocked || (w->poll != NULL && w->poll->resumed != 0) ||
        (place->log == s->id && place->next == s->log.next)) {
        return;
    }
    Fly__V1__WatchReply reply = FLY__V1__WATCH_REPLY__INIT;
    reply.members_reset = place->log != s->id || !member_log_reaches(&s->log, place->next);
    reply.n_members = reply.members_reset ? s->log.count : s->log.next - place->next;
    reply.members = (Fly__V1__MemberEvent **)calloc(reply.n_members, sizeof(void *));
    struct change_message *messages = calloc(reply.n_members, sizeof *messages);
    FLY_CHECK(reply.members != NULL && messages != NULL);
    for (size_t i = 0; i < reply.n_members; i++) {
        reply.members[i] =
            fill(&messages[i], reply.members_reset
                                   ? (struct member_change){.type = MEMBER_EVENT(PRESENT),
                                                            .time_ms = now.wall_ms,
                                                            .member = s->log.members[i]}
                                   : *member_log_at(&s->log, place->next + i));
    }
    if (reply.members_reset) {
        qsort((void *)reply.members, reply.n_members, sizeof(void *), by_name);
    }
    if (deliver(w, &reply)) {
        place->log = s->id;
        place->next = s->log.next;
    }
    free((void *)reply.members);
    free(messages);
}

void watch_members_tell_past(const struct front *f, const Fly__V1__HistoryRequest *q,
                             Fly__V1__HistoryReply *reply, struct pool *pool)
{
    const struct watch_members *s = events_state(f)->members;

    reply->members = (Fly__V1__MemberEvent **)pool_take(pool, PAST_MAX, sizeof(void *));
    for (uint64_t n = s != NULL ? s->log.next : 0;
         n > 0 && member_log_reaches(&s->log, n - 1) && reply->n_members < PAST_MAX; n--) {
        const struct member_change *change = member_log_at(&s->log, n - 1);
        if (change->is_turn && change->time_ms >= q->since_ms &&
            history_query_matches_node(q, change->member.name)) {
            reply->members[reply->n_members++] =
                fill(pool_take(pool, 1, sizeof(struct change_message)), *change);
        }
    }
}

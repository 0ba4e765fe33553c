/*
 * node_admin - what a node answers as a node: its view of the members (Admin service),
 * and what it has seen of a slice. Nothing here asks another node.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/admin.pb-c.h"
#include "fly/v1/admin.rpc.h"
#include "fly/v1/join.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/cluster/peers/answer.h"
#include "node/cluster/peers/releases.h"
#include "node/loop/node_clock.h"
#include "node/loop/node_fallback.h"
#include "node/loop/node_parts.h"
#include "node/server/handler.h"
#include "node/statedir/renewal.h"
#include "node/successor/key_home.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/base/time.h"
#include "proto/model/cluster_version.h"
#include "proto/model/note_kind.h"
#include "proto/model/store_health.h"

enum { ROLES_MAX = 4, NOTES_MAX = 7, ADDRESS_SIZE = DIRECTORY_URL_SIZE };

/* --- Members --- */

/* The texts that a Member message points to, beside those of the gossip_member that it was made
 * from. */
struct member_message {
    Fly__V1__Member pb;
    char id[NODE_ID_TEXT_SIZE];
    char role_texts[ROLES_MAX][NODE_ROLES_TEXT_SIZE];
    char *roles[ROLES_MAX];
    char gossip[ADDRESS_SIZE];
    char rpc[ADDRESS_SIZE];
    char pub[ADDRESS_SIZE];
    char http[ADDRESS_SIZE];
    char nng[ADDRESS_SIZE];
    Fly__V1__MemberSlice slices[GOSSIP_SLICES_MAX];
    Fly__V1__MemberSlice *slice_pointers[GOSSIP_SLICES_MAX];
    char slice_texts[GOSSIP_SLICES_MAX][SLICE_TEXT_SIZE];
    Fly__V1__ClockJump clock_jump;
    char software[SOFTWARE_TEXT_SIZE];
    char clock[DIRECTORY_CLOCK_SIZE];
    char credential[GOSSIP_NOTE_SIZE];
    char leader[GOSSIP_NOTE_SIZE];
    char foreign[GOSSIP_NOTE_SIZE];
    char disk[GOSSIP_NOTE_SIZE];
    char *notes[NOTES_MAX];
};

static void fill_roles(struct member_message *m, uint32_t roles)
{
    for (uint32_t bit = 1; bit <= NODE_ROLE_ALL && m->pb.n_roles < ROLES_MAX; bit <<= 1) {
        if ((roles & bit) != 0) {
            char *text = m->role_texts[m->pb.n_roles];
            node_roles_format(bit, ',', text);
            m->roles[m->pb.n_roles++] = text;
        }
    }
    m->pb.roles = m->roles;
}

static void fill_slices(struct member_message *m, const struct gossip_meta *meta)
{
    for (uint8_t i = 0; i < meta->slice_count && i < GOSSIP_SLICES_MAX; i++) {
        slice_format(meta->slices[i].tag, m->slice_texts[i]);
        m->slices[i] = (Fly__V1__MemberSlice)FLY__V1__MEMBER_SLICE__INIT;
        m->slices[i].slice = m->slice_texts[i];
        m->slices[i].epoch = meta->slices[i].epoch;
        m->slice_pointers[m->pb.n_slices++] = &m->slices[i];
    }
    m->pb.slices = m->slice_pointers;
}

static void add_note(struct member_message *m, const char *note)
{
    if (note[0] != '\0') {
        m->notes[m->pb.n_notes++] = (char *)note;
        m->pb.notes = m->notes;
    }
}

/* Renewing begins earlier (renewal.h): whose credential is so near its end was given none. */
static void fill_credential(struct member_message *m, const struct credential *c, int64_t wall_ms)
{
    int64_t left_ms = c->expires_ms - wall_ms;
    char until[FLY_TIME_TEXT_SIZE];

    m->pb.credential_expires_at_ms = c->expires_ms;
    if (left_ms < (c->expires_ms - c->issued_ms) / 4) {
        fly_time_format(c->expires_ms, until);
        (void)snprintf(m->credential, sizeof m->credential, "credential %s at %s, not renewed",
                       left_ms > 0 ? "expires" : "expired", until);
    }
    add_note(m, m->credential);
}

static void fill_clock(struct member_message *m, const struct directory *d,
                       const struct gossip_member *from)
{
    m->pb.clock_known = d->clocks > 1 && directory_compares_clock(from);
    if (m->pb.clock_known) {
        m->pb.clock_ahead_ms = directory_clock_ahead_ms(d, from);
        directory_clock_text(d, from, m->clock);
    }
    add_note(m, m->clock);
}

/* Who has taken its place. A note is a fault, so there is none while the node is down or has just
 * returned: another leader is then the failover at work. */
static void fill_leader(struct member_message *m, const struct directory *d,
                        const struct gossip_member *from)
{
    enum { HAND_BACK_MS = 60000 };
    const bool should_lead = from->state == GOSSIP_ALIVE && m->pb.since_ms >= HAND_BACK_MS;
    const struct gossip_member *leader =
        from->credential.slice_tag != 0 ? directory_owner(d, from->credential.slice_tag) : NULL;

    if (should_lead && leader != NULL && leader != from && directory_shares_slice(from) &&
        directory_serves(leader)) {
        (void)snprintf(m->leader, sizeof m->leader, "slice is currently led by %s",
                       leader->credential.name);
    }
    add_note(m, m->leader);
}

static void fill_foreign(struct member_message *m, const struct gossip_member *from)
{
    if (from->foreign_slice != 0) {
        (void)snprintf(m->foreign, sizeof m->foreign,
                       "claims slice %06x of another node (ignored): its key may be stolen",
                       from->foreign_slice);
    }
    add_note(m, m->foreign);
}

static void fill_disk(struct member_message *m, const struct gossip_member *from)
{
    m->pb.disk_failed = from->meta.disk_failed;
    if (from->meta.disk_failed) {
        add_note(m, "its disk has failed");
        return;
    }
    m->pb.disk_full = seating_disk_is_full(from);
    if (m->pb.disk_full) {
        add_note(m, "its disk is full");
        return;
    }
    if (from->meta.sync_ms != 0) {
        (void)snprintf(m->disk, sizeof m->disk, "its disk is slow: a sync takes %u ms or more",
                       from->meta.sync_ms);
    }
    add_note(m, from->meta.member_fails && (from->meta.etcd_flags & GOSSIP_ETCD_TOO_NEW) == 0
                    ? "etcd fails to start: see etcd/log in the node's state directory"
                    : m->disk);
}

static void fill_member(struct member_message *m, const struct gossip_member *from, int64_t now_ms)
{
    m->pb = (Fly__V1__Member)FLY__V1__MEMBER__INIT;
    node_id_format(&from->credential.id, m->id);
    directory_gossip_text(from, m->gossip);
    directory_rpc_url(from, m->rpc);
    directory_pub_url(from, m->pub);
    directory_http_url(from, m->http);
    directory_nng_url(from, m->nng);
    (void)software_format(from->meta.software, m->software);
    m->pb.id = m->id;
    m->pb.name = (char *)from->credential.name;
    m->pb.region = (char *)from->meta.region;
    m->pb.state = (Fly__V1__MemberState)releases_observed_state(from);
    m->pb.too_old = from->too_old;
    m->pb.serving = from->meta.serving;
    m->pb.gossip = m->gossip;
    m->pb.rpc = m->rpc;
    m->pb.pub = m->pub;
    m->pb.http = m->http;
    m->pb.nng = m->nng;
    m->pb.rtt_us = from->rtt_us;
    m->pb.generation = from->generation;
    m->pb.version = from->version;
    m->pb.since_ms = now_ms > from->since_ms ? (uint64_t)(now_ms - from->since_ms) : 0;
    m->pb.self = from->self;
    m->pb.version_text = m->software;
    m->pb.database_guard = (Fly__V1__DatabaseGuard)from->meta.database_guard;
    m->pb.unconfined = from->meta.unconfined;
    m->pb.runtime_obstacle = (char *)runtime_obstacle_text(from->meta.runtime_obstacle);
    m->pb.clock_jump = node_clock_jump(from, &m->clock_jump);
    m->pb.note_kind =
        from->meta.note[0] != '\0' && !from->too_old ? from->meta.note_kind : NOTE_KIND(OTHER);
    add_note(m, releases_observed_note(from));
    m->pb.in_other_store = from->in_other_store;
    add_note(m, from->in_other_store ? "it uses another store" : "");
    fill_foreign(m, from);
    fill_disk(m, from);
    fill_roles(m, from->credential.roles & (from->meta.roles | NODE_ROLE_ADMIT));
    fill_slices(m, &from->meta);
}

/* `dev`, all the cluster there is. */
static void fill_alone(const struct node *n, const struct gossip_member *self,
                       struct member_message *m, int64_t now_ms)
{
    fill_member(m, self, now_ms);
    m->gossip[0] = '\0';
    (void)fly_copy_string(m->rpc, sizeof m->rpc, rpc_server_url(n->server, 0));
    (void)fly_copy_string(m->http, sizeof m->http, node_dash_url(n));
    m->nng[0] = '\0';
    if (n->door != NULL) {
        (void)snprintf(m->nng, sizeof m->nng, "nng+%s", door_url(n->door));
    }
}

static int by_name(const void *a, const void *b)
{
    const struct member_message *x = *(const struct member_message *const *)a;
    const struct member_message *y = *(const struct member_message *const *)b;
    int order = strcmp(x->pb.name, y->pb.name);
    return order != 0 ? order : strcmp(x->id, y->id);
}

static void describe_member(struct node *n, const struct gossip_member *m, struct owner_now now,
                            struct member_message *out)
{
    fill_member(out, m, now.boot_ms);
    fill_credential(out, &m->credential, now.wall_ms);
    fill_clock(out, &n->directory, m);
    fill_leader(out, &n->directory, m);
    node_fallback_describe(n, &m->credential.id, now.boot_ms, &out->pb);
    const char *fault =
        n->links != NULL ? links_fault(n->links, &m->credential.id, now.boot_ms) : NULL;
    out->pb.link_fault = (char *)(fault != NULL ? fault : "");
    if (n->gossip != NULL) {
        out->pb.rtt_us = gossip_thread_rtt_us(n->gossip, &m->credential.id);
    }
}

static void members(struct node *n, struct rpc_call *call, struct owner_now now)
{
    /* without gossip, or before its first word */
    const bool alone = n->directory.member_count == 0;
    uint32_t count = n->directory.member_count + alone;
    Fly__V1__MembersReply reply = FLY__V1__MEMBERS_REPLY__INIT;
    struct gossip_member self; /* messages point into it */
    struct member_message *messages = calloc(count + 1, sizeof *messages);
    struct member_message **order = calloc(count + 1, sizeof(void *));
    Fly__V1__Member **pointers = calloc(count + 1, sizeof(void *));

    FLY_CHECK(messages != NULL && order != NULL && pointers != NULL);
    for (uint32_t i = 0; i < n->directory.member_count; i++) {
        describe_member(n, &n->directory.members[i], now, &messages[i]);
        order[i] = &messages[i];
    }
    if (alone) {
        node_self_member(n, &self);
        fill_alone(n, &self, &messages[0], now.boot_ms);
        order[0] = &messages[0];
    }
    qsort(order, count, sizeof order[0], by_name);
    for (uint32_t i = 0; i < count; i++) {
        pointers[i] = &order[i]->pb;
    }
    char copies[SEATING_SUMMARY_SIZE];
    char missing[MISSING_TEXT_SIZE] = "";
    if (n->gossip != NULL) {
        missing_text(&n->forgotten_members, n->peers, &n->directory, n->keys.store, missing);
    }
    struct store_health health = seating_summary(&n->directory, missing, copies);
    Fly__V1__StoreHealth store = store_health_message(&health);
    char version[SOFTWARE_TEXT_SIZE];
    (void)software_format(cluster_version_effective(n->directory.version), version);
    reply.cluster_version = version;
    reply.version_awaits = n->directory.version_awaits;
    reply.store = &store;
    reply.copies = copies;
    reply.earlier_ca_expires_at_ms = renewal_earlier_ca_end_ms(&n->identity, now.wall_ms);
    reply.n_members = count;
    reply.members = pointers;
    if (n->gossip != NULL) {
        reply.missing = calloc((size_t)peers_count(n->peers) + 1, sizeof(void *));
        FLY_CHECK(reply.missing != NULL);
        reply.n_missing = missing_names(&n->forgotten_members, n->peers, &n->directory,
                                        n->keys.store, reply.missing);
    }
    struct stray_list strays;
    strays_list(n->keys.store, &n->directory, &strays);
    reply.strays = strays.pointers;
    reply.n_strays = strays.count;
    struct refusal obstacle;
    if (router_key_home(n->router) == 0) {
        key_home_explain(n->front, &obstacle);
        reply.successor_obstacle = obstacle.message;
        reply.successor_hint = obstacle.hint;
    }
    rpc_call_reply(call, &reply.base);
    free(reply.missing);
    free(pointers);
    free(order);
    free(messages);
}

static void refuse_forgetting(struct rpc_call *call, enum fly_status status, const char *name,
                              const char *words)
{
    struct refusal r;

    refusal_set(&r, status, FLY__V1__REASON__REASON_NONE, false, NULL, "%s %.63s%s",
                status == FLY_NOT_FOUND ? "no member is named" : "node", name, words);
    refusal_turn_away(call, &r);
}

static void forget_member(struct node *n, struct rpc_call *call)
{
    const Fly__V1__ForgetMemberRequest *q =
        (const Fly__V1__ForgetMemberRequest *)rpc_call_request(call);
    Fly__V1__ForgetMemberReply reply = FLY__V1__FORGET_MEMBER_REPLY__INIT;
    bool up = false;

    for (uint32_t i = 0; i < n->directory.member_count; i++) {
        const struct gossip_member *m = &n->directory.members[i];
        if (strcmp(m->credential.name, q->name) != 0) {
            continue;
        }
        if (gossip_thread_forget(n->gossip, &m->credential.id)) {
            reply.forgotten++;
        } else {
            up = up || m->too_old || m->state == GOSSIP_ALIVE || m->state == GOSSIP_SUSPECT;
        }
    }
    if (!up) { /* after a restart, gossip may not know a lost key holder that still counts */
        const uint32_t contacts = contacts_drop_named(key_sync_contacts(n->keys.sync), q->name);
        const uint32_t remembered = forgotten_add(&n->forgotten_members, n->peers, q->name);
        reply.forgotten = reply.forgotten > 0 ? reply.forgotten
                          : contacts > 0      ? contacts
                                              : remembered;
        key_sync_wake(n->keys.sync);
    }
    if (reply.forgotten > 0) {
        const struct fly_field fields[] = {F_STR("node", q->name)};
        call_log(FLY_LOG_INFO, "member.forgotten", fields, FLY_ARRAY_COUNT(fields), call);
        rpc_call_reply(call, &reply.base);
    } else if (up) {
        refuse_forgetting(call, FLY_FAILED_PRECONDITION, q->name,
                          " is alive: only a node that is dead or has left can be forgotten");
    } else {
        refuse_forgetting(call, FLY_NOT_FOUND, q->name, "");
    }
}

/* --- joining, on a thread of its own --- */

void node_refuse_admission(struct node *n, struct rpc_call *call)
{
    const struct gossip_member *other = NULL;
    char hint[REFUSAL_TEXT_SIZE] = "";
    struct refusal r;

    for (uint32_t i = 0; i < n->directory.member_count; i++) {
        const struct gossip_member *m = &n->directory.members[i];
        bool admits = (m->credential.roles & NODE_ROLE_ADMIT) != 0 && directory_serves(m);
        other = admits && !m->self ? m : other;
    }
    if (other != NULL) {
        (void)snprintf(hint, sizeof hint, "use node %s, which has the admit role",
                       other->credential.name);
    }
    refusal_set(&r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_ROLE, false, hint,
                "this node cannot admit other nodes: it has no admission key");
    refusal_turn_away(call, &r);
}

static void admission(struct node *n, struct rpc_call *call)
{
    if (n->admitting != NULL && n->phase < DRAINING) {
        admitting_call(n->admitting, call, n->directory.version);
    } else {
        node_refuse_admission(n, call);
    }
}

static void serve_members(struct front *f, const struct front_request *in)
{
    members(f->config.agent_user, in->call, in->now);
}

static void serve_slices(struct front *f, const struct front_request *in)
{
    node_list_slices(f->config.agent_user, in->call, in->now);
}

static void serve_forget_member(struct front *f, const struct front_request *in)
{
    forget_member(f->config.agent_user, in->call);
}

static void serve_seen(struct front *f, const struct front_request *in)
{
    node_serve_seen(f->config.agent_user, in->call);
}

static void serve_forget(struct front *f, const struct front_request *in)
{
    node_forget_word(f->config.agent_user, in->call);
}

static void serve_forget_slice(struct front *f, const struct front_request *in)
{
    node_forget_admin(f->config.agent_user, in->call);
}

static void serve_admission(struct front *f, const struct front_request *in)
{
    admission(f->config.agent_user, in->call);
}

const struct front_method cluster_methods[] = {
    {&rpc_admin_members, .scope = TOKEN_SCOPE_READ, .handle = serve_members},
    {&rpc_admin_slices, .scope = TOKEN_SCOPE_READ, .handle = serve_slices},
    {&rpc_admin_forget_member, .scope = TOKEN_SCOPE_ADMIN, .handle = serve_forget_member},
    {&rpc_admin_forget_slice, .scope = TOKEN_SCOPE_ADMIN, .handle = serve_forget_slice},
    {&rpc_slice_seen, .roles = NODE_ROLE_PEER, .handle = serve_seen},
    {&rpc_slice_forget, .roles = NODE_ROLE_ALL, .handle = serve_forget},
    {&rpc_join_begin, .open = true, .handle = serve_admission},
    {&rpc_join_admit, .open = true, .handle = serve_admission},
    {&rpc_admin_create_join_token, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_ADMITTER,
     .handle = serve_admission},
    {&rpc_admin_list_join_tokens, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_ADMITTER,
     .handle = serve_admission},
    {&rpc_admin_revoke_join_token, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_ADMITTER,
     .handle = serve_admission},
    {.method = NULL},
};

/*
 * node_cluster - a node among others: members from gossip, links to them, their slices' streams.
 *
 * Gossip and feed have threads of their own, which only post; everything here is the loop's.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "gossip/packet.h"
#include "node/admin/admin.h"
#include "node/cluster/peers/answer.h"
#include "node/cluster/peers/hearsay.h"
#include "node/events/event_pub.h"
#include "node/loop/node_clock.h"
#include "node/loop/node_fallback.h"
#include "node/loop/node_parts.h"
#include "node/server/handler.h"
#include "proto/base/check.h"
#include "proto/base/host_features.h"
#include "proto/base/log.h"
#include "proto/model/removal_note.h"
#include "proto/model/software.h"

enum {
    LOOK_MS = 500,
    DUPLICATE_CHANGES_MAX = 64,
    FEED_WAITING_MAX = 32 << 20,
    FEED_TELL_MS = 60000, /* what the feed refused is told once in so long */
};

/* A message of the feed on its way to the loop. */
struct feed_letter {
    uint64_t source;
    size_t size;
    uint8_t bytes[];
};

static uint64_t random_u64(void)
{
    uint64_t value = 0;

    randombytes_buf(&value, sizeof value);
    return value;
}

/* --- on other threads --- */

static void on_gossip(void *user, const struct gossip_event *event)
{
    struct node *n = user;

    switch (event->kind) {
    case GOSSIP_EVENT_SETTLED:
        atomic_store(&n->settled, true);
        break;
    case GOSSIP_EVENT_TWIN:
        atomic_store(&n->twin, true);
        break;
    case GOSSIP_EVENT_CHANGED:
    case GOSSIP_EVENT_GONE:
    default:
        break;
    }
    if (!atomic_exchange(&n->members_posted, true)) { /* one letter is enough for many changes */
        (void)mailbox_post(&n->mailbox, MAIL_CONTROL, MAIL_MEMBERS, NULL);
    }
}

static void on_tapped(void *user)
{
    struct node *n = user;

    (void)uv_async_send(&n->mailbox.wake);
}

static bool on_feed(void *user, uint64_t source, struct fly_bytes message)
{
    struct node *n = user;
    struct feed_letter *letter = NULL;

    if (atomic_fetch_add(&n->feed_waiting, message.size) > FEED_WAITING_MAX ||
        (letter = malloc(sizeof *letter + message.size)) == NULL) {
        atomic_fetch_sub(&n->feed_waiting, message.size);
        return false;
    }
    letter->source = source;
    letter->size = message.size;
    memcpy(letter->bytes, message.data, message.size);
    if (!mailbox_post(&n->mailbox, MAIL_STREAM, MAIL_FEED, letter)) {
        atomic_fetch_sub(&n->feed_waiting, message.size);
        free(letter);
        return false;
    }
    return true;
}

/* --- the loop's thread --- */

void node_take_feed(struct node *n, void *what, struct owner_now now)
{
    struct feed_letter *letter = what;

    streams_receive(n->streams, letter->source,
                    (struct fly_bytes){.data = letter->bytes, .size = letter->size}, now.boot_ms);
    atomic_fetch_sub(&n->feed_waiting, letter->size);
    free(letter);
}

static void on_link_down(void *user, const struct node_id *id)
{
    struct node *n = user;

    if (n->gossip != NULL) {
        gossip_thread_hint_down(n->gossip, id);
    }
}

static void on_event(void *user, const struct event *event)
{
    struct node *n = user;

    registry_event(n->registry, event);
    if (n->events_pub != NULL) {
        event_pub_send(n->events_pub, event);
    }
    node_dash_observer(n).event(n, event);
}

static struct owner *owner_here(void *user, uint32_t tag)
{
    const struct node *n = user;

    return router_owner(n->router, tag);
}

void node_make_streams(struct node *n)
{
    const struct links_config links = {
        .identity = &n->identity, .mailbox = &n->mailbox, .down = on_link_down, .user = n};

    n->seen = seen_init(calloc(1, seen_size()), random_u64());
    n->peers = peers_init(calloc(1, peers_size()), random_u64());
    if (n->run != NULL) {
        n->links = links_create(&links);
    }
    struct streams_config streams = {.tag = n->tag,
                                     .catalog = n->catalog,
                                     .directory = &n->directory,
                                     .links = n->links,
                                     .feed = n->subscriber,
                                     .seed = random_u64(),
                                     .seen = n->seen,
                                     .observer = node_dash_observer(n)};
    streams.observer.event = on_event;
    n->streams = streams_create(&streams);
    n->registry = registry_create(&(struct registry_config){
        .streams = n->streams, .links = n->links, .owner = owner_here, .user = n});
}

/* --- what this node says of itself --- */

/* FLY_VERSION as a number: major << 16 | minor << 8 | patch. */
static uint32_t software(void)
{
    unsigned part[3] = {0};

    (void)sscanf(FLY_VERSION, "%u.%u.%u", &part[0], &part[1], &part[2]);
    return part[0] << 16 | (part[1] & 0xff) << 8 | (part[2] & 0xff);
}

static void say_leads(struct gossip_meta *meta, uint32_t tag, struct owner *owner)
{
    if (owner != NULL && meta->slice_count < GOSSIP_SLICES_MAX) {
        meta->slices[meta->slice_count++] =
            (struct gossip_slice){.tag = tag, .epoch = slice_totals(owner_state(owner))->term};
    }
}

void node_tell(struct node *n)
{
    struct gossip_meta meta = n->meta;
    struct owner *owner = n->host != NULL ? host_owner(n->host) : NULL;

    if (n->gossip == NULL) {
        return;
    }
    /* All logs move at once, and the cluster would seem to have no host for a moment. */
    meta.serving = atomic_load(&n->serving) || (n->told.serving && n->phase == SERVING &&
                                                n->host != NULL && host_is_moving(n->host));
    meta.keys = n->keys.view.digests;
    meta.runs = n->agent.agent != NULL;
    meta.runtime_obstacle = (uint8_t)n->agent.obstacle;
    meta.disk_failed = n->disk.failed;
    meta.disk_full = n->disk.full;
    meta.clock_jump = (uint8_t)node_clock_last_jump();
    memcpy(meta.env_key, node_agent_env_key(n), sizeof meta.env_key);
    meta.names_port = ingress_hosts_port(n->ingress);
    meta.serves_routes = ingress_serves_routes(n->ingress);
    meta.shares = n->seating != NULL ? n->host != NULL && host_shares(n->host) : n->etcd != NULL;
    if (n->seating != NULL) {
        seating_tell(n->seating, &meta);
    }
    meta.slice_count = 0;
    say_leads(&meta, n->tag, owner);
    for (size_t i = 0; i < STANDBYS_MAX; i++) {
        const struct standby *s = &n->standbys[i];
        say_leads(&meta, s->tag, s->leads && meta.shares ? host_owner(s->host) : NULL);
    }
    (void)fly_copy_string(meta.note, sizeof meta.note,
                          n->note[0] != '\0' ? n->note : lan_problem(n->lan));
    if (meta.note[0] == '\0' && n->directory.member_count > 1) {
        (void)fly_copy_string(meta.note, sizeof meta.note, ingress_hosts_problem(n->ingress));
    }
    if (n->leaves_for_good) {
        (void)fly_copy_string(meta.note, sizeof meta.note, REMOVAL_NOTE);
    }
    if (!packet_meta_same(&meta, &n->told)) {
        n->told = meta;
        gossip_thread_set_meta(n->gossip, &meta);
    }
}

static uint16_t port_of(const char *url)
{
    const char *colon = strrchr(url, ':');

    return colon != NULL ? (uint16_t)strtoul(colon + 1, NULL, 10) : 0;
}

/* 0 also when it listens elsewhere than RPC: members have one address, and one way to speak. */
static uint16_t nng_port(const struct node *n)
{
    const char *url = n->door != NULL ? door_url(n->door) : "";
    const char *rpc = n->server != NULL ? rpc_server_url(n->server, 0) : "";
    bool everywhere = strstr(url, "//0.0.0.0:") != NULL || strstr(url, "//[::]:") != NULL;
    const char *end = everywhere ? strchr(url, ':') : strrchr(url, ':');

    return end != NULL && strncmp(url, rpc, (size_t)(end + 1 - url)) == 0 ? port_of(url) : 0;
}

void node_self_member(const struct node *n, struct gossip_member *out)
{
    struct owner *owner = n->host != NULL ? host_owner(n->host) : NULL;

    *out = (struct gossip_member){.credential = n->identity.credential,
                                  .meta = {.roles = n->roles,
                                           .serving = atomic_load(&n->serving),
                                           .runs = n->agent.agent != NULL,
                                           .disk_failed = n->disk.failed,
                                           .runtime_obstacle = (uint8_t)n->agent.obstacle,
                                           .software = software()},
                                  .state = GOSSIP_ALIVE,
                                  .generation = n->identity.generation,
                                  .since_ms = n->began_ms,
                                  .self = true};
    out->credential.roles = n->roles;
    (void)fly_copy_string(out->credential.name, sizeof out->credential.name, n->name);
    (void)fly_copy_string(out->meta.region, sizeof out->meta.region, n->region);
    (void)gossip_address_parse("127.0.0.1:0", 0, &out->meta.address);
    if (n->server != NULL) {
        out->meta.rpc_port = port_of(rpc_server_url(n->server, 0));
    }
    out->meta.nng_port = nng_port(n);
    say_leads(&out->meta, n->tag, owner);
}

static bool address_of(const char *host, uint16_t port, struct gossip_address *out)
{
    char text[CONFIG_ADDRESS_TEXT_SIZE];

    config_address_format(host, port, text);
    return gossip_address_parse(text, port, out);
}

static enum fly_status make_feed(struct node *n, struct fly_error *error)
{
    char address[CONFIG_ADDRESS_TEXT_SIZE];
    char url[CONFIG_ADDRESS_TEXT_SIZE + 8];
    struct seal_ring ring;
    enum fly_status status = FLY_OK;

    seal_ring_derive(&ring, &n->keys.view.group, SEAL_FEED, n->identity.record.id);
    const struct feed_subscriber_config config = {.ring = &ring, .received = on_feed, .user = n};
    status = feed_subscriber_create(&n->subscriber, &config);
    if (status == FLY_OK && n->tag != 0) {
        config_address_format(n->run->pub.host, n->run->pub.port, address);
        (void)snprintf(url, sizeof url, "tcp://%s", address);
        status = feed_publisher_create(&n->publisher, url, &ring, random_u64(), error);
    }
    seal_ring_wipe(&ring);
    return status;
}

/* Before anything dials or is dialled: nng's feed sockets. */
enum fly_status node_open_feed(struct node *n, struct fly_error *error)
{
    return n->run != NULL ? make_feed(n, error) : FLY_OK;
}

static uint32_t seeds_of(struct node *n, struct gossip_address *out, uint32_t max)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < n->run->join_count && count < max; i++) {
        count += address_of(n->run->joins[i].host, n->run->joins[i].port, &out[count]);
    }
    for (uint32_t i = 0; i < n->identity.settings.seed_count && count < max; i++) {
        count += gossip_address_parse(n->identity.settings.seeds[i], 7400, &out[count]);
    }
    for (uint32_t i = 0; i < peers_count(n->peers) && count < max; i++) {
        const struct peers_member *p = peers_at(n->peers, i);
        if (p->address_count > 0 && !node_id_equal(&p->id, &n->identity.credential.id)) {
            memcpy(out[count].ip, p->addresses[0].ip, sizeof out[count].ip);
            out[count++].port = p->addresses[0].port;
        }
    }
    return count;
}

enum fly_status node_open_gossip(struct node *n, struct fly_error *error)
{
    struct gossip_address seeds[GOSSIP_SEEDS_MAX];
    struct gossip_thread_config config = {.beacon = n->run->beacon,
                                          .seeds = seeds,
                                          .beat = &n->beat,
                                          .event = on_gossip,
                                          .tapped = on_tapped,
                                          .user = n};

    config.seed_count = seeds_of(n, seeds, GOSSIP_SEEDS_MAX);
    (void)fly_copy_string(config.bind, sizeof config.bind, n->run->gossip.host);
    n->meta = (struct gossip_meta){.rpc_port = port_of(rpc_server_url(n->server, 0)),
                                   .tls = !n->run->rpc.loopback,
                                   .roles = n->roles,
                                   .software = software(),
                                   .keys = n->keys.view.digests};
    if (n->publisher != NULL) {
        n->meta.pub_port = feed_publisher_port(n->publisher);
    }
    n->meta.nng_port = nng_port(n);
    n->meta.names_port = ingress_hosts_port(n->ingress);
    n->meta.serves_routes = ingress_serves_routes(n->ingress);
    n->meta.unconfined = !host_has_landlock();
    n->meta.runtime_obstacle = (uint8_t)n->agent.obstacle;
    n->meta.http_port = node_dash_told_port(n);
    n->meta.https = n->meta.http_port != 0 && n->http->https;
    (void)fly_copy_string(n->meta.region, sizeof n->meta.region, n->region);
    if (!address_of(n->run->advertise, n->run->gossip.port, &n->meta.address)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "--advertise %s is not an IP address",
                             n->run->advertise);
    }
    config.gossip = (struct gossip_config){.members_max = DIRECTORY_MEMBERS_MAX,
                                           .cluster = n->identity.record.id,
                                           .keys = n->identity.keys,
                                           .credential = n->identity.credential,
                                           .generation = n->identity.generation,
                                           .boot = random_u64() | 1,
                                           .meta = n->meta,
                                           .group = n->keys.view.group,
                                           .refuses = node_keys_refuses,
                                           .refuses_user = n->keys.store,
                                           .timing = gossip_timing_lan()};
    if (n->seating != NULL) { /* or its first word would be that it has lost its seat */
        seating_tell(n->seating, &config.gossip.meta);
    }
    memcpy(config.gossip.ca, n->identity.record.ca, NODE_KEY_SIZE);
    enum fly_status status = gossip_thread_create(&n->gossip, &config, error);
    sodium_memzero(&config.gossip.keys, sizeof config.gossip.keys);
    if (status == FLY_OK) {
        n->meta.address.port = gossip_thread_port(n->gossip);
        n->told = config.gossip.meta;
        n->told.address = n->meta.address;
        n->renewing = renewing_create(&n->identity, n->gossip);
    }
    return status;
}

enum fly_status node_open_admission(struct node *n, struct fly_error *error)
{
    struct config_address rpc = {.port = n->meta.rpc_port, .loopback = n->run->rpc.loopback};
    struct admitting_config config = {
        .store = n->keys.store, .sync = n->keys.sync, .gossip = n->gossip};
    char gossip[GOSSIP_ADDRESS_TEXT_SIZE];

    if (!n->identity.has_admission) {
        return FLY_OK;
    }
    (void)fly_copy_string(rpc.host, sizeof rpc.host, n->run->advertise);
    gossip_address_format(&n->meta.address, gossip);
    config.gossip_address = gossip;
    if (!join_address_from(&rpc, &config.address)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "--advertise %s: joining nodes cannot use this address",
                             n->run->advertise);
    }
    n->admitting = admitting_create(&config);
    return FLY_OK;
}

/* What was seen of a slice counts until it is declared lost: gossip tells nobody of an owner that
 * is down. */
static void remember_slices(struct node *n)
{
    for (uint32_t i = 0; i < seen_count(n->seen); i++) {
        const struct seen_slice *s = seen_at(n->seen, i);
        if (!s->forgotten && s->logs[0].incarnation != 0) {
            streams_remember(n->streams, s->tag, s->logs[0].incarnation, s->logs[0].seq);
        }
    }
}

enum fly_status node_open_peers(struct node *n, struct fly_error *error)
{
    enum fly_status status = peers_file_load(n->config->state, n->peers, n->seen, error);

    if (status == FLY_OK) {
        remember_slices(n);
        forgotten_open(&n->forgotten_members, &n->identity.folder);
        status = peers_file_create(&n->peers_file, n->config->state, n->peers, n->seen, error);
    }
    return status;
}

/* --- what others say --- */

/* Once for each generation of it. */
static void tell_foreign(const struct gossip_member *m, const struct gossip_member *was)
{
    char slice[SLICE_TEXT_SIZE];

    if (m->foreign_slice != 0 &&
        (was == NULL || was->foreign_slice == 0 || was->generation != m->generation)) {
        slice_format(m->foreign_slice, slice);
        fly_log_warn("member.foreign_slice", F_STR("node", m->credential.name),
                     F_STR("slice", slice),
                     F_STR("effect", "none: the slice belongs to another node"),
                     F_STR("hint", "the node's key may be stolen: stop that node"));
    }
}

static void note_change(struct node *n, const struct gossip_member *m)
{
    struct peers_address address = {.port = m->meta.address.port};
    char text[DIRECTORY_URL_SIZE];
    char id[NODE_ID_TEXT_SIZE];

    memcpy(address.ip, m->meta.address.ip, sizeof address.ip);
    if (m->state == GOSSIP_ALIVE) {
        (void)peers_note(n->peers, &m->credential.id, m->credential.name, &address);
        forgotten_drop(&n->forgotten_members, &m->credential.id);
    }
    const struct gossip_member *was = directory_member(&n->directory, &m->credential.id);
    tell_foreign(m, was);
    if (was != NULL && was->state == m->state && was->generation == m->generation) {
        return;
    }
    directory_gossip_text(m, text);
    node_id_format(&m->credential.id, id);
    fly_log_info("member", F_STR("node", m->credential.name),
                 F_STR("state", directory_state_name(m->state)), F_STR("address", text),
                 F_STR("id", id));
}

void node_members(struct node *n, struct owner_now now)
{
    static struct gossip_member fresh[DIRECTORY_MEMBERS_MAX];

    bool settled = atomic_load(&n->settled); /* before the look that tells what was settled */
    atomic_store(&n->members_posted, false);
    uint32_t count = gossip_thread_members(n->gossip, fresh, DIRECTORY_MEMBERS_MAX);
    count = count < DIRECTORY_MEMBERS_MAX ? count : DIRECTORY_MEMBERS_MAX;
    for (uint32_t i = 0; i < count; i++) {
        if (!fresh[i].self) {
            note_change(n, &fresh[i]);
        }
    }
    memcpy(n->directory.members, fresh, count * sizeof fresh[0]);
    directory_update(&n->directory, count);
    links_update(n->links, &n->directory);
    node_fallback_review(n, now.boot_ms);
    key_sync_wake(n->keys.sync);
    streams_update(n->streams, now.boot_ms);
    router_members(n->router, now);
    node_standing_members(n, now);
    node_dash_members(n, now);
    ingress_members(n->ingress);
    lan_members(n->lan);
    if (settled) {
        streams_ask_others(n->streams, now.boot_ms);
        if (n->await_until_ms == 0) {
            n->await_until_ms = now.boot_ms + HEARSAY_WAIT_MS;
        }
    }
    n->look_ms = now.boot_ms;
}

/* An owner changes its machines before it serves. What it has is known once it was heard after
 * that, and it is asked at once. */
static bool may_be_changing(struct stream *st, const struct gossip_member *owner, int64_t now_ms)
{
    if (owner == NULL || (owner->state != GOSSIP_ALIVE && owner->state != GOSSIP_SUSPECT)) {
        return false;
    }
    if (owner->meta.serving && owner->generation != st->served) {
        if (st->served != 0 || !st->follow.asking) {
            follow_moved(&st->follow, now_ms);
        }
        st->served = owner->generation;
        st->served_ms = now_ms;
    }
    return owner->generation != st->served ||
           follow_stale_ms(&st->follow, now_ms) > now_ms - st->served_ms;
}

/* What the catalog should think of each slice. */
static void judge_slices(struct node *n, struct owner_now now)
{
    for (uint32_t i = 0; i < streams_count(n->streams); i++) {
        struct stream *st = streams_at(n->streams, i);
        const struct gossip_member *owner = directory_owner(&n->directory, st->tag);
        bool forgotten = false;
        struct catalog_slice_state state = {.founded_ms = st->founded_ms};
        if (seen_find(n->seen, st->tag, NULL, NULL, &forgotten) && forgotten) {
            streams_forget(n->streams, st->tag);
            continue;
        }
        if (st->local && st->tag != n->tag) {
            state.stale_ms = 0; /* its machines' node is gone */
        } else if (st->local) {
            state.placeable = atomic_load(&n->serving);
            state.changing = !n->inventory_applied;
            state.stale_ms = host_owner(n->host) == NULL ? INT64_MAX : 0;
        } else {
            state.placeable = owner != NULL && owner->meta.serving &&
                              owner->credential.slice_tag == st->tag &&
                              (owner->state == GOSSIP_ALIVE || owner->state == GOSSIP_SUSPECT);
            state.doubtful = owner != NULL && owner->state == GOSSIP_SUSPECT;
            state.changing = may_be_changing(st, owner, now.boot_ms);
            state.stale_ms = follow_stale_ms(&st->follow, now.boot_ms);
        }
        catalog_set_slice(n->catalog, st->tag, &state);
    }
}

/* --- the same machine brought twice: the older slice keeps it --- */

static bool inventory_open(void *user, const char *name)
{
    struct node *n = user;

    return reconcile_has_open(&n->reconcile, name) && !front_cordoned(n->front, name);
}

static void cordon_duplicates(struct node *n, struct owner_now now)
{
    struct duplicate_change changes[DUPLICATE_CHANGES_MAX];

    if (n->tag == 0 || !n->inventory_applied || n->reconcile.active || !atomic_load(&n->serving)) {
        return;
    }
    uint32_t count =
        duplicate_step(&n->duplicate, n->catalog, n->tag, duplicate_settled(n->catalog, n->seen),
                       inventory_open, n, changes, FLY_ARRAY_COUNT(changes));
    for (uint32_t i = 0; i < count; i++) {
        const struct duplicate_change *c = &changes[i];
        char elder[SLICE_TEXT_SIZE];
        slice_format(c->elder, elder);
        if (reconcile_set_cordon(&n->reconcile, c->name, c->cordon, now) && c->cordon) {
            fly_log_warn(
                "machine.twice", F_STR("machine", c->name), F_STR("older_slice", elder),
                F_STR("effect", "cordoned on this node: the older slice keeps the machine"));
        } else {
            fly_log_info("machine.once", F_STR("machine", c->name),
                         F_STR("effect", "uncordoned on this node"));
        }
    }
    if (n->standing_applied == STANDING_SERVE) {
        n->note[0] = '\0';
        if (n->duplicate.count > 0) {
            (void)snprintf(n->note, sizeof n->note,
                           "%u machines cordoned: also in slice %06x (%.24s)", n->duplicate.count,
                           n->duplicate.elder, n->duplicate.name);
        }
    }
}

/* --- the events of the slice here, for all --- */

static struct fly_bytes body_of(void *user, uint64_t seq)
{
    const struct stream *st = user;

    return retain_at(&st->retain, seq);
}

static void send_out(void *publisher, struct fly_bytes message)
{
    feed_publish(publisher, message);
}

static void publish(struct node *n, uint32_t tag, struct outlet *o, struct owner_now now)
{
    const int64_t now_ms = now.boot_ms;
    struct stream *st = streams_find(n->streams, tag);

    if (st == NULL || !st->local) {
        o->resets = 0;
        return;
    }
    if (o->resets != st->resets) { /* another log, or one that was read again */
        o->resets = st->resets;
        flush_init(&o->flush, n->run->flush_interval_ms, st->retain.last, now_ms);
    }
    flush_note(&o->flush, st->retain.last);
    const struct flush_source source = {
        .slice = st->tag, .incarnation = st->incarnation, .body = body_of, .user = st};
    if (flush_run(&o->flush, &source, now_ms, n->feed_message, send_out, n->publisher)) {
        flush_hasten(&o->flush, node_into_round_ms(now, FLUSH_HEARTBEAT_MS));
    }
}

static void publish_all(struct node *n, struct owner_now now)
{
    if (n->publisher == NULL) {
        return;
    }
    if (n->standing_begun) {
        publish(n, n->tag, &n->outlet, now);
    }
    for (size_t i = 0; i < STANDBYS_MAX && n->standby_count > 0; i++) {
        if (n->standbys[i].leads) {
            publish(n, n->standbys[i].tag, &n->standbys[i].outlet, now);
        }
    }
}

/* Somebody publishes what is not to be believed, or more than we can take: once a minute at most,
 * and at the end. unsealed: not of this cluster; disbelieved: of who does not lead that slice, or
 * nonsense. */
static void tell_refused(struct node *n, int64_t now_ms, bool last)
{
    struct feed_counters c;

    if (n->subscriber == NULL || (now_ms < n->feed_tell_ms && !last)) {
        return;
    }
    feed_subscriber_counters(n->subscriber, &c);
    uint64_t disbelieved = streams_refused(n->streams);
    uint64_t sum = c.refused + c.dropped + disbelieved;
    if (sum != n->feed_refused) {
        n->feed_refused = sum;
        n->feed_tell_ms = now_ms + FEED_TELL_MS;
        fly_log_warn("feed.refused", F_U64("unsealed", c.refused),
                     F_U64("disbelieved", disbelieved), F_U64("dropped", c.dropped),
                     F_U64("taken", c.messages));
    }
}

/* Lets the slice's log use the commands that every member reads. */
static void bound_slice(struct node *n)
{
    if (n->host != NULL) {
        host_bound_memory(n->host);
        host_allow_series(n->host);
        const bool reads_clock = front_older_than(n->front, SOFTWARE_CLOCKS) == NULL;
        host_allow_clock(n->host, reads_clock);
        for (size_t i = 0; i < STANDBYS_MAX; i++) {
            if (n->standbys[i].leads) {
                host_allow_clock(n->standbys[i].host, reads_clock);
            }
        }
    }
}

bool node_knows_cluster(const struct node *n, int64_t now_ms)
{
    bool awaits = n->phase == STARTING;

    for (uint32_t i = 0; i < streams_count(n->streams) && now_ms < n->await_until_ms; i++) {
        const struct stream *st = streams_at(n->streams, i);
        const struct gossip_member *owner = directory_owner(&n->directory, st->tag);
        awaits |= !stream_told(st) && !st->forgotten && owner != NULL &&
                  owner->state == GOSSIP_ALIVE &&
                  (owner->meta.serving || owner->meta.note[0] == '\0');
    }
    return streams_complete(n->streams) && (!awaits || now_ms >= n->await_until_ms);
}

void node_cluster_turn(struct node *n, struct owner_now now)
{
    atomic_fetch_add(&n->beat, 1);
    if (n->run == NULL) {
        bound_slice(n);
        return;
    }
    streams_tick(n->streams, now.boot_ms);
    publish_all(n, now);
    node_forget_turn(n, now.boot_ms);
    /* a slice that somebody told of may have any machine, until its owner has answered */
    if (now.boot_ms >= n->look_ms || n->streams_judged != streams_version(n->streams)) {
        n->streams_judged = streams_version(n->streams);
        n->look_ms = now.boot_ms + LOOK_MS - node_into_round_ms(now, LOOK_MS);
        judge_slices(n, now);
        node_standby_look(n, now.boot_ms);
        if (n->seating != NULL) {
            seating_turn(n->seating, n->phase == SERVING, now.boot_ms);
        }
        cordon_duplicates(n, now);
        tell_refused(n, now.boot_ms, false);
        if (streams_complete(n->streams)) { /* so all members are known */
            bound_slice(n);
        }
    }
    node_tell(n);
    peers_file_tick(n->peers_file, n->peers, n->seen, now.boot_ms, false);
}

int64_t node_cluster_deadline(const struct node *n)
{
    if (n->run == NULL) {
        return INT64_MAX;
    }
    int64_t due_ms = streams_deadline(n->streams);

    for (size_t i = 0; i <= STANDBYS_MAX && n->publisher != NULL; i++) {
        const struct outlet *o = i < STANDBYS_MAX ? &n->standbys[i].outlet : &n->outlet;
        int64_t flush_ms = o->resets != 0 ? flush_deadline(&o->flush) : INT64_MAX;
        due_ms = flush_ms < due_ms ? flush_ms : due_ms;
    }
    int64_t forget_ms = node_forget_deadline(n);
    due_ms = forget_ms < due_ms ? forget_ms : due_ms;
    return n->look_ms < due_ms ? n->look_ms : due_ms;
}

void node_cluster_stop(struct node *n)
{
    tell_refused(n, 0, true);
    admitting_destroy(n->admitting);
    n->admitting = NULL;
    renewing_destroy(n->renewing);
    n->renewing = NULL;
    node_keys_stop(n);
    if (n->gossip != NULL) {
        gossip_thread_destroy(n->gossip, true);
        n->gossip = NULL;
    }
    if (n->subscriber != NULL) {
        feed_subscriber_destroy(n->subscriber);
        n->subscriber = NULL;
    }
    if (n->publisher != NULL) {
        feed_publisher_destroy(n->publisher);
        n->publisher = NULL;
    }
    if (n->peers_file != NULL) {
        peers_file_destroy(n->peers_file, n->peers, n->seen);
        n->peers_file = NULL;
    }
}

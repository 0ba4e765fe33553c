/* joining - starts gossip and the admission of new nodes, and loads the stored peers. */
#include <string.h>

#include <sodium.h>

#include "node/loop/cluster/parts.h"
#include "proto/base/clock.h"
#include "proto/base/host_features.h"
#include "proto/model/cluster_version.h"

/* This callback and the next run on the thread of gossip. */
static void on_gossip(void *user, const struct gossip_event *event)
{
    struct node *n = user;

    switch (event->kind) {
    case GOSSIP_EVENT_SETTLED:
        atomic_store(&n->settled, true);
        break;
    case GOSSIP_EVENT_TWIN:
    case GOSSIP_EVENT_YOUNGER_TWIN:
        twins_observe(&n->twins, event, fly_clock_boot_ms());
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

static bool address_of(const char *host, uint16_t port, struct gossip_address *out)
{
    char text[CONFIG_ADDRESS_TEXT_SIZE];

    config_address_format(host, port, text);
    return gossip_address_parse(text, port, out);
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
    n->meta = (struct gossip_meta){.rpc_port = node_url_port(rpc_server_url(n->server, 0)),
                                   .tls = !n->run->rpc.loopback,
                                   .roles = n->roles,
                                   .software = software_parse(FLY_VERSION),
                                   .keys = n->keys.view.digests};
    if (n->feed.publisher != NULL) {
        n->meta.pub_port = feed_publisher_port(n->feed.publisher);
    }
    n->meta.nng_port = node_nng_port(n);
    n->meta.unconfined = !host_has_landlock();
    PLATFORM_CALL(n->hooks, describe_member, n, &n->meta);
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
                                           .boot = node_random_u64() | 1,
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
        n->renewing =
            renewing_create(&n->identity, n->gossip, n->run->loopback ? "" : n->run->advertise,
                            !n->address.only_rpc);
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
    streams_expect_own(n->streams);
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

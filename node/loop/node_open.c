/*
 * node_open - what a node makes before its loop runs: shares of descriptors, catalog,
 * the slice's folder, front.
 */
#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "dash/dash.h"
#include "node/auth/shared_gate.h"
#include "node/auth/stored_version.h"
#include "node/cluster/keys/sync.h"
#include "node/loop/features.h"
#include "node/loop/node_gateways.h"
#include "node/loop/node_parts.h"
#include "node/slice/core/state/cleanings.h"
#include "node/slice/core/state/machine_room.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/descriptors.h"
#include "proto/base/log.h"

static uint32_t dash_descriptors(const struct node *n)
{
    return n->http->https ? DASH_TLS_DESCRIPTORS : 1;
}

void node_share_descriptors(struct node *n)
{
    uint32_t limit = descriptors_raise(DESCRIPTORS_MAX);
    bool dash = (n->roles & NODE_ROLE_DASH) != 0 && n->http->on;

    n->shares =
        (struct descriptor_shares){.rpc = CONNECTIONS_MAX,
                                   .cluster = n->run != NULL ? LINKS_MAX + FEED_DESCRIPTORS_MAX : 0,
                                   .dash = dash ? DASH_CONNECTIONS_MAX * dash_descriptors(n) : 0,
                                   .door = node_gateways_descriptors(n)};
    uint32_t wanted = descriptor_shares_fit(&n->shares, limit);
    descriptors_keep(limit, n->shares.kept);
    if (limit < wanted) {
        fly_log_warn("node.descriptors", F_U64("limit", limit), F_U64("wanted", wanted),
                     F_U64("rpc_connections", n->shares.rpc),
                     F_U64("dash_connections", n->shares.dash / dash_descriptors(n)),
                     F_STR("hint", "raise the hard limit of open files (LimitNOFILE, ulimit -Hn)"));
    }
}

void node_make_catalog(struct node *n)
{
    const struct catalog_config config = {.regions_max = INVENTORY_REGIONS_MAX,
                                          .machines_max = PICTURED_MACHINES_MAX,
                                          .hash_seed = randombytes_random(),
                                          .lease_unknown = node_remember_lease,
                                          .user = n};

    n->catalog_bytes = catalog_size(&config);
    n->catalog_memory = mmap(NULL, n->catalog_bytes, PROT_READ | PROT_WRITE,
                             MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    FLY_CHECK(n->catalog_memory != MAP_FAILED);
    n->catalog = catalog_init(n->catalog_memory, &config);
    node_describe_regions(n);
}

void node_put_regions(const struct node *n, struct dash *dash)
{
    for (uint32_t i = 0; i < catalog_region_count(n->catalog); i++) {
        const struct catalog_region *from = catalog_region_at(n->catalog, i);
        struct picture_region to = {.latitude = from->latitude,
                                    .longitude = from->longitude,
                                    .has_position = from->has_position};
        (void)fly_copy_string(to.code, sizeof to.code, from->code);
        (void)fly_copy_string(to.city, sizeof to.city, from->city);
        (void)fly_copy_string(to.country, sizeof to.country, from->country);
        (void)fly_copy_string(to.status, sizeof to.status, from->status);
        dash_put_region(dash, &to);
    }
}

enum fly_status node_make_slice_dir(struct node *n, struct fly_error *error)
{
    char parent[JOURNAL_DIR_MAX];
    int parent_size = snprintf(parent, sizeof parent, "%s/slices", n->config->state);
    int size =
        snprintf(n->slice_dir, sizeof n->slice_dir, "%s/slices/%06x", n->config->state, n->tag);

    if (parent_size < 0 || size < 0 || (size_t)size >= sizeof n->slice_dir) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "state: the path is too long");
    }
    if ((mkdir(parent, 0700) != 0 && errno != EEXIST) ||
        (mkdir(n->slice_dir, 0700) != 0 && errno != EEXIST)) {
        return fly_error_set(error, FLY_UNAVAILABLE, "%s: %s", n->slice_dir, strerror(errno));
    }
    return FLY_OK;
}

void node_put_machines(struct node *n, const struct slice_state *s)
{
    const struct slice_totals *sum = slice_totals(s);

    streams_snapshot_begin(n->streams, sum->tag);
    for (uint32_t slot = 0; slot < slice_machine_slots(s); slot++) {
        const struct slice_machine *m = slice_machine_at(s, slot);
        struct catalog_machine to = {.cores = m->cores,
                                     .cores_free = machine_cores_free(m),
                                     .extra_millicores_free = machine_extra_millicores(m),
                                     .memory_bytes = m->memory_bytes,
                                     .memory_free_bytes = machine_memory_free(m),
                                     .cordoned = m->cordoned,
                                     .lease_s = m->lease_s,
                                     .booked_s = m->booked_s,
                                     .labels = slice_machine_details(s, slot)->labels,
                                     .address = slice_machine_details(s, slot)->address};
        slice_machine_devices(s, slot, &to.devices);
        struct machine_care care;
        slice_machine_care(s, slot, &care);
        to.care = &care;
        (void)fly_copy_string(to.name, sizeof to.name, m->name);
        (void)fly_copy_string(to.region, sizeof to.region, m->region);
        if (m->name[0] != '\0' && streams_snapshot_put(n->streams, sum->tag, &to) != FLY_OK) {
            fly_log_warn("catalog.full", F_STR("machine", m->name));
        }
    }
    streams_snapshot_end(n->streams, sum->tag, sum->incarnation, sum->seq);
}

static void gate_config(const struct node *n, struct gate_config *out)
{
    *out = (struct gate_config){.issuer_count = n->keys.view.issuer_count,
                                .verify_per_s = VERIFY_PER_S,
                                .verify_burst = VERIFY_BURST};
    _Static_assert(sizeof out->cluster == sizeof n->identity.record.id, "one form of id");
    memcpy(out->cluster, n->identity.record.id, sizeof out->cluster);
    _Static_assert(sizeof out->issuers == sizeof n->keys.view.issuers, "room for all keys");
    memcpy(out->issuers, n->keys.view.issuers, sizeof out->issuers);
    randombytes_buf(out->hash_key, sizeof out->hash_key);
}

void node_make_gate(struct node *n)
{
    struct gate_config config;

    gate_config(n, &config);
    n->gate = shared_gate_create(&config);
}

void node_make_hosts(struct node *n)
{
    const bool shows = (n->roles & (NODE_ROLE_EDGE | NODE_ROLE_DASH)) != 0;
    const struct hosts_config hosts = {.directory = &n->directory,
                                       .links = shows ? n->links : NULL,
                                       .own = n->hooks->describe_host,
                                       .user = n};

    n->hosts = hosts_create(&hosts);
}

static bool is_missing(void *user, const struct peers_member *m)
{
    const struct node *n = user;

    return n->gossip != NULL && missing_is(&n->forgotten_members, m, &n->directory, n->keys.store);
}

static bool misses_members(void *user)
{
    const struct node *n = user;

    for (uint32_t i = 0; n->gossip != NULL && i < peers_count(n->peers); i++) {
        if (is_missing(user, peers_at(n->peers, i))) {
            return true;
        }
    }
    return false;
}

void node_make_front(struct node *n, front_lead *lead)
{
    const bool nng = n->links != NULL && (n->roles & NODE_ROLE_EDGE) != 0 &&
                     strcmp(n->config->placement_transport, "nng") == 0;
    const struct router_config router = {.tag = n->tag,
                                         .identity = nng ? &n->identity : NULL,
                                         .mailbox = &n->mailbox,
                                         .directory = &n->directory,
                                         .links = n->links,
                                         .seen = n->seen,
                                         .run = n->hooks->prepare_program,
                                         .user = n};
    struct front_config config = {.identity = &n->identity,
                                  .node_name = n->name,
                                  .state = n->config->state,
                                  .roles = n->roles,
                                  .tag = n->tag,
                                  .root_tag = n->identity.record.root_tag,
                                  .catalog = n->catalog,
                                  .directory = &n->directory,
                                  .streams = n->streams,
                                  .router = router_create(&router),
                                  .links = n->links,
                                  .seen = n->seen,
                                  .peers = n->peers,
                                  .hooks = n->hooks,
                                  .misses_members = misses_members,
                                  .is_missing = is_missing,
                                  .defer = node_handover_retries,
                                  .etcd = &n->etcd,
                                  .lead = lead,
                                  .agent_user = n,
                                  .reads_per_s = n->run != NULL ? n->run->reads_per_s : 0,
                                  .changes_per_s = n->run != NULL ? n->run->changes_per_s : 0,
                                  .log_requests = strcmp(n->config->log_requests, "on") == 0,
                                  .strict = n->run != NULL && n->run->strict};

    gate_config(n, &config.gate);
    n->router = config.router;
    config.find_method = node_find_method;
    config.dispatch = front_call;
    config.keys = &n->keys.view;
    config.key_store = n->keys.store;
    config.contacts = n->keys.sync != NULL ? key_sync_contacts(n->keys.sync) : NULL;
    config.hosts = n->hosts;
    config.settings = n->config;
    config.shared_gate = n->gate;
    PLATFORM_CALL(n->hooks, configure_front, n, &config);
    n->front = front_create(&config);
    n->directory.version = stored_version_get(n->front);
}

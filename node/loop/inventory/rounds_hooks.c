/* rounds_hooks - gives node/slice/rounds.h the facts of this node, and its slices. */
#include "node/cluster_file/cluster_file.h"
#include "node/ledger/ledger_sync.h"
#include "node/ledger/retired.h"
#include "node/loop/cluster/parts.h"
#include "node/loop/inventory/survey.h"
#include "node/server/feature.h"
#include "node/server/handler.h"
#include "proto/base/log.h"

/* --- a slice --- */

static struct owner *owner_of(void *host)
{
    return host_owner(host);
}

static struct owner *ready_owner_of(void *host)
{
    return host_ready_owner(host);
}

static const struct slice_state *state_of(void *host)
{
    return host_state(host);
}

static void call_owner(void *host, const struct owner_call *call, struct owner_now now)
{
    host_call(host, call, now);
}

static void keep_known(void *host, const char *dir, const struct inventory_known *known)
{
    struct inventory_known before = {0};
    struct fly_error error;

    (void)host;
    (void)inventory_known_read(dir, &before, &error);
    if (inventory_known_write(dir, &before, known, &error) != FLY_OK) {
        fly_log_warn("inventory.not_kept", F_STR("error", error.text),
                     F_STR("effect", "a renamed machine will be treated as a new machine"));
    }
    inventory_known_fini(&before);
}

/* --- the node --- */

static struct front *front_of(void *node)
{
    return ((struct node *)node)->front;
}

static struct rounds_file read_file(void *node)
{
    const struct cluster_file file = cluster_file_get(front_of(node));

    return (struct rounds_file){file.version, file.rows, file.count, file.current, file.authors};
}

static bool has_host_data(void *node)
{
    const struct node *n = node;

    return PLATFORM_ASK(n->hooks, has_host_data, n);
}

static void list_peers(void *node, struct assign_peers *out)
{
    front_ledger_peers(front_of(node), out);
}

static enum slice_tenure tenure(void *node, uint32_t slice)
{
    return front_ledger_is_retired(front_of(node), slice) ? SLICE_RETIRED
           : front_ledger_is_peer(front_of(node), slice)  ? SLICE_OF_PEER
                                                          : SLICE_ABANDONED;
}

static struct other_slices survey(void *node, uint32_t own, int64_t now_ms)
{
    return survey_slices(node, own, now_ms);
}

static bool may_answer(void *node, uint32_t slice)
{
    const struct node *n = node;
    const struct gossip_member *home = directory_host(&n->directory, slice);
    const struct gossip_member *leader = directory_owner(&n->directory, slice);

    return !streams_complete(n->streams) || (home != NULL && home->state == GOSSIP_ALIVE) ||
           (leader != NULL && leader->state == GOSSIP_ALIVE);
}

static void confirm_file(void *node)
{
    cluster_file_confirm(front_of(node));
}

static void refresh_events(void *node)
{
    struct node *n = node;

    n->inventory_refresh = streams_refresh(n->streams);
}

static void read_known(void *node, struct inventory_known *out)
{
    struct fly_error error;

    if (inventory_known_read(((struct node *)node)->inventory.state, out, &error) != FLY_OK) {
        fly_log_warn("inventory.not_kept", F_STR("error", error.text));
    }
}

void node_rounds_attach(struct node *n, struct rounds *a, uint32_t tag, struct host *host)
{
    static const struct rounds_hooks hooks = {.file = read_file,
                                              .has_host_data = has_host_data,
                                              .peers = list_peers,
                                              .tenure = tenure,
                                              .survey = survey,
                                              .may_answer = may_answer,
                                              .confirm_file = confirm_file,
                                              .refresh_events = refresh_events,
                                              .read_known = read_known};

    n->rounds_node = (struct rounds_node){.hooks = &hooks,
                                          .user = n,
                                          .slice = n->tag,
                                          .inventory = &n->inventory,
                                          .exchange = front_ledger_exchange(n->front),
                                          .catalog = n->catalog,
                                          .in_cluster = n->run != NULL};
    a->node = &n->rounds_node;
    a->tag = tag;
    a->slice = (struct slice_access){.user = host,
                                     .owner = owner_of,
                                     .ready_owner = ready_owner_of,
                                     .state = state_of,
                                     .call = call_owner,
                                     .keep_known = keep_known};
}

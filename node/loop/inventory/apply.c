/* apply - runs node/slice/rounds.h for each slice that this node leads. */
#include "node/cluster_file/cluster_file.h"
#include "node/ledger/ledger_sync.h"
#include "node/loop/cluster/parts.h"
#include "node/server/handler.h"
#include "proto/model/cluster_version.h"

static void apply(struct node *n, struct rounds *a, struct owner_now now)
{
    const bool was_bidding = a->bidding;

    a->lists_devices = cluster_version_has(n->directory.version, CHANGE_DEVICE_LISTS);
    rounds_tick(a, now);
    n->inventory_applied = n->applying.has_applied;
    if (a->bidding != was_bidding) {
        node_judge_slices(n, now);
    }
}

void node_inventory_turn(struct node *n, bool may_change, struct owner_now now)
{
    struct rounds *a = &n->applying;

    node_rounds_attach(n, a, n->tag, n->host);
    a->runs = may_change && n->phase < DRAINING &&
              (a->has_applied || a->state != ROUNDS_DUE || node_settle_host_name(n, now.boot_ms));
    apply(n, a, now);
    for (size_t i = 0; i < STANDBYS_MAX && n->standby_count > 0; i++) {
        struct standby *s = &n->standbys[i];
        if (!s->leads) {
            node_stand_in_end(n, s);
            continue;
        }
        s->rows->applying.runs = n->phase == SERVING && host_owner(s->host) != NULL &&
                                 cluster_file_get(n->front).version != 0;
        apply(n, &s->rows->applying, now);
    }
    const uint64_t stand_ins = ledger_kind_version(front_ledger(n->front), LEDGER_STAND_IN);
    if (n->stand_ins_judged != stand_ins) {
        n->stand_ins_judged = stand_ins;
        n->look_ms = 0;
    }
}

int64_t node_inventory_deadline(const struct node *n)
{
    int64_t due_ms = rounds_deadline(&n->applying);

    for (size_t i = 0; i < STANDBYS_MAX && n->standby_count > 0; i++) {
        if (n->standbys[i].leads) {
            due_ms = earlier_ms(due_ms, rounds_deadline(&n->standbys[i].rows->applying));
        }
    }
    return due_ms;
}

void node_inventory_new_owner(struct node *n)
{
    rounds_new_owner(&n->applying, host_shares(n->host));
}

void node_inventory_fini(struct node *n)
{
    fences_fini(&n->fences);
    reconcile_end(&n->reconcile);
    assignment_fini(&n->applying.assignment);
    inventory_fini(&n->reload.next);
    inventory_fini(&n->inventory);
}

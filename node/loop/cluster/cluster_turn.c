/* cluster_turn - the cluster's part of each turn of the event loop, and of the shutdown. */
#include "node/loop/cluster/parts.h"

enum { LOOK_MS = 500 };

void node_cluster_turn(struct node *n, struct owner_now now)
{
    atomic_fetch_add(&n->beat, 1);
    if (n->run == NULL) {
        (void)node_version_turn(n, true);
        return;
    }
    streams_tick(n->streams, now.boot_ms);
    node_publish(n, now);
    node_forget_turn(n, now.boot_ms);
    if (node_version_turn(n, now.boot_ms >= n->look_ms) && n->gossip != NULL) {
        node_members(n, now); /* further members may be too old now */
    }
    /* a slice that somebody told of may have any machine, until its owner has answered */
    if (now.boot_ms >= n->look_ms || n->streams_judged != streams_version(n->streams)) {
        n->streams_judged = streams_version(n->streams);
        n->look_ms = now.boot_ms + LOOK_MS - node_into_round_ms(now, LOOK_MS);
        node_judge_slices(n, now);
        node_handover_look(n, now.boot_ms);
        node_warn_of_missing_store(n, now.boot_ms);
        node_standby_look(n, now.boot_ms);
        if (n->seating != NULL) {
            seating_turn(n->seating, n->phase == SERVING, now.boot_ms);
        }
        event_feed_log_refused(&n->feed, n->streams, now.boot_ms, false);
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

    for (size_t i = 0; i <= STANDBYS_MAX && n->feed.publisher != NULL; i++) {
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
    event_feed_log_refused(&n->feed, n->streams, 0, true);
    admitting_destroy(n->admitting);
    n->admitting = NULL;
    renewing_destroy(n->renewing);
    n->renewing = NULL;
    node_keys_stop(n);
    if (n->gossip != NULL) {
        gossip_thread_destroy(n->gossip, true);
        n->gossip = NULL;
    }
    event_feed_close(&n->feed);
    if (n->peers_file != NULL) {
        peers_file_destroy(n->peers_file, n->peers, n->seen);
        n->peers_file = NULL;
    }
}

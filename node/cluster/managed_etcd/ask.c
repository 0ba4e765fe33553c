/* ask - etcd and other nodes are asked, one thing at a time. */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/council.rpc.h"
#include "node/cluster/managed_etcd/roster.h"
#include "node/cluster/managed_etcd/seating_parts.h"
#include "proto/base/log.h"

enum { ASK_MS = 4000, LEAVE_ASK_MS = 700, LEAVE_PAUSE_MS = 100 };

static void begin(struct seating *s, enum seating_asks what, int64_t now_ms)
{
    s->asks = what;
    /* what a member was asked while it had no leader it never answers */
    s->asks_until_ms = now_ms + (s->leaves ? LEAVE_ASK_MS : ASK_MS) +
                       directory_peer_allowance_ms(s->config.directory);
}

static void done(struct seating *s, int64_t pause_ms)
{
    s->asks = SEATING_IDLE;
    s->next_ms = host_now().boot_ms + (s->leaves && pause_ms > 0 ? LEAVE_PAUSE_MS : pause_ms);
}

void ask_give_up(struct seating *s, int64_t now_ms)
{
    if (s->asks != SEATING_IDLE && now_ms >= s->asks_until_ms) {
        etcd_drop(s->etcd, s);
        if (!s->leaves) { /* while logs are at home nobody else finds a member silent */
            etcd_move_on(s->etcd);
        }
        done(s, 0);
    }
}

static void on_changed(void *user, enum fly_status status, const char *text, struct fly_bytes reply)
{
    struct seating *s = user;

    (void)reply;
    if (status != FLY_OK) { /* a member that still learns, or no majority: it is tried again */
        fly_log_debug("council.refused", F_STR("error", text));
    }
    s->listed_ms = INT64_MIN;
    done(s, status == FLY_OK ? 0 : SEATING_STEP_MS);
}

void ask_change(struct seating *s, const char *path, struct fly_bytes request, int64_t now_ms)
{
    begin(s, SEATING_CHANGES, now_ms);
    etcd_call(s->etcd, path, request, on_changed, s);
}

/* A member that was removed while it was cut off still lists the former voters, and needs no quorum
 * to answer. Its list would make the node give up the store's only copy. */
static bool trusts_list(const struct seating *s)
{
    return !own_member_is_alone(s) || s->uses_own_member || seats_others_have_quorum(s);
}

static void on_listed(void *user, enum fly_status status, const char *text, struct fly_bytes reply)
{
    struct seating *s = user;
    struct council_member members[COUNCIL_SEATS_MAX + 1];
    size_t count = 0;

    (void)text;
    const bool is_told = status == FLY_OK && trusts_list(s);
    if (is_told && roster_read(reply, members, &count)) {
        if (count != s->member_count ||
            memcmp(members, s->members, count * sizeof members[0]) != 0) {
            memcpy(s->members, members, count * sizeof members[0]);
            s->member_count = count;
            s->strange_ms = host_now().boot_ms;
        }
        s->listed_ms = host_now().boot_ms;
        s->list_is_fresh = true;
    } else {
        etcd_move_on(s->etcd); /* a learner lists nobody, and is promoted only by who has a list */
    }
    done(s, is_told ? 0 : SEATING_STEP_MS);
}

void ask_list(struct seating *s, int64_t now_ms)
{
    begin(s, SEATING_LISTS, now_ms);
    etcd_call(s->etcd, ROSTER_LIST, (struct fly_bytes){.size = 0}, on_listed, s);
}

static void on_told(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct seating *s = user;

    (void)context;
    if (reply->status != FLY_OK) {
        fly_log_warn("council.refused", F_STR("error", reply->text));
    }
    if (s->asks == SEATING_TELLS) {
        done(s, SEATING_STEP_MS);
    }
    rpc_reply_fini(reply);
}

void ask_sit(struct seating *s, const struct council_node *node, uint32_t seat, int64_t now_ms)
{
    Fly__V1__SitRequest q = FLY__V1__SIT_REQUEST__INIT;
    char text[ROSTER_TEXT_SIZE] = "";
    struct fly_error error;

    if (seat != 0) {
        roster_text(s->members, s->member_count, text);
    }
    if (node_id_equal(&node->id, &s->config.node)) {
        if (member_sit(s->member, seat, text, false, &error) != FLY_OK) {
            s->unfit_ms = now_ms + SEATING_UNFIT_MS;
            fly_log_warn("council.refused", F_STR("error", error.text));
        }
        done(s, SEATING_STEP_MS);
        return;
    }
    q.seat = seat;
    q.members = text;
    q.store = council_rank(s->store);
    if (links_call(s->config.links, &node->id, &rpc_council_sit, &q.base,
                   &(struct rpc_call_options){.timeout_ms = ASK_MS}, now_ms, on_told, s,
                   0) == FLY_OK) {
        begin(s, SEATING_TELLS, now_ms);
    } else {
        done(s, SEATING_STEP_MS);
    }
}

#include "node/cluster/managed_etcd/upkeep.h"

#include <stdlib.h>

#include "kv.pb-c.h"
#include "node/cluster/managed_etcd/member_disk.h"
#include "node/cluster/managed_etcd/roster.h"
#include "node/cluster/managed_etcd/seating_parts.h"
#include "node/cluster/managed_etcd/upkeep_plan.h"
#include "node/etcd/h2.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

enum {
    ROUND_MS = 5000,
    CALL_MS = 5000,
    LOCK_LEASE = 0x666c79, /* etcd grants a lease id only once at a time, which makes it a lock */
    LOCK_SECONDS = 300,
    RECOUNT_SECONDS = 2, /* a lease's grant and expiry both commit, and add no revision */
};

enum step { IDLE, STATUS, COMPACT, RECOUNT, LIST, SURVEY, LOCK, DEFRAGMENT, UNLOCK };

static const char *const paths[] = {
    [STATUS] = "/etcdserverpb.Maintenance/Status",
    [COMPACT] = "/etcdserverpb.KV/Compact",
    [RECOUNT] = "/etcdserverpb.Lease/LeaseGrant",
    [LIST] = ROSTER_LIST,
    [SURVEY] = "/etcdserverpb.Maintenance/Status",
    [LOCK] = "/etcdserverpb.Lease/LeaseGrant",
    [DEFRAGMENT] = "/etcdserverpb.Maintenance/Defragment",
    [UNLOCK] = "/etcdserverpb.Lease/LeaseRevoke",
};

struct upkeep {
    struct upkeep_config config;
    struct upkeep_plan plan;
    struct h2 *h2;  /* of the call in progress; NULL: none */
    enum step step; /* of that call */
    enum step next;
    int64_t began_ms;
    uint8_t request[32]; /* at most two integers */
    struct council_member members[COUNCIL_SEATS_MAX + 1];
    size_t member_count;
    size_t surveyed; /* index into members */
    struct upkeep_status answers[COUNCIL_SEATS_MAX + 2];
    size_t answer_count;
};

static int64_t now_ms(const struct upkeep *u)
{
    return (int64_t)uv_now(u->config.loop);
}

static bool add_status(struct upkeep *u, struct fly_bytes reply)
{
    Etcdserverpb__StatusResponse *r =
        etcdserverpb__status_response__unpack(NULL, reply.size, reply.data);
    const bool valid = r != NULL && r->header != NULL;

    if (valid) {
        u->answers[u->answer_count++] = (struct upkeep_status){.id = r->header->member_id,
                                                               .leader = r->leader,
                                                               .committed = r->raftindex,
                                                               .applied = r->raftappliedindex,
                                                               .revision = r->header->revision,
                                                               .file_bytes = r->dbsize,
                                                               .used_bytes = r->dbsizeinuse,
                                                               .learner = r->islearner};
    }
    etcdserverpb__status_response__free_unpacked(r, NULL);
    return valid;
}

static enum step survey_from(struct upkeep *u, size_t at)
{
    u->surveyed = at + (at < u->member_count && u->members[at].id == u->answers[0].id);
    if (u->surveyed < u->member_count) {
        return SURVEY;
    }
    const int64_t free_bytes = member_disk_free(member_dir(u->config.member));
    if (upkeep_may_defragment(u->answers, u->answer_count, u->member_count, free_bytes)) {
        return LOCK;
    }
    fly_log_debug("member.defragment_postponed", F_U64("members", u->member_count),
                  F_I64("disk_free_bytes", free_bytes));
    return IDLE;
}

static enum step after_success(struct upkeep *u, struct fly_bytes reply)
{
    static const enum step first[] = {[UPKEEP_WAIT] = IDLE,
                                      [UPKEEP_COMPACT] = COMPACT,
                                      [UPKEEP_RECOUNT] = RECOUNT,
                                      [UPKEEP_DEFRAGMENT] = LIST};

    switch (u->step) {
    case STATUS:
        u->answer_count = 0;
        return add_status(u, reply) ? first[upkeep_next(&u->plan, u->answers, now_ms(u))] : IDLE;
    case LIST:
        return roster_read(reply, u->members, &u->member_count) ? survey_from(u, 0) : IDLE;
    case SURVEY:
        return add_status(u, reply) ? survey_from(u, u->surveyed + 1) : IDLE;
    case LOCK:
        return DEFRAGMENT;
    case DEFRAGMENT:
        fly_log_info("member.defragmented", F_I64("file_bytes", u->answers[0].file_bytes),
                     F_I64("used_bytes", u->answers[0].used_bytes),
                     F_I64("took_ms", now_ms(u) - u->began_ms));
        return UNLOCK;
    case IDLE:
    case COMPACT:
    case RECOUNT:
    case UNLOCK:
        break;
    }
    return IDLE;
}

static void on_opened(void *user)
{
    (void)user; /* h2_adopt calls this before it returns the connection */
}

static void send_request(struct upkeep *u)
{
    Etcdserverpb__CompactionRequest compact = ETCDSERVERPB__COMPACTION_REQUEST__INIT;
    Etcdserverpb__LeaseGrantRequest grant = ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
    Etcdserverpb__LeaseRevokeRequest unlock = ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;
    size_t size = 0;

    if (u->step == COMPACT) {
        compact.revision = u->plan.compacted;
        size = protobuf_c_message_pack(&compact.base, u->request);
    } else if (u->step == LOCK || u->step == RECOUNT) {
        grant.id = u->step == LOCK ? LOCK_LEASE : 0;
        grant.ttl = u->step == LOCK ? LOCK_SECONDS : RECOUNT_SECONDS;
        size = protobuf_c_message_pack(&grant.base, u->request);
    } else if (u->step == UNLOCK) {
        unlock.id = LOCK_LEASE;
        size = protobuf_c_message_pack(&unlock.base, u->request);
    }
    h2_call(u->h2, paths[u->step], (struct fly_bytes){u->request, size}, 1);
}

static void on_answered(void *user, uint64_t id, enum fly_status status, const char *text,
                        struct fly_bytes reply)
{
    struct upkeep *u = user;

    (void)id;
    if (u->config.member == NULL) {
        return;
    }
    if (status == FLY_OK) {
        u->next = after_success(u, reply);
    } else if (u->step == DEFRAGMENT) { /* the lock stays until it expires */
        fly_log_warn("member.defragment_failed", F_STR("error", text));
    }
    h2_close(u->h2, "the call has ended");
}

static void on_closed(void *user, const struct fly_error *why)
{
    struct upkeep *u = user;

    (void)why;
    u->h2 = NULL;
}

static int dial_surveyed(const struct upkeep *u)
{
    const struct council_member *wanted = &u->members[u->surveyed];
    const struct gossip_member *m = NULL;

    for (unsigned at = 0; (m = seats_at(u->config.directory, at)) != NULL; at++) {
        if (m->meta.seat == wanted->seat && council_is_node(&wanted->node, &m->credential.id)) {
            return u->config.dial(u->config.user, at);
        }
    }
    return -1;
}

void upkeep_turn(struct upkeep *u)
{
    static const struct h2_hooks hooks = {
        .opened = on_opened, .answered = on_answered, .closed = on_closed};
    const struct member *member = u->config.member;
    const int64_t elapsed_ms = now_ms(u) - u->began_ms;

    if (u->h2 != NULL) {
        if (elapsed_ms >= (u->step == DEFRAGMENT ? LOCK_SECONDS * 1000 : CALL_MS)) {
            h2_close(u->h2, "the etcd member is not responding");
        }
        return;
    }
    if (member_seat(member) == 0 || (u->next == IDLE && elapsed_ms < ROUND_MS)) {
        return;
    }
    member_disk_rotate_log(member_dir(member));
    u->step = u->next == IDLE ? STATUS : u->next;
    u->next = IDLE;
    u->began_ms = now_ms(u);
    const int fd = u->step == SURVEY ? dial_surveyed(u)
                                     : member_reach(member, member_seat(member), WIRE_CLIENT);
    if (fd >= 0) {
        u->h2 = h2_adopt(u->config.loop, fd, &hooks, u);
        send_request(u);
    }
}

struct upkeep *upkeep_create(const struct upkeep_config *config)
{
    struct upkeep *u = calloc(1, sizeof *u);

    FLY_CHECK(u != NULL);
    u->config = *config;
    return u;
}

void upkeep_stop(struct upkeep *u)
{
    u->config.member = NULL;
    if (u->h2 != NULL) {
        h2_close(u->h2, "the node is stopping");
    }
}

void upkeep_destroy(struct upkeep *u)
{
    free(u);
}

/*
 * holders - the other nodes that hold the cluster's keys, and the exchange of the record with them.
 *
 * The record contains the repository's password, so it travels only in a reply to a caller that has
 * proved that it holds the keys. A node that hears of a newer version calls back.
 */
#include <string.h>

#include "fly/v1/backup_nodes.rpc.h"
#include "node/auth/key_holder.h"
#include "node/backup/parts.h"
#include "node/server/forward.h"
#include "proto/base/clock.h"
#include "proto/model/software.h"

enum { EXCHANGE_MS = 10000, IDLE_EXCHANGE_MS = 60000, RETRY_MS = 250, CALL_MS = 5000 };
enum { AWAIT_MS = 10000 }; /* for the first answer of a node that is alive but silent */

static const struct gossip_member *member_of(const struct backups *b, const struct backup_holder *h)
{
    const struct gossip_member *m =
        h->listed ? directory_member(b->f->config.directory, &h->id) : NULL;

    return m != NULL && directory_serves(m) && m->generation == h->generation ? m : NULL;
}

/* NULL: the table is full. */
static struct backup_holder *find_or_add(struct backups *b, const struct gossip_member *m,
                                         int64_t now_ms)
{
    struct backup_holder *vacant = NULL;

    for (size_t i = 0; i < BACKUP_HOLDERS_MAX; i++) {
        struct backup_holder *h = &b->holders[i];
        if (h->listed && h->generation == m->generation &&
            node_id_equal(&h->id, &m->credential.id)) {
            return h;
        }
        vacant = vacant == NULL && !h->listed && !h->calling ? h : vacant;
    }
    if (vacant != NULL) {
        *vacant = (struct backup_holder){.id = m->credential.id,
                                         .generation = m->generation,
                                         .listed = true,
                                         .awaited_until_ms = now_ms + AWAIT_MS};
    }
    return vacant;
}

static Fly__V1__BackupExchange own_versions(const struct backups *b)
{
    Fly__V1__BackupExchange x = FLY__V1__BACKUP_EXCHANGE__INIT;

    x.issuer_proof = (ProtobufCBinaryData){sizeof b->f->issuer_proof, b->f->issuer_proof};
    x.settings_ms = backup_settings_version(b->settings);
    x.report_ms = backup_report_version(b->report);
    x.busy = b->busy;
    return x;
}

static bool is_newer(const Fly__V1__BackupExchange *a, const Fly__V1__BackupExchange *b)
{
    return a->settings_ms > b->settings_ms || a->report_ms > b->report_ms;
}

static void note(struct backup_holder *h, const Fly__V1__BackupExchange *x)
{
    h->proved = true;
    h->busy = x->busy;
    h->settings_ms = x->settings_ms;
    h->report_ms = x->report_ms;
}

void backup_serve_exchange(struct front *f, const struct front_request *in)
{
    struct backups *b = backups_of(f);
    const Fly__V1__BackupExchange *q = in->message;
    const struct peer *peer = rpc_call_peer(in->call);
    const struct node_id *caller = &peer->node.id;
    const struct gossip_member *m = directory_member(f->config.directory, caller);
    Fly__V1__BackupExchange reply = FLY__V1__BACKUP_EXCHANGE__INIT;
    Fly__V1__BackupRecord record = FLY__V1__BACKUP_RECORD__INIT;

    if (f->issues && key_holder_proof_valid(f, caller, q->issuer_proof)) {
        struct backup_holder *h = m != NULL ? find_or_add(b, m, in->now.boot_ms) : NULL;
        reply = own_versions(b);
        record.settings = b->settings;
        record.report = b->report;
        reply.record = is_newer(&reply, q) ? &record : NULL;
        if (h != NULL) {
            note(h, q);
            h->due_ms = is_newer(q, &reply) ? 0 : h->due_ms;
            h->awaited_until_ms = is_newer(q, &reply) ? in->now.boot_ms + AWAIT_MS : 0;
            b->look_ms = b->due_ms = 0;
        }
    }
    rpc_call_reply(in->call, &reply.base);
}

static void on_reply(void *user, uint64_t index, struct rpc_reply *reply)
{
    struct backups *b = user;
    struct backup_holder *h = &b->holders[index];
    const Fly__V1__BackupExchange *x = (const Fly__V1__BackupExchange *)reply->message;

    h->calling = false;
    if (reply->status == FLY_OK) {
        h->proved = key_holder_proof_valid(b->f, &h->id, x->issuer_proof);
        h->awaited_until_ms = 0;
    } else {
        h->due_ms = fly_clock_boot_ms() + (int64_t)4 * RETRY_MS;
    }
    if (reply->status == FLY_OK && h->proved) {
        note(h, x);
        if (x->record != NULL) {
            backup_record_merge(b, x->record->settings, x->record->report);
        }
    }
    b->look_ms = b->due_ms = 0;
    rpc_reply_fini(reply);
}

static void call(struct backups *b, size_t index, int64_t now_ms)
{
    struct backup_holder *h = &b->holders[index];
    const Fly__V1__BackupExchange q = own_versions(b);
    const struct remote_call remote = {.to = member_of(b, h),
                                       .method = &rpc_backup_nodes_exchange,
                                       .request = &q.base,
                                       .timeout_ms = CALL_MS};

    h->calling = front_send(b->f, &remote, on_reply, b, index);
    h->due_ms = now_ms + (!h->calling                         ? RETRY_MS
                          : b->settings != NULL || !h->proved ? EXCHANGE_MS
                                                              : IDLE_EXCHANGE_MS);
}

void backup_holders_turn(struct backups *b, int64_t now_ms)
{
    const struct directory *d = b->f->config.directory;

    for (size_t i = 0; i < BACKUP_HOLDERS_MAX; i++) {
        b->holders[i].listed = member_of(b, &b->holders[i]) != NULL;
    }
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (!m->self && (m->credential.roles & NODE_ROLE_ADMIT) != 0 && directory_serves(m) &&
            m->meta.software >= SOFTWARE_APPS) {
            (void)find_or_add(b, m, now_ms);
        }
    }
    for (size_t i = 0; i < BACKUP_HOLDERS_MAX; i++) {
        struct backup_holder *h = &b->holders[i];
        if (h->listed && !h->calling && h->due_ms <= now_ms) {
            call(b, i, now_ms);
        }
        if (h->listed && !h->calling && h->due_ms < b->due_ms) {
            b->due_ms = h->due_ms;
        }
    }
}

void backup_holders_notify(struct backups *b)
{
    for (size_t i = 0; i < BACKUP_HOLDERS_MAX; i++) {
        b->holders[i].due_ms = 0;
    }
    b->look_ms = b->due_ms = 0;
}

const char *backup_busy_node(const struct backups *b)
{
    for (size_t i = 0; i < BACKUP_HOLDERS_MAX; i++) {
        const struct gossip_member *m = member_of(b, &b->holders[i]);
        if (m != NULL && b->holders[i].proved && b->holders[i].busy) {
            return m->credential.name;
        }
    }
    return b->busy ? b->f->config.node_name : NULL;
}

struct backup_view backup_holders_view(const struct backups *b, int64_t now_ms)
{
    const struct node_id *own = &b->f->config.identity->credential.id;
    struct backup_view v = {.settings = b->settings,
                            .report = b->report,
                            .node = b->f->config.node_name,
                            .holders = 1,
                            .informed = true,
                            .busy = backup_busy_node(b) != NULL};

    for (size_t i = 0; i < BACKUP_HOLDERS_MAX; i++) {
        const struct backup_holder *h = &b->holders[i];
        if (member_of(b, h) != NULL) {
            v.informed = v.informed && now_ms >= h->awaited_until_ms;
            v.holders += h->proved;
            v.rank += h->proved && memcmp(h->id.bytes, own->bytes, sizeof own->bytes) < 0;
        }
    }
    return v;
}

const struct gossip_member *backup_holder_named(const struct backups *b, const char *name)
{
    for (size_t i = 0; i < BACKUP_HOLDERS_MAX; i++) {
        const struct gossip_member *m = member_of(b, &b->holders[i]);
        if (m != NULL && b->holders[i].proved && strcmp(m->credential.name, name) == 0) {
            return m;
        }
    }
    return NULL;
}

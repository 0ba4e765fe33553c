/*
 * holders - the exchange of the backup record with the other nodes that hold the cluster's keys.
 *
 * The record contains the repository's password, so it travels only in a reply to a caller that has
 * proved that it holds the keys. A node that hears of a newer version calls back.
 */
#include "fly/v1/backup_nodes.rpc.h"
#include "node/platform/backup/parts.h"

enum { EXCHANGE_MS = 10000, IDLE_EXCHANGE_MS = 60000, CALL_MS = 5000 };

static Fly__V1__BackupExchange own_versions(const struct backups *b)
{
    Fly__V1__BackupExchange x = FLY__V1__BACKUP_EXCHANGE__INIT;

    x.issuer_proof = holder_own_proof(b->f);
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
    h->busy = x->busy;
    h->settings_ms = x->settings_ms;
    h->report_ms = x->report_ms;
}

void backup_serve_exchange(struct front *f, const struct front_request *in)
{
    struct backups *b = backups_of(f);
    const Fly__V1__BackupExchange *q = in->message;
    Fly__V1__BackupExchange reply = FLY__V1__BACKUP_EXCHANGE__INIT;
    Fly__V1__BackupRecord record = FLY__V1__BACKUP_RECORD__INIT;
    size_t index = 0;

    if (holder_is_caller(f, in->call, q->issuer_proof)) {
        reply = own_versions(b);
        record.settings = b->settings;
        record.report = b->report;
        reply.record = is_newer(&reply, q) ? &record : NULL;
        if (holder_exchange_heard(&b->exchange, in->call, is_newer(q, &reply), in->now.boot_ms,
                                  &index)) {
            note(&b->holders[index], q);
            b->look_ms = b->due_ms = 0;
        }
    }
    rpc_call_reply(in->call, &reply.base);
}

static int64_t interval_ms(const struct front *f, bool proved)
{
    return backups_of(f)->settings != NULL || !proved ? EXCHANGE_MS : IDLE_EXCHANGE_MS;
}

static const ProtobufCMessage *make_request(struct front *f, size_t index, struct pool *pool)
{
    Fly__V1__BackupExchange *q = pool_take(pool, 1, sizeof *q);

    (void)index;
    *q = own_versions(backups_of(f));
    return &q->base;
}

static ProtobufCBinaryData proof_in(const ProtobufCMessage *reply)
{
    return ((const Fly__V1__BackupExchange *)reply)->issuer_proof;
}

static void take_reply(struct front *f, size_t index, const ProtobufCMessage *reply)
{
    struct backups *b = backups_of(f);
    const Fly__V1__BackupExchange *x = (const Fly__V1__BackupExchange *)reply;

    if (x != NULL) {
        note(&b->holders[index], x);
        if (x->record != NULL) {
            backup_record_merge(b, x->record->settings, x->record->report);
        }
    }
    b->look_ms = b->due_ms = 0;
}

void backup_holders_init(struct backups *b)
{
    static const struct exchange_kind kind = {.method = &rpc_backup_nodes_exchange,
                                              .timeout_ms = CALL_MS,
                                              .retries = true,
                                              .interval_ms = interval_ms,
                                              .request = make_request,
                                              .proof = proof_in,
                                              .reply = take_reply};

    holder_exchange_init(&b->exchange, b->f, &kind, b->holders, sizeof b->holders[0]);
}

void backup_holders_turn(struct backups *b, int64_t now_ms)
{
    const int64_t due_ms = holder_exchange_turn(&b->exchange, now_ms);

    b->due_ms = earlier_ms(b->due_ms, due_ms);
}

void backup_holders_notify(struct backups *b)
{
    holder_exchange_hurry(&b->exchange);
    b->look_ms = b->due_ms = 0;
}

const char *backup_busy_node(const struct backups *b)
{
    for (size_t i = 0; i < HOLDERS_MAX; i++) {
        const struct gossip_member *m = b->holders[i].busy ? holder_member(b->f, i) : NULL;
        if (m != NULL) {
            return m->credential.name;
        }
    }
    return b->busy ? b->f->config.node_name : NULL;
}

struct backup_view backup_holders_view(const struct backups *b, int64_t now_ms)
{
    const struct holders_view holders = holders_view(b->f, now_ms);

    return (struct backup_view){.settings = b->settings,
                                .report = b->report,
                                .held_ms = now_ms - b->taken_ms,
                                .node = b->f->config.node_name,
                                .rank = holders.rank,
                                .holders = holders.count,
                                .informed = holders.informed,
                                .busy = backup_busy_node(b) != NULL};
}

/* worker_methods - what a backup's worker needs beyond the methods that users call. */
#include <string.h>

#include "fly/v1/backup_nodes.rpc.h"
#include "node/apps/apps.h"
#include "node/domains/push.h"
#include "node/domains/view.h"
#include "node/server/forward.h"
#include "node/server/front_round.h"

enum { QUESTION_MAX = 512, PART_MS = 15000 };

static void refuse(struct rpc_call *call, enum fly_status status, const char *text)
{
    front_refuse(call, status, FLY__V1__REASON__REASON_NONE, status == FLY_UNAVAILABLE, NULL, "%s",
                 text);
}

/* --- files of releases --- */

static void on_part(void *user, uint64_t ticket, const struct agent_told *told)
{
    struct front *f = user;
    struct rpc_call *call = front_slot_give(&f->served, ticket);
    Fly__V1__LayerReply reply = FLY__V1__LAYER_REPLY__INIT;

    if (call != NULL && told->error.status != FLY_OK) {
        refuse(call, told->error.status, told->error.text);
    } else if (call != NULL) {
        reply.size = told->have;
        reply.bytes =
            (ProtobufCBinaryData){told->bytes.size, (uint8_t *)(uintptr_t)told->bytes.data};
        rpc_call_reply(call, &reply.base);
    }
}

static void read_file(struct front *f, const struct front_request *in)
{
    const Fly__V1__ReadReleaseFileRequest *q = in->message;
    const struct peer *peer = rpc_call_peer(in->call);
    const bool forwarded = peer->kind == PEER_NODE;
    const struct gate_peer *user =
        forwarded ? front_presented(f, in->call, TOKEN_SCOPE_ADMIN, q->token_hash, in->now)
                  : in->user;
    uint8_t packed[QUESTION_MAX];
    struct agent_upload about = {.size = 0};

    if (user == NULL || !front_may_be_in(in->call, user, "")) {
        return;
    }
    const struct remote_call remote = {.to = directory_host(f->config.directory, q->slice),
                                       .method = &rpc_backup_nodes_read_file,
                                       .request = &q->base,
                                       .timeout_ms = PART_MS};
    if (q->file == NULL || q->file->digest.len != sizeof about.digest.bytes ||
        fly__v1__folder_request__get_packed_size(q->file) > sizeof packed) {
        refuse(in->call, FLY_INVALID_ARGUMENT, "the request needs an app and a 32-byte digest");
    } else if (q->slice != f->config.tag) {
        if (forwarded || !front_forward(f, in->call, remote, front_relay)) {
            refuse(in->call, FLY_UNAVAILABLE, "the host is unreachable");
        }
    } else if (q->layer) {
        memcpy(about.digest.bytes, q->file->digest.data, sizeof about.digest.bytes);
        about.offset = q->file->offset;
        front_ask_agent(f, in->call, AGENT_LAYER_GET, &about, on_part, f);
    } else {
        about.bytes = (struct fly_bytes){packed, fly__v1__folder_request__pack(q->file, packed)};
        front_ask_agent(f, in->call, AGENT_FOLDER_GET, &about, on_part, f);
    }
}

/* --- domains --- */

static void on_pushed(struct domains *d, void *user, const Fly__V1__DomainRecord *record,
                      bool durable)
{
    struct rpc_call *call = front_slot_give(&d->f->served, (uint64_t)(uintptr_t)user);
    const Fly__V1__RestoreDomainReply reply = FLY__V1__RESTORE_DOMAIN_REPLY__INIT;

    (void)record;
    if (call != NULL && durable) {
        rpc_call_reply(call, &reply.base);
    } else if (call != NULL) {
        refuse(call, FLY_UNAVAILABLE, "the node cannot store the domain");
    }
}

/* The claim is new, so that it gives way to whoever has taken the name since the backup. */
static Fly__V1__DomainRecord renew_claim(struct front *f, const Fly__V1__DomainRecord *saved,
                                         const Fly__V1__App *app, int64_t wall_ms)
{
    const struct domain_entry *old =
        domain_find(domains_view(f->domains), saved->name, saved->owner, saved->app);
    Fly__V1__DomainRecord r = *saved;

    r.app_generation = app->generation;
    r.app_revision = app->revision;
    r.revision = old != NULL && old->record->revision >= (uint64_t)wall_ms
                     ? old->record->revision + 1
                     : (uint64_t)wall_ms;
    r.claimed_ms = wall_ms;
    r.step = r.attempts = r.order_generation = 0;
    r.retry_ms = r.order_ms = 0;
    r.error = r.order_node = r.thumbprint = (char *)(uintptr_t) "";
    return r;
}

static void restore_domain(struct front *f, const struct front_request *in)
{
    const Fly__V1__DomainRecord *saved =
        ((const Fly__V1__RestoreDomainRequest *)in->message)->record;
    Fly__V1__RestoreDomainReply reply = FLY__V1__RESTORE_DOMAIN_REPLY__INIT;

    if (!front_may_be_in(in->call, in->user, "")) {
        return;
    }
    if (saved == NULL || !domain_record_valid(saved) || saved->removed_ms != 0) {
        refuse(in->call, FLY_INVALID_ARGUMENT, "the domain's record is invalid");
        return;
    }
    const Fly__V1__App *app = apps_find(f, saved->owner, saved->app);
    const struct domain_set *set = domains_view(f->domains);
    if (app == NULL || app->current == NULL || f->domains->closed) {
        refuse(in->call, FLY_NOT_FOUND, "the domain's app does not exist");
        return;
    }
    const Fly__V1__DomainRecord record = renew_claim(f, saved, app, front_wall_ms(f, in->now));
    for (size_t i = 0; i < set->count; i++) {
        const Fly__V1__DomainRecord *other = set->entries[i].record;
        if (set->entries[i].live && strcmp(other->name, record.name) == 0 &&
            strcmp(other->app, record.app) == 0 && strcmp(other->owner, record.owner) == 0) {
            reply.existed = true; /* its certificate is at least as new */
            rpc_call_reply(in->call, &reply.base);
            return;
        }
        if (set->entries[i].live && domain_conflicts(other, &record)) {
            refuse(in->call, FLY_ALREADY_EXISTS, "another app has this domain, or a related one");
            return;
        }
    }
    const uint64_t ticket =
        set->count < DOMAIN_RECORDS_MAX ? front_slot_take(&f->served, in->call) : 0;
    if (ticket == 0) {
        refuse(in->call, FLY_RESOURCE_EXHAUSTED, "the cluster has too many domains or calls");
    } else {
        domains_push(f->domains, &record, on_pushed, (void *)(uintptr_t)ticket);
    }
}

const struct front_method backup_worker_methods[] = {
    {&rpc_backup_nodes_read_file, .scope = TOKEN_SCOPE_ADMIN, .roles = NODE_ROLE_EDGE,
     .unmetered = true, .handle = read_file},
    {&rpc_backup_nodes_restore_domain, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_EDGE,
     .handle = restore_domain},
    {.method = NULL},
};

/* methods - the Backups service. A call about another node's repository or job goes to that node.
 */
#include <sodium.h>
#include <string.h>

#include "fly/v1/backup_nodes.rpc.h"
#include "fly/v1/backups.rpc.h"
#include "node/auth/key_holder.h"
#include "node/platform/backup/parts.h"
#include "node/server/forward.h"
#include "proto/base/id.h"
#include "proto/base/log.h"
#include "proto/model/app/backup_repository.h"
#include "proto/wire/metadata.h"

enum { FORWARD_MS = 8000, NAME_MAX_SIZE = 256 };

#define ACTION(name) FLY__V1__BACKUP_ACTION__BACKUP_ACTION_##name

static void on_forwarded(void *front, uint64_t ticket, struct rpc_reply *reply)
{
    struct front *f = front;
    struct rpc_call *call = front_slot_give(&f->served, ticket);

    if (call != NULL) {
        front_relay(f, call, reply);
    }
    rpc_reply_fini(reply);
}

/* True: this node is meant. Otherwise the call was forwarded, as key_holder.h does, or refused. */
static bool runs_here(struct front *f, const struct front_request *in, const char *node)
{
    uint8_t metadata[FRAME_METADATA_MAX];
    struct fly_writer w = fly_writer_over(metadata, sizeof metadata);
    struct fly_error error;

    if (node[0] == '\0' || strcmp(node, f->config.node_name) == 0) {
        return true;
    }
    const bool has_token =
        in->token != NULL && metadata_put_text(&w, KEY_HOLDER_TOKEN, in->token, &error) == FLY_OK;
    const struct remote_call remote = {.to = holder_named(f, node),
                                       .method = rpc_call_method(in->call),
                                       .request = in->message,
                                       .parent = in->call,
                                       .timeout_ms = FORWARD_MS,
                                       .metadata = {metadata, w.size}};
    const uint64_t ticket = front_slot_take(&f->served, in->call);
    if (ticket == 0) {
        front_refuse_overloaded(in->call, "calls");
    } else if (!has_token || !front_send(f, &remote, on_forwarded, f, ticket)) {
        front_turn_away(front_slot_give(&f->served, ticket), FLY_UNAVAILABLE,
                        FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                        "start it; to restore without it, give the REPOSITORY, its password, and "
                        "with --node another node with the role admit that can reach it",
                        "node %.64s is unreachable, or does not hold the cluster's keys", node);
    }
    sodium_memzero(metadata, w.size);
    return false;
}

/* False: refused, because another holder may know better. */
static bool is_informed(struct front *f, const struct front_request *in)
{
    if (f->open) {
        backup_holders_turn(backups_of(f), in->now.boot_ms);
    }
    if (f->open && backup_holders_view(backups_of(f), in->now.boot_ms).informed) {
        return true;
    }
    front_turn_away(in->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                    "try again in a moment", "this node is still reading the backup settings");
    return false;
}

static void status(struct front *f, const struct front_request *in)
{
    const bool admin = (in->user->scopes & TOKEN_SCOPE_ADMIN) != 0;
    struct pool pool = {0};

    if (is_informed(f, in)) {
        const Fly__V1__BackupStatus *s =
            backup_status(backups_of(f), admin ? NULL : in->user->subject, in->now, &pool);
        rpc_call_reply(in->call, &s->base);
    }
    pool_free(&pool);
}

static void reply_job(const struct front *f, struct rpc_call *call, struct backup_job *job,
                      uint64_t from_line)
{
    const struct deploy_output *o = &job->output;
    const uint64_t skip = from_line > o->dropped ? from_line - o->dropped : 0;
    Fly__V1__BackupJob reply = FLY__V1__BACKUP_JOB__INIT;

    reply.id = job->id;
    reply.node = (char *)(uintptr_t)f->config.node_name;
    reply.ended = job->ended;
    reply.next_line = o->dropped + o->line_count;
    if (skip < o->line_count) {
        reply.lines = o->lines + skip;
        reply.n_lines = o->line_count - skip;
        reply.notices = o->notices + skip;
        reply.n_notices = reply.n_lines;
    }
    if (job->ended) {
        reply.exit_code = (uint32_t)job->worker.exit_code;
        reply.result = o->result != NULL ? o->result : reply.result;
        reply.error = job->error;
    }
    rpc_call_reply(call, &reply.base);
}

/* A request with complete settings. It borrows from the call and the record. */
struct completed {
    Fly__V1__StartBackupRequest q;
    Fly__V1__BackupSettings settings;
    Fly__V1__BackupRepository repository;
    char *env[2 * BACKUP_VARIABLES_MAX];
};

static enum fly_status check_selection(const Fly__V1__StartBackupRequest *q,
                                       struct fly_error *error)
{
    const bool selects = q->app[0] != '\0' || q->volume[0] != '\0' || q->owner[0] != '\0' ||
                         q->overwrite || q->skip_existing || q->purge || q->dry_run;
    const bool replaces = q->settings != NULL && q->settings->repository != NULL;
    const bool copies = q->action == ACTION(RESTORE_COPY);
    const char *wrong = NULL;

    if ((unsigned)q->action > ACTION(RESTORE) && !copies) {
        wrong = "unknown action";
    } else if (copies != (q->copy_name[0] != '\0') || (copies && q->app[0] == '\0')) {
        wrong = "a copy needs its own action, an app and a new name";
    } else if (copies && (!fly_name_ok(q->copy_name) || strcmp(q->copy_name, q->app) == 0)) {
        wrong = "a copy needs another name than its app, of lower-case letters, digits and hyphens";
    } else if (q->action != ACTION(RESTORE) && !copies &&
               (selects || (q->from[0] != '\0' && q->action != ACTION(LIST)))) {
        wrong = "only a restore can select what it changes";
    } else if (replaces && (q->action == ACTION(NOW) || q->action == ACTION(OFF))) {
        wrong = "this action uses the cluster's repository";
    } else if (q->app[0] != '\0' && q->volume[0] != '\0') {
        wrong = "restore either an app or a volume";
    } else if (q->with_databases && q->app[0] == '\0') {
        wrong = "only the restore of one app can include its databases";
    } else if (q->owner[0] != '\0' && q->app[0] == '\0' && q->volume[0] == '\0') {
        wrong = "an owner needs an app or a volume";
    } else if (q->overwrite && q->skip_existing) {
        wrong = "a restore can either overwrite or skip what exists";
    } else if (strlen(q->app) + strlen(q->volume) + strlen(q->owner) + strlen(q->from) >
               NAME_MAX_SIZE) {
        wrong = "the name or the id is too long";
    }
    return wrong != NULL ? fly_error_set(error, FLY_INVALID_ARGUMENT, "%s", wrong) : FLY_OK;
}

/* What a SETUP does not mention stays. The schedule also outlasts `backup off`. */
static void inherit_settings(const Fly__V1__BackupSettings *stored, struct completed *c)
{
    if (c->settings.interval_s == 0) {
        c->settings.interval_s = stored->interval_s;
    }
    if (c->settings.retention == NULL) {
        c->settings.retention = stored->retention;
    }
    if (stored->repository != NULL && c->repository.n_env <= BACKUP_VARIABLES_MAX) {
        backup_repository_inherit(&c->repository, stored->repository, c->env);
    }
}

static enum fly_status complete(const struct backups *b, const Fly__V1__StartBackupRequest *q,
                                struct completed *c, struct fly_error *error)
{
    const Fly__V1__BackupRepository *own = b->settings != NULL ? b->settings->repository : NULL;
    const Fly__V1__BackupRepository *given = q->settings != NULL ? q->settings->repository : NULL;
    const bool other = given != NULL && given->location[0] != '\0';
    const bool as_given = other || (q->action == ACTION(SETUP) && q->settings != NULL);

    c->q = *q;
    if (q->action == ACTION(OFF)) {
        return FLY_OK;
    }
    if (!other && own == NULL) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "backups are not set up: name a repository, or run `flyrpc backup "
                             "setup REPOSITORY`");
    }
    c->settings = as_given ? *q->settings : *b->settings;
    c->repository = as_given && given != NULL ? *given : *own;
    if (given != NULL && given->password[0] != '\0') {
        c->repository.password = given->password;
    }
    if (q->action == ACTION(SETUP) && b->settings != NULL) {
        inherit_settings(b->settings, c);
    }
    if (c->repository.node[0] == '\0' && backup_is_directory(c->repository.location)) {
        const bool same =
            own != NULL && backup_same_location(own->location, c->repository.location);
        c->repository.node = same ? own->node : (char *)(uintptr_t)b->f->config.node_name;
    } else if (strcmp(c->repository.node, "any") == 0) {
        c->repository.node = (char *)(uintptr_t) "";
    }
    c->settings.repository = &c->repository;
    c->q.settings = &c->settings;
    return q->action == ACTION(SETUP) ? backup_settings_check(&c->settings, error)
                                      : backup_repository_check(&c->repository, error);
}

static void start(struct front *f, const struct front_request *in)
{
    struct backups *b = backups_of(f);
    struct completed c = {.repository = FLY__V1__BACKUP_REPOSITORY__INIT};
    struct fly_error error;

    if (!front_may_be_in(in->call, in->user, "") || !is_informed(f, in)) {
        return;
    }
    if (check_selection(in->message, &error) != FLY_OK ||
        complete(b, in->message, &c, &error) != FLY_OK) {
        front_turn_away(in->call, error.status, FLY__V1__REASON__REASON_NONE, false, NULL, "%s",
                        error.text);
        return;
    }
    if (!runs_here(f, in, c.repository.node)) {
        return;
    }
    const char *busy = backup_is_exclusive(&c.q) ? backup_busy_node(b) : NULL;
    struct backup_job *job = busy == NULL ? backup_job_start(b, &c.q, in->now) : NULL;
    if (job == NULL) {
        front_turn_away(in->call, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY, false,
                        "try again when it has ended", "node %s is running another backup job",
                        busy != NULL ? busy : f->config.node_name);
        return;
    }
    fly_log_info("backup.job_requested", F_STR("id", job->id), F_STR("by", in->user->subject));
    reply_job(f, in->call, job, 0);
}

static void get_job(struct front *f, const struct front_request *in)
{
    const Fly__V1__GetBackupJobRequest *q = in->message;

    if (!front_may_be_in(in->call, in->user, "") || !runs_here(f, in, q->node)) {
        return;
    }
    struct backup_job *job = backup_job_find(backups_of(f), q->id);
    if (job == NULL) {
        front_refuse(in->call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                     "a job ends when its node restarts: run the command again",
                     "node %s has no such backup job", f->config.node_name);
        return;
    }
    job->cancelled = job->cancelled || q->cancel;
    reply_job(f, in->call, job, q->from_line);
}

const struct front_method backup_methods[] = {
    {&rpc_backups_status, .scope = TOKEN_SCOPE_READ | TOKEN_SCOPE_ADMIN, .route = ROUTE_ISSUER,
     .handle = status},
    {&rpc_backups_start, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_ISSUER, .handle = start},
    {&rpc_backups_job, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_ISSUER, .unmetered = true,
     .handle = get_job},
    {&rpc_backup_nodes_exchange, .roles = NODE_ROLE_EDGE | NODE_ROLE_PEER,
     .handle = backup_serve_exchange},
    {.method = NULL},
};

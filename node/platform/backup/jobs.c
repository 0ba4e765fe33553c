/* jobs - starts the workers of backups, checks and restores, and records their outcomes. */
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/auth/auth.h"
#include "node/auth/credentials/credentials.h"
#include "node/platform/backup/parts.h"
#include "node/platform/domains/domains.h"
#include "proto/base/check.h"
#include "proto/base/clock_watch.h"
#include "proto/base/id.h"
#include "proto/base/log.h"
#include "proto/model/app/backup_repository.h"

enum {
    JOBS_MAX = 32,
    RUNNING_MAX = 4,
    LIFE_MS = 7 * 86400000,
    SPREAD_MS = 3000,
    KEEP_MS = 600000,
    EXIT_TRY_AGAIN = 75,
};

#define NOW FLY__V1__BACKUP_ACTION__BACKUP_ACTION_NOW
#define SETUP FLY__V1__BACKUP_ACTION__BACKUP_ACTION_SETUP
#define OFF FLY__V1__BACKUP_ACTION__BACKUP_ACTION_OFF

static struct backup_job *job_at(const struct fly_list *link)
{
    return FLY_CONTAINER(link, struct backup_job, link);
}

static void random_id(char out[static BACKUP_JOB_ID_SIZE])
{
    uint8_t bytes[BACKUP_JOB_ID_SIZE / 2];

    randombytes_buf(bytes, sizeof bytes);
    fly_hex_encode(bytes, sizeof bytes, out);
}

bool backup_is_exclusive(const Fly__V1__StartBackupRequest *q)
{
    return q->action != FLY__V1__BACKUP_ACTION__BACKUP_ACTION_LIST && q->action != OFF &&
           !q->dry_run;
}

static void job_free(struct backup_job *job)
{
    if (job->worker.pid != 0) {
        deploy_worker_abandon(&job->worker);
    }
    if (job->outcome >= 0) {
        (void)close(job->outcome);
    }
    fly_list_drop(&job->link);
    deploy_output_fini(&job->output);
    message_free(job->request);
    free(job);
}

/* --- outcomes --- */

static void store_settings(struct backups *b, Fly__V1__BackupSettings settings, int64_t wall_ms)
{
    char series[BACKUP_JOB_ID_SIZE];

    random_id(series);
    settings.series = b->settings != NULL ? b->settings->series : series;
    settings.changed_ms = backup_next_version(backup_settings_version(b->settings), wall_ms);
    backup_record_merge(b, &settings, NULL);
    fly_log_info(settings.repository != NULL ? "backup.set_up" : "backup.off",
                 F_U64("interval_s", settings.interval_s));
}

static void store_report(struct backups *b, const struct backup_job *job,
                         const Fly__V1__BackupOutcome *outcome, int64_t wall_ms)
{
    const Fly__V1__BackupReport *before = backup_valid_report(job->request->settings, b->report);
    const bool stored = outcome != NULL && outcome->backup[0] != '\0';
    Fly__V1__BackupReport report = FLY__V1__BACKUP_REPORT__INIT;
    Fly__V1__BackupRun run = FLY__V1__BACKUP_RUN__INIT;

    report.version = backup_next_version(backup_report_version(b->report), job->started_wall_ms);
    run.started_ms = job->started_wall_ms;
    run.ended_ms = wall_ms;
    run.node = (char *)(uintptr_t)b->f->config.node_name;
    run.error = (char *)(uintptr_t)job->error;
    run.backup = stored ? outcome->backup : run.backup;
    backup_count_run(&run, before);
    report.run = &run;
    report.repository_id = job->request->settings->repository_id;
    report.volumes = stored ? outcome->volumes : before != NULL ? before->volumes : NULL;
    report.n_volumes = stored ? outcome->n_volumes : before != NULL ? before->n_volumes : 0;
    report.skipped = stored ? outcome->skipped : before != NULL ? before->skipped : NULL;
    report.n_skipped = stored ? outcome->n_skipped : before != NULL ? before->n_skipped : 0;
    report.one_by_one = stored ? outcome->one_by_one : before != NULL ? before->one_by_one : NULL;
    report.n_one_by_one = stored           ? outcome->n_one_by_one
                          : before != NULL ? before->n_one_by_one
                                           : 0;
    backup_record_merge(b, NULL, &report);
}

/* NULL: the worker wrote none. */
static Fly__V1__BackupOutcome *read_outcome(int fd)
{
    Fly__V1__BackupOutcome *outcome = NULL;
    struct stat facts;

    if (fd < 0 || fstat(fd, &facts) != 0 || facts.st_size == 0) {
        return NULL;
    }
    uint8_t *bytes = malloc((size_t)facts.st_size);
    FLY_CHECK(bytes != NULL);
    if (pread(fd, bytes, (size_t)facts.st_size, 0) == facts.st_size) {
        outcome = fly__v1__backup_outcome__unpack(NULL, (size_t)facts.st_size, bytes);
    }
    free(bytes);
    return outcome;
}

static void finish(struct backups *b, struct backup_job *job, struct owner_now now)
{
    Fly__V1__BackupOutcome *outcome = read_outcome(job->outcome);
    const Fly__V1__BackupAction action = job->request->action;
    const int64_t wall_ms = front_wall_ms(b->f, now);
    const bool succeeded = job->worker.exit_code == 0;

    if (succeeded) {
        job->error[0] = '\0';
        fly_log_info("backup.job_ended", F_STR("id", job->id));
    } else {
        fly_log_warn("backup.job_failed", F_STR("id", job->id), F_STR("error", job->error));
    }
    if (action == NOW) {
        store_report(b, job, outcome, wall_ms);
    } else if (action == SETUP && succeeded && outcome != NULL && outcome->settings != NULL) {
        store_settings(b, *outcome->settings, wall_ms);
    } else if (action == OFF && b->settings != NULL) {
        Fly__V1__BackupSettings settings = *b->settings;
        settings.repository = NULL;
        store_settings(b, settings, wall_ms);
    }
    if (backup_is_exclusive(job->request)) {
        b->busy = false;
        backup_holders_notify(b);
    }
    job->deadline_ms = now.boot_ms + SPREAD_MS;
    message_free(outcome);
}

/* --- workers --- */

static enum fly_status sign_token(const struct front *f, int64_t wall_ms,
                                  char out[static TOKEN_TEXT_MAX + 1], struct fly_error *error)
{
    struct token_claims claims = {.issuer = "flylight",
                                  .subject = TOKEN_BACKUP_SUBJECT,
                                  .scopes = TOKEN_SCOPE_ALL,
                                  .issued_ms = wall_ms,
                                  .not_before_ms = wall_ms,
                                  .expires_ms = wall_ms + LIFE_MS};

    random_id(claims.id);
    token_mark_put(claims.id, token_revocations_known(f, claims.subject));
    return token_claims_sign(&claims, &f->issuer, f->config.identity->record.id, out, error);
}

static void add_domains(struct front *f, Fly__V1__BackupOrder *order, struct pool *pool)
{
    const struct domain_set *set = domains_known(f);

    order->domains = pool_take(pool, set->count + 1, sizeof(void *));
    for (size_t i = 0; i < set->count; i++) {
        if (domain_in_effect(&set->entries[i])) {
            order->domains[order->n_domains++] = set->entries[i].record;
        }
    }
}

static bool is_clock_in_doubt(const struct identity *identity)
{
    const struct timeline timeline = clock_watch_timeline();

    return timeline_is_in_doubt(&timeline, identity->record.created_ms);
}

static enum fly_status send_order(struct backups *b, struct backup_job *job, const char *token,
                                  struct fly_error *error)
{
    const struct identity *identity = b->f->config.identity;
    Fly__V1__BackupOrder order = FLY__V1__BACKUP_ORDER__INIT;
    char directory[PATH_MAX];
    char link[64];
    struct pool pool = {0};

    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", identity->folder.fd);
    if (realpath(link, directory) == NULL) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION, "cannot find the state directory");
    }
    if (job->request->action == NOW) {
        const Fly__V1__CredentialRecord stored = credentials_stored(b->f, &pool);
        order.credentials = stored.entries;
        order.n_credentials = stored.n_entries;
        add_domains(b->f, &order, &pool);
    }
    order.request = job->request;
    order.node = pool_text(&pool, b->f->config.node_name);
    order.cluster = pool_text(&pool, identity->record.id);
    order.own_series = pool_text(&pool, b->settings != NULL ? b->settings->series : "");
    order.state_directory = directory;
    order.defers_pruning = is_clock_in_doubt(identity);
    order.follows_failure = backup_report_version(b->report) != 0 && b->report->run->failures > 0;
    const enum fly_status status = worker_start(
        &job->worker, b->f, &WORKER_ORDER(BACKUP, backup, &order), token, job->outcome, error);
    pool_free(&pool);
    return status;
}

static void start_worker(struct backups *b, struct backup_job *job)
{
    char token[TOKEN_TEXT_MAX + 1];
    struct fly_error error = {.text = "the node has too many open files"};

    job->outcome = memfd_create("backup", MFD_CLOEXEC);
    if (job->outcome < 0 || sign_token(b->f, job->started_wall_ms, token, &error) != FLY_OK ||
        send_order(b, job, token, &error) != FLY_OK) {
        job->worker.exit_code = EXIT_TRY_AGAIN;
        (void)fly_copy_string(job->error, sizeof job->error, error.text);
    }
    sodium_memzero(token, sizeof token);
}

static bool make_room(struct backups *b, const Fly__V1__StartBackupRequest *q)
{
    struct backup_job *oldest = NULL;
    size_t running = 0;
    size_t count = 0;

    for (struct fly_list *at = b->jobs.next; at != &b->jobs; at = at->next, count++) {
        running += !job_at(at)->ended;
        oldest = oldest == NULL && job_at(at)->ended ? job_at(at) : oldest;
    }
    if (count >= JOBS_MAX && oldest != NULL) {
        job_free(oldest);
    }
    return running < RUNNING_MAX || (backup_is_exclusive(q) && running < JOBS_MAX);
}

struct backup_job *backup_job_start(struct backups *b, const Fly__V1__StartBackupRequest *q,
                                    struct owner_now now)
{
    if (!make_room(b, q)) {
        return NULL;
    }
    struct backup_job *job = calloc(1, sizeof *job);
    FLY_CHECK(job != NULL);
    random_id(job->id);
    job->request = message_copy(&q->base);
    job->started_wall_ms = front_wall_ms(b->f, now);
    job->deadline_ms = now.boot_ms + LIFE_MS;
    job->outcome = -1;
    fly_list_append(&b->jobs, &job->link);
    fly_log_info("backup.job_started", F_STR("id", job->id),
                 F_STR("action", protobuf_c_enum_descriptor_get_value(
                                     &fly__v1__backup_action__descriptor, (int)q->action)
                                     ->name));
    b->busy = b->busy || backup_is_exclusive(q);
    backup_holders_notify(b);
    if (q->action != OFF) {
        start_worker(b, job);
    }
    if (job->worker.pid == 0) {
        finish(b, job, now);
    }
    return job;
}

struct backup_job *backup_job_find(const struct backups *b, const char *id)
{
    for (struct fly_list *at = b->jobs.next; at != &b->jobs; at = at->next) {
        if (strcmp(job_at(at)->id, id) == 0) {
            return job_at(at);
        }
    }
    return NULL;
}

bool backup_jobs_turn(struct backups *b, struct owner_now now)
{
    bool running = false;

    for (struct fly_list *at = b->jobs.next, *next; at != &b->jobs; at = next) {
        struct backup_job *job = job_at(at);
        const bool overdue = now.boot_ms >= job->deadline_ms;
        next = at->next;
        running = running || !job->ended;
        if (job->ended) {
            if (overdue) {
                job_free(job);
            }
        } else if (job->worker.pid == 0) {
            job->ended = overdue || backup_record_is_spread(b);
            job->deadline_ms = job->ended ? now.boot_ms + KEEP_MS : job->deadline_ms;
        } else if (deploy_worker_poll(&job->worker, &job->output)) {
            deploy_output_finish(&job->output, job->error);
            if (job->output.result == NULL && job->worker.exit_code == EXIT_TRY_AGAIN) {
                (void)fly_copy_string(job->error, sizeof job->error, "the worker was killed");
            }
            finish(b, job, now);
        } else if (overdue || job->cancelled) {
            deploy_worker_interrupt(&job->worker);
        }
    }
    return running;
}

void backup_jobs_destroy(struct backups *b)
{
    for (struct fly_list *at = b->jobs.next, *next; at != &b->jobs; at = next) {
        next = at->next;
        job_free(job_at(at));
    }
}

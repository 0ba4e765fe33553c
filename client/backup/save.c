#include "client/backup/save.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/backup/prune.h"
#include "client/cli/say.h"
#include "client/lib/app_output/shape_backup.h"
#include "client/lib/output/shape.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/destroy_policy.h"
#include "proto/model/ports/proxy_options.h"

enum { READ_ALL_BYTES = 1 << 30, ALWAYS_READ_BYTES = 32 << 20, SUBSETS = 7 };

static bool open_own_repository(struct backup_job *job)
{
    const Fly__V1__BackupSettings *settings = job->request->settings;
    char *id = NULL;

    if (!repository_open(job, &id)) {
        return job->error.status == FLY_NOT_FOUND &&
               backup_is_directory(settings->repository->location) &&
               backup_fail(job, FLY_NOT_FOUND,
                           "node %s has no repository at %s: check that its disk is mounted",
                           job->order->node, settings->repository->location);
    }
    if (strcmp(id, settings->repository_id) != 0) {
        return backup_fail(job, FLY_FAILED_PRECONDITION,
                           "node %s finds another repository than the one that was set up: run "
                           "`flyrpc backup setup` again to use it",
                           job->order->node);
    }
    return repository_unlock(job);
}

/* Also places this backup after the previous one, even if the clock was set back. */
static bool read_previous(struct saving *s)
{
    struct backup_job *job = s->job;

    for (size_t i = 0; i < s->catalog.n_snapshots; i++) {
        const struct backup_snapshot *backup = s->catalog.snapshots[i];
        if (!backup->is_manifest || strcmp(backup->series, job->request->settings->series) != 0) {
            continue;
        }
        if (backup->sequence >= s->sequence) {
            s->sequence = backup->sequence + 1;
        }
        s->previous = repository_read_manifest(job, backup->id);
        return s->previous != NULL;
    }
    s->previous = backup_message(job, &fly__v1__backup_manifest__descriptor);
    return true;
}

static bool save_keys(struct saving *s)
{
    static const char *const names[] = {"cluster.json", "issuer.key", "ca.key", "tls-ca.key",
                                        "tls-ca.pem",   "tokens",     "trust"};
    struct backup_job *job = s->job;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        const int fd = open(backup_text(job, "%s/%s", job->order->state_directory, names[i]),
                            O_RDONLY | O_CLOEXEC);
        if (fd < 0 && errno != ENOENT) {
            return backup_fail(job, FLY_INTERNAL, "cannot read %s: %s", names[i], strerror(errno));
        }
        if (fd >= 0) {
            Fly__V1__SavedKey *key = backup_message(job, &fly__v1__saved_key__descriptor);
            char *bytes = restic_read_file(fd, &key->contents.len);
            key->name = backup_text(job, "%s", names[i]);
            key->contents.data =
                memcpy(backup_alloc(job, key->contents.len), bytes, key->contents.len);
            BACKUP_APPEND(job, s->manifest, keys, key);
            free(bytes);
            (void)close(fd);
        }
    }
    return true;
}

static void take_domains(struct backup_job *job, Fly__V1__BackupManifest *m)
{
    const size_t size = (job->order->n_domains + 1) * sizeof(void *);

    m->domains = (Fly__V1__DomainRecord **)backup_alloc(job, size);
    m->routed_domains = (Fly__V1__DomainRecord **)backup_alloc(job, size);
    m->option_domains = (Fly__V1__DomainRecord **)backup_alloc(job, size);
    for (size_t i = 0; i < job->order->n_domains; i++) {
        Fly__V1__DomainRecord *r = job->order->domains[i];
        if (domain_has_proxy_options(r)) {
            m->option_domains[m->n_option_domains++] = r;
        } else if (r->n_routes > 0) {
            m->routed_domains[m->n_routed_domains++] = r;
        } else {
            m->domains[m->n_domains++] = r;
        }
    }
}

/* A user who has only the default must follow it after a restore too. */
static void keep_quotas(struct saving *s, const Fly__V1__QuotasReply *all)
{
    Fly__V1__BackupManifest *m = s->manifest;

    m->quotas = (Fly__V1__Quota **)backup_alloc(s->job, (all->n_quotas + 1) * sizeof(void *));
    m->n_quotas = 0;
    for (size_t i = 0; i < all->n_quotas; i++) {
        if (!all->quotas[i]->inherited) {
            m->quotas[m->n_quotas++] = all->quotas[i];
        }
    }
    if (all->default_quota != NULL) {
        m->quotas[m->n_quotas++] = all->default_quota;
    }
}

static bool save_settings(struct saving *s)
{
    const Fly__V1__QuotasRequest ask_quotas = FLY__V1__QUOTAS_REQUEST__INIT;
    const Fly__V1__RegionsRequest ask_regions = FLY__V1__REGIONS_REQUEST__INIT;
    const Fly__V1__QuotasReply *quotas = backup_call(s->job, &rpc_edge_quotas, &ask_quotas.base);
    const Fly__V1__RegionsReply *regions =
        quotas != NULL ? backup_call(s->job, &rpc_edge_regions, &ask_regions.base) : NULL;
    Fly__V1__BackupManifest *m = s->manifest;

    if (regions == NULL) {
        return false;
    }
    keep_quotas(s, quotas);
    m->destroy_policy = quotas->destroy_policy;
    m->everyone_was_chosen = strcmp(m->destroy_policy, DESTROY_POLICY_EVERYONE) == 0;
    m->regions = regions->regions;
    m->n_regions = regions->n_regions;
    take_domains(s->job, m);
    m->credentials = s->job->order->credentials;
    m->n_credentials = s->job->order->n_credentials;
    m->cluster = s->job->order->cluster;
    return save_teams(s) && save_keys(s);
}

static bool store(struct saving *s)
{
    struct backup_job *job = s->job;

    s->apps = backup_list_apps(job, true);
    s->hosts = s->apps != NULL ? backup_list_hosts(job) : NULL;
    s->manifest->format = BACKUP_FORMAT;
    s->manifest->lan_only = s->apps != NULL && s->apps->lan_only;
    s->manifest->time_ms = session_wall_ms(&job->command->session);
    s->sequence = s->manifest->time_ms;
    if (s->hosts == NULL || !read_previous(s) || !save_settings(s) || !save_apps(s) ||
        !save_queues(s) || !save_volumes(s)) {
        return false;
    }
    save_machines_file(s);
    save_skip_vms(s);
    save_holdings(s);
    char *id = repository_write_manifest(job, s->manifest, s->sequence);
    job->outcome.backup = id != NULL ? id : job->outcome.backup;
    return id != NULL;
}

/* Otherwise the copy comes from an earlier backup, whose date may also be in the future. */
static bool is_copied_now(const struct saving *s, const Fly__V1__SavedVolume *volume)
{
    return volume->time_ms == s->manifest->time_ms ||
           (volume->time_ms > s->manifest->time_ms &&
            volume->time_ms <= session_wall_ms(&s->job->command->session));
}

static void report(const struct saving *s)
{
    struct backup_job *job = s->job;
    const Fly__V1__BackupManifest *m = s->manifest;
    json_t *problems = json_array();

    for (size_t i = 0; i < m->n_volumes; i++) {
        Fly__V1__VolumeBackup *v = backup_message(job, &fly__v1__volume_backup__descriptor);
        v->name = m->volumes[i]->name;
        v->owner = m->volumes[i]->owner;
        v->time_ms = m->volumes[i]->time_ms;
        v->error = m->volumes[i]->error;
        if (v->error[0] != '\0' || is_copied_now(s, m->volumes[i])) { /* else its host is gone */
            BACKUP_APPEND(job, &job->outcome, volumes, v);
        }
    }
    for (size_t i = 0; i < m->n_problems; i++) {
        (void)json_array_append_new(problems, shape_text(m->problems[i]));
    }
    (void)json_object_update_new(
        job->result,
        json_pack("{s:s,s:o,s:I,s:I,s:I,s:b,s:o}", "backup", job->outcome.backup, "time",
                  shape_time_or_null(m->time_ms), "apps", (json_int_t)m->n_apps, "volumes",
                  (json_int_t)m->n_volumes, "queues", (json_int_t)m->n_queues, "complete",
                  m->n_problems == 0, "problems", problems));
    (void)json_object_set_new(job->result, "skipped",
                              shape_backup_skipped(m->skipped, m->n_skipped));
    (void)json_object_update_new(
        job->result, json_pack("{s:I,s:o}", "unchanged", (json_int_t)s->unchanged, "one_by_one",
                               shape_backup_skipped(m->one_by_one, m->n_one_by_one)));
    job->outcome.one_by_one = m->one_by_one;
    job->outcome.n_one_by_one = m->n_one_by_one;
    job->outcome.skipped = m->skipped;
    job->outcome.n_skipped = m->n_skipped;
}

/* A small repository is read whole, and a large one in the course of SUBSETS scheduled backups.
 * NULL: the previous backup has read this turn's data, and this one has added next to nothing. */
static const char *data_to_read(const struct saving *s)
{
    struct backup_job *job = s->job;
    const int64_t interval_ms = job->request->settings->interval_s * INT64_C(1000);
    const int64_t turn = s->manifest->time_ms / interval_ms;
    const bool adds = s->copied_bytes > 0 || job->order->follows_failure;
    uint64_t bytes = 0;

    for (size_t i = 0; i < s->manifest->n_volumes; i++) {
        bytes += s->manifest->volumes[i]->image != NULL ? s->manifest->volumes[i]->image->size : 0;
    }
    for (size_t i = 0; i < s->manifest->n_apps; i++) {
        bytes += s->manifest->apps[i]->contents != NULL ? s->manifest->apps[i]->contents->size : 0;
    }
    if (bytes <= (adds ? READ_ALL_BYTES : ALWAYS_READ_BYTES)) {
        return "--read-data";
    }
    return adds || s->previous->time_ms / interval_ms != turn
               ? backup_text(job, "--read-data-subset=%d/%d", (int)(turn % SUBSETS) + 1, SUBSETS)
               : NULL;
}

static bool verify(const struct saving *s)
{
    struct backup_job *job = s->job;
    const char *const arguments[] = {"check", data_to_read(s), NULL};

    command_step(job->command, "verify_repository", NULL, "verifying the repository");
    /* a lock may have become stale while the backup ran */
    return restic_run(&job->restic, arguments, NULL, NULL, &job->error) == FLY_OK ||
           (job->error.status == FLY_ABORTED && repository_unlock(job) &&
            restic_run(&job->restic, arguments, NULL, NULL, &job->error) == FLY_OK);
}

bool backup_save(struct backup_job *job)
{
    struct saving s = {.job = job,
                       .manifest = backup_message(job, &fly__v1__backup_manifest__descriptor)};

    if (!open_own_repository(job) || !repository_list_readable(job, &s.catalog)) {
        return false;
    }
    if (!store(&s)) {
        const struct fly_error cause = job->error;
        if (cause.status == FLY_RESOURCE_EXHAUSTED) {
            prune_unfinished(job, &s.catalog);
        }
        return backup_fail(job, cause.status, "no backup was made: %s", cause.text);
    }
    report(&s);
    if (!verify(&s)) {
        return backup_fail(job, job->error.status, "backup %s was stored, but not verified: %s",
                           job->outcome.backup, job->error.text);
    }
    if (!prune_backups(job, &s.catalog, s.manifest, s.apps)) {
        return backup_fail(job, job->error.status, "backup %s was stored, but pruning failed: %s",
                           job->outcome.backup, job->error.text);
    }
    const size_t problems = s.manifest->n_problems;
    return problems == 0 ||
           backup_fail(job, FLY_UNAVAILABLE, "backup %s is partial: %s%s", job->outcome.backup,
                       s.manifest->problems[0],
                       problems > 1 ? backup_text(job, " (and %zu more)", problems - 1) : "");
}

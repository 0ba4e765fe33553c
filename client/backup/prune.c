#include "client/backup/prune.h"

#include <stdlib.h>
#include <string.h>

#include "client/backup/retention.h"
#include "client/cli/say.h"

/* During a partition, another node's backup may have stored parts and not yet its manifest. */
enum { UNFINISHED_MS = 7 * 86400000 };

struct ids {
    const char **list;
    size_t n_list;
};

static int by_text(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void add_parts(struct backup_job *job, struct ids *ids, const struct backup_snapshot *s)
{
    for (size_t i = 0; i < s->n_parts; i++) {
        BACKUP_APPEND(job, ids, list, s->parts[i]);
    }
}

static void sort(struct ids *ids)
{
    if (ids->n_list > 0) {
        qsort(ids->list, ids->n_list, sizeof ids->list[0], by_text);
    }
}

static bool has(const struct ids *sorted, const char *id)
{
    return sorted->n_list > 0 &&
           bsearch(&id, sorted->list, sorted->n_list, sizeof sorted->list[0], by_text) != NULL;
}

static bool is_own(const struct backup_job *job, const struct backup_snapshot *s)
{
    return strcmp(s->series, job->order->own_series) == 0;
}

static bool forget(struct backup_job *job, const struct ids *ids)
{
    struct ids arguments = {0};

    BACKUP_APPEND(job, &arguments, list, "forget");
    for (size_t i = 0; i < ids->n_list; i++) {
        BACKUP_APPEND(job, &arguments, list, ids->list[i]);
    }
    BACKUP_APPEND(job, &arguments, list, NULL);
    return ids->n_list == 0 ||
           restic_run(&job->restic, arguments.list, NULL, NULL, &job->error) == FLY_OK;
}

static bool free_space(struct backup_job *job)
{
    return restic_run(&job->restic, (const char *const[]){"prune", NULL}, NULL, NULL,
                      &job->error) == FLY_OK;
}

/* One entry for each of the cluster's own backups, in the catalog's order. */
static const struct backup_age *judge(struct backup_job *job, const struct backup_catalog *catalog)
{
    struct backup_age *ages = backup_alloc(job, catalog->n_snapshots * sizeof ages[0]);
    size_t count = 0;

    for (size_t i = 0; i < catalog->n_snapshots; i++) {
        const struct backup_snapshot *s = catalog->snapshots[i];
        if (s->is_manifest && is_own(job, s)) {
            ages[count++] =
                (struct backup_age){.time_ms = s->time_ms, .complete = s->problems == 0};
        }
    }
    backup_retain(job->request->settings->retention, ages, count,
                  session_wall_ms(&job->command->session));
    return ages;
}

size_t prune_count(struct backup_job *job, const struct backup_catalog *catalog)
{
    const struct backup_age *age = judge(job, catalog);
    size_t count = 0;

    for (size_t i = 0; i < catalog->n_snapshots; i++) {
        const struct backup_snapshot *s = catalog->snapshots[i];
        count += s->is_manifest && is_own(job, s) && !(age++)->keep;
    }
    return count;
}

static bool is_being_restored(const Fly__V1__ListAppsReply *apps, const struct backup_snapshot *s)
{
    for (size_t i = 0; i < apps->n_apps; i++) {
        const Fly__V1__AppRestore *restore = apps->apps[i]->app->restoring;
        if (restore != NULL && strcmp(restore->backup, s->id) == 0) {
            return true;
        }
    }
    return false;
}

struct expired {
    struct ids backups;
    struct ids parts;
};

static struct expired find_expired(struct backup_job *job, const struct backup_catalog *catalog,
                                   const Fly__V1__ListAppsReply *apps)
{
    const int64_t now_ms = session_wall_ms(&job->command->session);
    const struct backup_age *age = judge(job, catalog);
    struct expired found = {{0}, {0}};
    struct ids needed = {0};
    struct ids released = {0};

    for (size_t i = 0; i < catalog->n_snapshots; i++) {
        const struct backup_snapshot *s = catalog->snapshots[i];
        const bool expired =
            s->is_manifest && is_own(job, s) && !(age++)->keep && !is_being_restored(apps, s);
        add_parts(job, expired ? &released : &needed, s);
        if (expired) {
            BACKUP_APPEND(job, &found.backups, list, s->id);
        }
    }
    sort(&needed);
    sort(&released);
    for (size_t i = 0; i < catalog->n_snapshots; i++) {
        const struct backup_snapshot *s = catalog->snapshots[i];
        if (!s->is_manifest && is_own(job, s) && !has(&needed, s->id) &&
            (has(&released, s->id) || now_ms - s->time_ms > UNFINISHED_MS)) {
            BACKUP_APPEND(job, &found.parts, list, s->id);
        }
    }
    return found;
}

/* A guess that saves a listing. Only a fresh listing decides what is deleted. */
static bool is_due(struct backup_job *job, const struct backup_catalog *before,
                   const Fly__V1__BackupManifest *added, const Fly__V1__ListAppsReply *apps)
{
    struct backup_snapshot newest = {.id = job->outcome.backup,
                                     .series = job->order->own_series,
                                     .time_ms = added->time_ms,
                                     .is_manifest = true,
                                     .problems = added->n_problems};
    struct backup_catalog after = {0};

    BACKUP_APPEND(job, &after, snapshots, &newest);
    for (size_t i = 0; i < before->n_snapshots; i++) {
        BACKUP_APPEND(job, &after, snapshots, before->snapshots[i]);
    }
    const struct expired expired = find_expired(job, &after, apps);
    return expired.backups.n_list + expired.parts.n_list > 0;
}

bool prune_backups(struct backup_job *job, const struct backup_catalog *before,
                   const Fly__V1__BackupManifest *added, const Fly__V1__ListAppsReply *apps)
{
    struct backup_catalog catalog = {0};
    const bool due = is_due(job, before, added, apps);

    if (due && job->order->defers_pruning) {
        command_say(job->command,
                    "old backups are not pruned yet: the clock has jumped, or the node "
                    "is new, upgraded or was off for long, and the time must first hold for a day");
    } else if (due && !repository_list(job, &catalog)) {
        return false;
    }
    if (catalog.damaged) {
        return backup_fail(job, FLY_DATA_LOSS, "restic cannot read every snapshot");
    }
    const struct expired expired = find_expired(job, &catalog, apps);
    (void)json_object_set_new(job->result, "pruned",
                              json_integer((json_int_t)expired.backups.n_list));
    if (expired.backups.n_list + expired.parts.n_list == 0) {
        return true;
    }
    command_step(job->command, "prune_repository", NULL, "pruning the repository");
    /* in this order, a crash leaves no backup without its parts */
    return forget(job, &expired.backups) && forget(job, &expired.parts) && free_space(job);
}

void prune_unfinished(struct backup_job *job, const struct backup_catalog *before)
{
    struct backup_catalog after;
    struct ids parts = {0};

    if (!repository_list(job, &after) || after.damaged) {
        return;
    }
    for (size_t i = 0; i < after.n_snapshots; i++) {
        const struct backup_snapshot *s = after.snapshots[i];
        if (is_own(job, s) && repository_find(before, s->id) == NULL) {
            if (s->is_manifest) {
                return;
            }
            BACKUP_APPEND(job, &parts, list, s->id);
        }
    }
    (void)(forget(job, &parts) && free_space(job));
}

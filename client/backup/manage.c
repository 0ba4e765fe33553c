#include "client/backup/manage.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/backup/prune.h"
#include "client/cli/say.h"
#include "client/lib/advice.h"
#include "client/lib/app_output/shape_backup.h"
#include "client/lib/output/shape.h"

enum { FIRST_MS = 600000 };

/* --- setup --- */

static bool has_entries(const char *path)
{
    DIR *directory = opendir(path);
    bool found = false;

    for (const struct dirent *e; directory != NULL && (e = readdir(directory)) != NULL;) {
        found = found || (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0 &&
                          strcmp(e->d_name, "lost+found") != 0);
    }
    if (directory != NULL) {
        (void)closedir(directory);
    }
    return found;
}

/* Whether `path` is in a /tmp or /var/tmp that systemd has made for this service (PrivateTmp=). */
static bool is_private_tmp(const char *path)
{
    char *real = realpath(path, NULL);
    FILE *mounts = fopen("/proc/self/mountinfo", "re");
    char *line = NULL;
    size_t size = 0;
    bool found = false;

    while (!found && real != NULL && mounts != NULL && getline(&line, &size, mounts) > 0) {
        char root[256];
        char target[256];
        if (sscanf(line, "%*s %*s %*s %255s %255s", root, target) == 2 &&
            strstr(root, "/systemd-private-") != NULL) {
            const size_t length = strlen(target);
            found =
                strncmp(real, target, length) == 0 && (real[length] == '/' || real[length] == '\0');
        }
    }
    if (mounts != NULL) {
        (void)fclose(mounts);
    }
    free(line);
    free(real);
    return found;
}

/* restic would create missing parents, and so fill the disk below a mount point that is not in use.
 */
static bool check_directory(struct backup_job *job, const char *path)
{
    const char *node = job->order->node;
    const char *place = access(path, F_OK) == 0 ? path : dirname(backup_text(job, "%s", path));
    struct stat here;
    struct stat state;
    struct stat root;

    if (stat(place, &here) != 0) {
        return backup_fail(job, FLY_NOT_FOUND,
                           "node %s cannot find %s: %s; mount the disk, or name its node with %s",
                           node, place, strerror(errno), ADVISE_ACTION(ADVICE_CHOOSE_BACKUP_NODE));
    }
    if (!S_ISDIR(here.st_mode)) {
        return backup_fail(job, FLY_FAILED_PRECONDITION,
                           "%s on node %s is a file, and a repository needs a directory", place,
                           node);
    }
    if (is_private_tmp(place)) {
        return backup_fail(job, FLY_FAILED_PRECONDITION,
                           "%s would be deleted when node %s stops, because its service has its "
                           "own /tmp and /var/tmp: choose another directory",
                           path, node);
    }
    if (access(place, W_OK | X_OK) != 0) {
        return backup_fail(job, FLY_PERMISSION_DENIED,
                           "node %s cannot write to %s: %s; the packaged node needs a directory of "
                           "the user flylight, and ReadWritePaths= in `systemctl edit flynode`",
                           node, place, strerror(errno));
    }
    if ((stat(job->order->state_directory, &state) == 0 && state.st_dev == here.st_dev) ||
        (stat("/", &root) == 0 && root.st_dev == here.st_dev)) {
        command_say(job->command,
                    "warning: %s is on the system disk or state disk of node %s. Backups may fill "
                    "that disk, and are lost with it. If you meant another disk, mount it first.",
                    path, node);
    }
    return true;
}

bool backup_probe_server(struct backup_job *job)
{
    char *id = NULL;

    job->restic.probes = !backup_is_directory(job->restic.repository->location);
    return !job->restic.probes || repository_open(job, &id);
}

static bool open_or_create(struct backup_job *job, char **id, bool *created)
{
    const char *location = job->request->settings->repository->location;

    job->restic.probes = !backup_is_directory(location);
    if (repository_open(job, id)) {
        /* proves that the node may write, as it must for every backup */
        return restic_run(&job->restic, (const char *const[]){"cat", "config", NULL}, NULL, NULL,
                          &job->error) == FLY_OK;
    }
    if (job->error.status != FLY_NOT_FOUND) {
        return false;
    }
    if (backup_is_directory(location) && has_entries(location)) {
        return backup_fail(job, FLY_FAILED_PRECONDITION,
                           "%s on node %s is neither empty nor a repository", location,
                           job->order->node);
    }
    command_step(job->command, "create_repository", NULL, "creating the repository");
    *created = true;
    return restic_run(&job->restic, (const char *const[]){"init", NULL}, NULL, NULL, &job->error) ==
               FLY_OK &&
           repository_open(job, id);
}

static json_t *describe_settings(const Fly__V1__BackupSettings *settings)
{
    Fly__V1__BackupSettings shown = *settings;
    Fly__V1__BackupRepository repository = *settings->repository;
    const char *stored[BACKUP_STORED_MAX];
    char location[BACKUP_LOCATION_SIZE];

    backup_location_text(repository.location, location);
    repository.location = location;
    shown.repository = &repository;
    return shape_backup_settings(&shown, stored, backup_repository_stored(&repository, stored));
}

bool backup_set_up(struct backup_job *job)
{
    Fly__V1__BackupSettings *settings = job->request->settings;
    Fly__V1__BackupRepository *repository = settings->repository;
    const int64_t interval_ms = settings->interval_s * INT64_C(1000);
    struct backup_catalog catalog = {0};
    bool created = false;
    size_t foreign = 0;

    if ((backup_is_directory(repository->location) &&
         !check_directory(job, repository->location)) ||
        !open_or_create(job, &settings->repository_id, &created) ||
        (!created && !repository_list(job, &catalog))) {
        return false;
    }
    for (size_t i = 0; i < catalog.n_snapshots; i++) {
        foreign += catalog.snapshots[i]->is_manifest &&
                   strcmp(catalog.snapshots[i]->series, job->order->own_series) != 0;
    }
    if (foreign > 0) {
        command_say(job->command,
                    "the repository has backups of another cluster, which this cluster can restore "
                    "and never prunes");
    }
    const size_t expired = prune_count(job, &catalog);
    if (expired > 0) {
        command_say(job->command,
                    "warning: with this retention, the next backup deletes at least %zu of the "
                    "existing backups; to keep them, run setup again with higher --keep options",
                    expired);
    }
    char *hosts = restic_known_hosts(&job->restic);
    if (repository->ssh_known_hosts[0] == '\0' && hosts[0] != '\0') {
        repository->ssh_known_hosts = backup_text(job, "%s", hosts);
        command_say(job->command, "from now on, the server must have this host key: %.*s",
                    (int)strcspn(hosts, "\n"), hosts);
    }
    free(hosts);
    settings->first_ms = session_wall_ms(&job->command->session) +
                         (foreign > 0 || interval_ms < FIRST_MS ? interval_ms : FIRST_MS);
    job->outcome.settings = settings;
    (void)json_object_update_new(job->result, describe_settings(settings));
    (void)json_object_set_new(job->result, "created", json_boolean(created));
    return true;
}

/* --- list and check --- */

static json_t *summarize(const struct backup_job *job, const struct backup_snapshot *s)
{
    return json_pack("{s:s,s:o,s:I,s:I,s:I,s:I,s:b,s:o,s:b}", "id", s->id, "time",
                     shape_time_or_null(s->time_ms), "apps", (json_int_t)s->apps, "volumes",
                     (json_int_t)s->volumes, "queues", (json_int_t)s->queues, "bytes",
                     (json_int_t)s->bytes, "complete", s->problems == 0, "series",
                     shape_text(s->series), "this_cluster",
                     strcmp(s->series, job->order->own_series) == 0);
}

static json_t *entry(const char *kind, const char *name, const char *owner, int64_t time_ms,
                     const Fly__V1__SavedPart *part)
{
    return json_pack("{s:s,s:o,s:o,s:o,s:I,s:o}", "kind", kind, "name", shape_text(name), "owner",
                     shape_text(owner), "time", shape_time_or_null(time_ms), "bytes",
                     (json_int_t)(part != NULL ? part->size : 0), "snapshot",
                     part != NULL ? shape_text(part->snapshot) : json_null());
}

static bool list_contents(struct backup_job *job, const struct backup_snapshot *backup)
{
    const Fly__V1__BackupManifest *m = repository_read_manifest(job, backup->id);

    if (m == NULL) {
        return false;
    }
    json_t *contents = json_array();
    json_t *problems = json_array();
    for (size_t i = 0; i < m->n_apps; i++) {
        const Fly__V1__SavedApp *a = m->apps[i];
        (void)json_array_append_new(
            contents, entry("app", a->record->name, a->record->owner, a->time_ms, a->contents));
    }
    for (size_t i = 0; i < m->n_volumes; i++) {
        const Fly__V1__SavedVolume *v = m->volumes[i];
        (void)json_array_append_new(contents,
                                    entry("volume", v->name, v->owner, v->time_ms, v->image));
    }
    for (size_t i = 0; i < m->n_queues; i++) {
        (void)json_array_append_new(
            contents, entry("queue", m->queues[i]->queue->name, "", m->queues[i]->time_ms, NULL));
    }
    if (m->machines_file[0] != '\0') {
        (void)json_array_append_new(contents, entry("file", "machines", "", m->time_ms, NULL));
    }
    for (size_t i = 0; i < m->n_domains; i++) {
        (void)json_array_append_new(
            contents, entry("domain", m->domains[i]->name, m->domains[i]->owner, m->time_ms, NULL));
    }
    for (size_t i = 0; i < m->n_problems; i++) {
        (void)json_array_append_new(problems, shape_text(m->problems[i]));
    }
    (void)json_object_update_new(job->result, summarize(job, backup));
    (void)json_object_update_new(
        job->result, json_pack("{s:o,s:o,s:o}", "contents", contents, "problems", problems,
                               "skipped", shape_backup_skipped(m->skipped, m->n_skipped)));
    (void)json_object_set_new(job->result, "one_by_one",
                              shape_backup_skipped(m->one_by_one, m->n_one_by_one));
    return true;
}

bool backup_list(struct backup_job *job)
{
    struct backup_catalog catalog;

    if (!repository_list(job, &catalog)) {
        return false;
    }
    if (catalog.damaged) {
        command_say(job->command, "warning: restic cannot read every snapshot, so backups may be "
                                  "missing here: run `flyrpc backup check`");
    }
    if (job->request->from[0] != '\0') {
        const struct backup_snapshot *backup = repository_backup(job, &catalog, job->request->from);
        return backup != NULL && list_contents(job, backup);
    }
    json_t *list = json_array();
    for (size_t i = 0; i < catalog.n_snapshots; i++) {
        if (catalog.snapshots[i]->is_manifest) {
            (void)json_array_append_new(list, summarize(job, catalog.snapshots[i]));
        }
    }
    return json_object_set_new(job->result, "backups", list) == 0;
}

bool backup_check(struct backup_job *job)
{
    struct backup_catalog catalog;
    json_int_t count = 0;

    command_step(job->command, "verify_repository", NULL, "reading all data in the repository");
    if (!repository_unlock(job) ||
        restic_run(&job->restic, (const char *const[]){"check", "--read-data", NULL}, NULL, NULL,
                   &job->error) != FLY_OK ||
        !repository_list(job, &catalog)) {
        return false;
    }
    for (size_t i = 0; i < catalog.n_snapshots; i++) {
        const struct backup_snapshot *s = catalog.snapshots[i];
        for (size_t k = 0; k < s->n_parts; k++) {
            if (repository_find(&catalog, s->parts[k]) == NULL) {
                return backup_fail(job, FLY_DATA_LOSS,
                                   "the repository is damaged: backup %s lacks the snapshot %s",
                                   s->id, s->parts[k]);
            }
        }
        count += s->is_manifest;
    }
    return json_object_set_new(job->result, "checked", json_integer(count)) == 0;
}

/* --- keys --- */

static const struct backup_snapshot *newest_backup(struct backup_job *job,
                                                   const struct backup_catalog *catalog)
{
    const struct backup_snapshot *newest = NULL;

    for (size_t i = 0; i < catalog->n_snapshots; i++) {
        const struct backup_snapshot *s = catalog->snapshots[i];
        if (s->is_manifest && newest != NULL && strcmp(s->series, newest->series) != 0) {
            (void)backup_fail(job, FLY_FAILED_PRECONDITION,
                              "the repository has backups of several clusters, such as %s and %s: "
                              "choose one with --from",
                              newest->id, s->id);
            return NULL;
        }
        newest = newest == NULL && s->is_manifest ? s : newest;
    }
    if (newest == NULL) {
        (void)backup_fail(job, FLY_NOT_FOUND, "the repository has no backup");
    }
    return newest;
}

bool backup_write_keys(struct backup_job *job, const char *from, const char *directory)
{
    struct backup_catalog catalog;
    const struct backup_snapshot *backup =
        !backup_probe_server(job) || !repository_list(job, &catalog) ? NULL
        : from[0] != '\0' ? repository_backup(job, &catalog, from)
                          : newest_backup(job, &catalog);
    const Fly__V1__BackupManifest *m =
        backup != NULL ? repository_read_manifest(job, backup->id) : NULL;

    if (m == NULL) {
        return false;
    }
    bool ok = mkdir(directory, 0700) == 0;
    for (size_t i = 0; ok && i < m->n_keys; i++) {
        const Fly__V1__SavedKey *key = m->keys[i];
        if (strchr(key->name, '/') != NULL) {
            return backup_fail(job, FLY_DATA_LOSS, "a key in the backup has an invalid name");
        }
        const int fd = open(backup_text(job, "%s/%s", directory, key->name),
                            O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        ok = fd >= 0 && backup_write(job, fd, key->contents.data, key->contents.len);
        ok = fd >= 0 && close(fd) == 0 && ok;
    }
    if (!ok) {
        return backup_fail(job, FLY_UNKNOWN, "cannot create %s: %s", directory, strerror(errno));
    }
    return json_object_update_new(job->result, json_pack("{s:s,s:o}", "backup", backup->id,
                                                         "directory", shape_text(directory))) == 0;
}

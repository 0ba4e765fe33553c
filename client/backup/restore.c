#include "client/backup/restore.h"

#include <string.h>

#include "client/cli/say.h"
#include "client/lib/advice.h"
#include "client/lib/output/shape.h"
#include "fly/v1/apps.rpc.h"
#include "fly/v1/credential_nodes.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/time.h"
#include "proto/base/timeline.h"
#include "proto/model/destroy_policy.h"

/* --- before anything changes --- */

static void say_age(const struct restoring *r, const char *kind, const char *name, int64_t time_ms)
{
    char when[FLY_TIME_TEXT_SIZE];

    fly_time_format(time_ms, when);
    if (time_ms < r->manifest->time_ms || timeline_is_ahead(time_ms, r->manifest->time_ms)) {
        command_say(r->job->command, "%s %s comes from an earlier backup, of %s", kind, name, when);
    }
}

/* What the app will not get from the backup. */
static void note_gaps(struct restoring *r, const Fly__V1__App *app)
{
    for (size_t i = 0; i < r->n_records; i++) {
        if (restore_find_planned(r, r->records[i]) == app) {
            restore_note_settings(r, app, r->records[i]);
        }
    }
    for (size_t i = 0; i < r->manifest->n_volumes; i++) {
        const Fly__V1__SavedVolume *v = r->manifest->volumes[i];
        if (v->image == NULL && backup_volume_user(app, v->owner, v->name) != NULL) {
            restore_note(r, backup_text(r->job, "the backup has no copy of volume %s", v->name));
        }
    }
    for (size_t i = 0; i < r->manifest->n_one_by_one; i++) {
        const Fly__V1__BackupOmission *note = r->manifest->one_by_one[i];
        if (strcmp(note->app, app->name) == 0 && strcmp(note->owner, app->owner) == 0) {
            restore_note(r, note->text);
        }
    }
    for (size_t i = 0; i < r->manifest->n_skipped; i++) {
        const Fly__V1__BackupOmission *skipped = r->manifest->skipped[i];
        if (strcmp(skipped->app, app->name) == 0 && strcmp(skipped->owner, app->owner) == 0) {
            restore_note(r, backup_text(r->job, "the backup has no copy of %s", skipped->text));
        }
    }
}

static bool is_changed(const struct restoring *r, const Fly__V1__App *record)
{
    return restore_find_hold(r, record) != NULL || restore_find_planned(r, record) != NULL;
}

static void describe_plan(struct restoring *r)
{
    json_t *planned = json_array();
    char when[FLY_TIME_TEXT_SIZE];

    fly_time_format(r->manifest->time_ms, when);
    command_say(r->job->command, "using backup %s of %s%s", r->backup->id, when,
                r->manifest->n_problems > 0 ? ", which is partial" : "");
    for (size_t i = 0; i < r->plan.n_apps; i++) {
        const Fly__V1__App *app = r->plan.apps[i]->record;
        say_age(r, "app", app->name, r->plan.apps[i]->time_ms);
        note_gaps(r, app);
        (void)json_array_append_new(planned, json_sprintf("app %s of %s", app->name, app->owner));
    }
    restore_note_domains(r);
    restore_note_holdings(r);
    for (size_t i = 0; i < r->plan.n_volumes; i++) {
        const Fly__V1__SavedVolume *v = r->plan.volumes[i];
        say_age(r, "volume", v->name, v->time_ms);
        (void)json_array_append_new(planned, json_sprintf("volume %s of %s", v->name, v->owner));
    }
    for (size_t i = 0; i < r->n_records; i++) {
        if (r->records[i]->rollout != NULL && is_changed(r, r->records[i])) {
            restore_note(r, backup_text(r->job, "the restore cancels the rollout of app %s",
                                        r->records[i]->name));
        }
    }
    for (size_t i = 0; i < r->plan.n_queues; i++) {
        (void)json_array_append_new(planned,
                                    json_sprintf("queue %s", r->plan.queues[i]->queue->name));
    }
    if (r->restores_machines_file) {
        (void)json_array_append_new(planned, json_string("machines file"));
    }
    (void)json_object_set_new(r->job->result, "planned", planned);
}

static bool verify_part(struct restoring *r, const Fly__V1__SavedPart *part, const char *kind,
                        const char *name)
{
    struct backup_job *job = r->job;
    const char *what = backup_text(job, "verifying %s %s", kind, name);

    if (part == NULL) {
        return true;
    }
    command_notice(job->command,
                   (struct progress_notice){.level = NOTICE_LEVEL(INFO), .code = "verify_part"},
                   "%s", what);
    return repository_copy_part(job, part, -1, what) ||
           backup_fail(job, job->error.status, "cannot read %s %s, so nothing was changed; %s: %s",
                       kind, name,
                       advice_has_command_line() ? "--from chooses another backup"
                                                 : "choose another backup",
                       job->error.text);
}

static bool verify_plan(struct restoring *r)
{
    bool ok = true;

    for (size_t i = 0; ok && i < r->plan.n_volumes; i++) {
        ok = verify_part(r, r->plan.volumes[i]->image, "volume", r->plan.volumes[i]->name);
    }
    for (size_t i = 0; ok && i < r->plan.n_apps; i++) {
        ok = verify_part(r, r->plan.apps[i]->contents, "app", r->plan.apps[i]->record->name);
    }
    return ok;
}

static bool cancel_rollouts(struct restoring *r)
{
    bool ok = true;

    for (size_t i = 0; ok && i < r->n_records; i++) {
        ok = !is_changed(r, r->records[i]) || restore_cancel_rollout(r, r->records[i]);
    }
    return ok;
}

/* Protects what the restore would replace without a question: an app that is newer than the plan
 * stops the restore, and saved values go to the trash. */
static bool prepare_record(struct restoring *r, const Fly__V1__App *saved)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    const Fly__V1__App *live = restore_find_app(r, saved->owner, saved->name);

    if (restore_overwrites(saved, live)) { /* the plan has asked about this app */
        return true;
    }
    live = restore_read_record(r, saved); /* verifying the backup may have taken long */
    if (live == NULL) {
        return false;
    }
    if (app_is_listed(live) && live->restoring == NULL && !r->job->request->overwrite) {
        return backup_fail(
            r->job, FLY_ALREADY_EXISTS,
            "app %s was created while the restore verified the backup: run the command again",
            live->name);
    }
    if (live->preset == NULL || restore_overwrites(saved, live)) {
        return true;
    }
    /* A destroy would end an unfinished restore. */
    if (live->restoring != NULL) {
        restore_note(r,
                     backup_text(r->job, "the restored release replaces the saved values of app %s",
                                 live->name));
        return true;
    }
    request.name = live->name;
    request.owner = live->owner;
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_DESTROY;
    request.id = fly_rng_next(&r->job->command->session.rng) | 1;
    request.revision = live->revision;
    if (backup_call(r->job, &rpc_apps_change, &request.base) == NULL) {
        return false;
    }
    restore_note(r, backup_text(r->job, "the saved values of app %s go to the trash of %s",
                                live->name, live->owner));
    return true;
}

/* --- settings: the cluster's own stay, unless the user has chosen to overwrite --- */

static void restore_regions(struct restoring *r)
{
    const Fly__V1__RegionsRequest ask = FLY__V1__REGIONS_REQUEST__INIT;
    const Fly__V1__RegionsReply *live = backup_call(r->job, &rpc_edge_regions, &ask.base);

    for (size_t i = 0; i < r->manifest->n_regions; i++) {
        Fly__V1__SetRequest set = FLY__V1__SET_REQUEST__INIT;
        set.region = r->manifest->regions[i];
        bool known = set.region->city[0] == '\0'; /* only machines named it */
        for (size_t k = 0; live != NULL && k < live->n_regions; k++) {
            known = known || (strcmp(live->regions[k]->code, set.region->code) == 0 &&
                              live->regions[k]->city[0] != '\0');
        }
        if (!known && (live == NULL || backup_call(r->job, &rpc_edge_set, &set.base) == NULL)) {
            (void)restore_problem(r, "region", set.region->code, "");
        }
    }
}

static bool has_limit(const Fly__V1__Quota *q)
{
    return q->max_ttl_s != 0 || q->unlimited ||
           (q->max != NULL && (q->max->vms != 0 || q->max->cores != 0 ||
                               q->max->memory_bytes != 0 || q->max->devices[0] != '\0'));
}

static void restore_quotas(struct restoring *r)
{
    const Fly__V1__QuotasRequest ask = FLY__V1__QUOTAS_REQUEST__INIT;
    const Fly__V1__QuotasReply *live = backup_call(r->job, &rpc_edge_quotas, &ask.base);

    for (size_t i = 0; i < r->manifest->n_quotas; i++) {
        Fly__V1__SetRequest set = FLY__V1__SET_REQUEST__INIT;
        set.quota = r->manifest->quotas[i];
        set.sets_ttl = set.sets_devices = true;
        set.confirmed = true; /* the machines may come later */
        bool stays =
            !has_limit(set.quota) || (set.quota->is_default && live != NULL &&
                                      live->default_quota != NULL && !r->job->request->overwrite);
        for (size_t k = 0; live != NULL && k < live->n_quotas; k++) {
            stays = stays || (strcmp(live->quotas[k]->subject, set.quota->subject) == 0 &&
                              has_limit(live->quotas[k]) && !live->quotas[k]->inherited &&
                              !r->job->request->overwrite);
        }
        if (!stays && (live == NULL || backup_call(r->job, &rpc_edge_set, &set.base) == NULL)) {
            (void)restore_problem(r, "the quota of",
                                  set.quota->is_default ? "the other users" : set.quota->subject,
                                  "");
        }
    }
}

/* Even with --yes, a credential that the cluster has replaced or removed does not return. */
static void restore_credentials(struct restoring *r)
{
    for (size_t i = 0; i < r->manifest->n_credentials && !session_interrupted(); i++) {
        const Fly__V1__CredentialEntry *entry = r->manifest->credentials[i];
        const Fly__V1__Credential *c = entry->credential;
        const char *owner = r->job->request->owner;
        if (c == NULL || (owner[0] != '\0' && strcmp(owner, c->owner) != 0)) {
            continue;
        }
        const Fly__V1__RestoreCredentialReply *reply =
            backup_call(r->job, &rpc_credential_nodes_restore, &entry->base);
        if (reply == NULL) {
            (void)restore_problem(r, "credential", c->target, c->owner);
        } else if (reply->removed) {
            restore_note(
                r, backup_text(r->job, "credential %s of %s stays removed", c->target, c->owner));
        } else if (reply->copies > 0) {
            restore_done(r, "credential", c->target, c->owner);
        }
    }
}

/* --- the restore --- */

static bool has_volumes(const Fly__V1__App *app)
{
    for (size_t i = 0; i < app->current->n_processes; i++) {
        if (app->current->processes[i]->n_volumes > 0) {
            return true;
        }
    }
    return false;
}

static bool is_whole(const Fly__V1__StartBackupRequest *q)
{
    return q->app[0] == '\0' && q->volume[0] == '\0';
}

/* It precedes the apps, which must not start with a wider audience. */
static bool restore_limit(const struct restoring *r)
{
    Fly__V1__SetRequest set = FLY__V1__SET_REQUEST__INIT;

    set.automatic_ports = backup_text(r->job, "lan");
    return !is_whole(r->job->request) || !restore_lacks_limit(r) ||
           backup_call(r->job, &rpc_edge_set, &set.base) != NULL;
}

/* Only a new cluster takes the policy. In the backup's own cluster, today's decision stays. */
static bool takes_destroy_policy(const struct restoring *r)
{
    return is_whole(r->job->request) &&
           (strcmp(r->manifest->destroy_policy, DESTROY_POLICY_OWNER) == 0 ||
            r->manifest->everyone_was_chosen) &&
           strcmp(r->manifest->cluster, r->job->order->cluster) != 0;
}

static void restore_destroy_policy(struct restoring *r)
{
    Fly__V1__SetRequest set = FLY__V1__SET_REQUEST__INIT;

    set.destroy_policy = r->manifest->destroy_policy;
    if (takes_destroy_policy(r) && backup_call(r->job, &rpc_edge_set, &set.base) == NULL) {
        (void)restore_problem(r, "the destroy policy", set.destroy_policy, "");
    }
}

/* Whether the restore of another app of the plan includes this one. */
static bool follows_its_app(const struct restoring *r, const Fly__V1__App *app)
{
    for (size_t i = 0; i < r->plan.n_apps && restore_includes_database(r, app); i++) {
        if (!restore_includes_database(r, r->plan.apps[i]->record)) {
            return true;
        }
    }
    return false;
}

enum { PASS_VOLUMES, PASS_LISTED, PASS_UNLISTED, PASS_COUNT };

/* Apps with volumes go first, because other apps usually depend on them. Saved values go last,
 * because they would hold their name against another user's app in the same backup. */
static int pass_of(const Fly__V1__App *app)
{
    return has_volumes(app)            ? PASS_VOLUMES
           : backup_app_is_listed(app) ? PASS_LISTED
                                       : PASS_UNLISTED;
}

static void apply_plan(struct restoring *r)
{
    const Fly__V1__StartBackupRequest *q = r->job->request;
    const bool whole = is_whole(q);

    if (whole) {
        restore_regions(r);
        restore_machines_file(r);
        restore_credentials(r); /* before an app follows its branch again */
    }
    for (size_t i = 0; i < r->plan.n_queues && !session_interrupted(); i++) {
        restore_queue(r, r->plan.queues[i]);
    }
    for (int pass = 0; pass < PASS_COUNT; pass++) {
        for (size_t i = 0; i < r->plan.n_apps && !session_interrupted(); i++) {
            const Fly__V1__App *app = r->plan.apps[i]->record;
            if (pass_of(app) == pass && !follows_its_app(r, app)) {
                restore_app(r, r->plan.apps[i]);
            }
        }
    }
    /* if the one app that was asked for has failed, its volumes stay as they are */
    const bool has_others = q->app[0] == '\0' || r->plan.n_apps == 0;
    for (size_t i = 0; has_others && i < r->plan.n_volumes && !session_interrupted(); i++) {
        if (!r->volume_tried[i]) {
            (void)restore_volume(r, i, 0);
        }
    }
    restore_end_holds(r);
    restore_rehome(r);
    restore_domains(r);
    if (whole && !session_interrupted()) {
        restore_quotas(r);
        restore_teams(r);
        restore_destroy_policy(r);
    }
    for (size_t i = 0; whole && i < r->manifest->n_problems; i++) {
        command_say(r->job->command, "when the backup was made, %s", r->manifest->problems[i]);
    }
    if (whole && strcmp(r->manifest->cluster, r->job->order->cluster) != 0) {
        command_say(r->job->command, "this cluster has new keys, so users must sign in again");
    }
    if (whole && r->job->order->own_series[0] == '\0') {
        command_say(r->job->command, "backups are off: turn them on with `flyrpc backup setup`");
    }
}

bool backup_restore(struct backup_job *job)
{
    const Fly__V1__StartBackupRequest *q = job->request;
    struct restoring r = {
        .job = job, .plan = FLY__V1__BACKUP_MANIFEST__INIT, .placed = FLY__V1__VOLUMES_REPLY__INIT};

    if (!restore_plan(&r)) {
        return false;
    }
    for (size_t i = 0; i < r.plan.n_apps; i++) {
        restore_keep_audience(&r, r.plan.apps[i], true);
    }
    if (restore_lacks_limit(&r)) {
        restore_note(
            &r, is_whole(q)
                    ? "the restore limits automatic ports to the LAN, as the backup's cluster did"
                    : "the backup's cluster limited automatic ports to the LAN, but this cluster "
                      "does not: see `flyrpc cluster audience`");
    }
    if (takes_destroy_policy(&r)) {
        restore_note(&r, r.manifest->everyone_was_chosen
                             ? "the restore lets everyone destroy an allocation, as the backup's "
                               "cluster did"
                             : "the restore limits destroy to an allocation's owner, as the "
                               "backup's cluster did");
    }
    describe_plan(&r);
    restore_summarise(&r);
    const json_t *existing = json_object_get(job->result, "existing");
    const size_t count = json_array_size(existing);
    if (q->dry_run) {
        return true;
    }
    if (count > 0 && !q->overwrite && !q->skip_existing) {
        return backup_fail(job, FLY_ALREADY_EXISTS,
                           "%s%s, so nothing was changed: %s overwrites what exists, and %s "
                           "restores only the rest",
                           json_string_value(json_array_get(existing, 0)),
                           count > 1 ? backup_text(job, " and %zu more exist", count - 1)
                                     : " exists",
                           ADVISE_ACTION(ADVICE_OVERWRITE), ADVISE_ACTION(ADVICE_SKIP_EXISTING));
    }
    if (!verify_plan(&r) || !restore_limit(&r) || !cancel_rollouts(&r)) {
        return false;
    }
    for (size_t i = 0; i < r.plan.n_apps; i++) {
        if (!prepare_record(&r, r.plan.apps[i]->record)) {
            return false;
        }
    }
    r.restored = json_array();
    r.problems = json_array();
    (void)json_object_update_new(
        job->result, json_pack("{s:o,s:o}", "restored", r.restored, "problems", r.problems));
    apply_plan(&r);
    if (session_interrupted() && !advice_has_command_line()) {
        return backup_fail(job, FLY_CANCELLED,
                           "interrupted: restore the backup %s with %s to continue", r.backup->id,
                           ADVISE_ACTION(q->overwrite ? ADVICE_OVERWRITE : ADVICE_SKIP_EXISTING));
    }
    if (session_interrupted()) {
        return backup_fail(job, FLY_CANCELLED,
                           "interrupted: repeat the command with --from %s %s to continue",
                           r.backup->id, q->overwrite ? "--yes" : "--skip-existing");
    }
    return json_array_size(r.problems) == 0 ||
           backup_fail(job, FLY_UNKNOWN, "the restore is incomplete: %s",
                       json_string_value(json_array_get(r.problems, 0)));
}

/*
 * machines_file - saves and restores the cluster's machines file.
 *
 * The manifest has the rows as `flyrpc machines export` prints them, and a restore applies that
 * text.
 */
#include "client/lib/machines_file.h"

#include <stdlib.h>
#include <string.h>

#include "client/backup/restore.h"
#include "client/backup/save.h"
#include "client/lib/output/shape_machines_file.h"

void save_machines_file(struct saving *s)
{
    struct backup_job *job = s->job;
    struct machines_export export = {.page_count = 0};
    struct failure failure = {0};
    const bool read =
        machines_file_export(&job->command->session, BACKUP_CALL_MS, &export, &failure) == FLY_OK;
    const bool current = read && machines_export_check(&export.file, &failure) == FLY_OK;
    Fly__V1__BackupManifest *m = s->manifest;

    if (!current && strcmp(s->previous->cluster, job->order->cluster) == 0) {
        m->machines_file = s->previous->machines_file;
        m->machines_file_version = s->previous->machines_file_version;
    }
    if (read && export.file.version > m->machines_file_version) {
        char *text = shape_machines_csv(&export.file);
        const size_t size = strlen(text) + 1;
        m->machines_file = memcpy(backup_alloc(job, size), text, size);
        m->machines_file_version = export.file.version;
        free(text);
    }
    /* A peer that is down does not make the backups of a cluster without a file partial. */
    if (!current && (m->machines_file_version != 0 || export.file.damaged || !read)) {
        saving_problem(
            s, backup_text(job, "the machines file %s: %s",
                           m->machines_file_version != 0 ? "may be outdated" : "was not saved",
                           failure.message));
    } else if (read && !current) {
        char *none = backup_text(job, "%s", "");
        save_skip(s, none, none, backup_text(job, "any machines file that only absent peers have"));
    }
    machines_export_fini(&export);
    failure_fini(&failure);
}

/* `rows_from` selects the rows of a plan. *out gets them, and the reply's numbers. */
static bool apply(struct restoring *r, bool plan, size_t rows_from,
                  Fly__V1__ApplyMachinesReply *out)
{
    Fly__V1__ApplyMachinesRequest request = FLY__V1__APPLY_MACHINES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    char *text = r->manifest->machines_file;

    request.text = (ProtobufCBinaryData){strlen(text), (uint8_t *)text};
    request.name = backup_text(r->job, "the backup's machines file");
    request.plan = plan;
    request.restores = true;
    request.rows_from = (uint32_t)rows_from;
    request.replaces = r->plan.machines_file_version;
    request.confirmed = r->job->request->overwrite;
    const bool done = machines_file_apply(&r->job->command->session, &request, BACKUP_CALL_MS,
                                          &reply, &failure) == FLY_OK;
    if (done) {
        const ProtobufCBinaryData packed = backup_pack(r->job, reply.message);
        *out = *(const Fly__V1__ApplyMachinesReply *)backup_unpack(
            r->job, reply.message->descriptor, packed.data, packed.len);
    }
    rpc_reply_fini(&reply);
    return done || backup_fail_call(r->job, &failure);
}

/* Also decides which machines the restore closes. */
static bool make_plan(struct restoring *r, Fly__V1__ApplyMachinesReply *plan)
{
    Fly__V1__ApplyMachinesReply all = FLY__V1__APPLY_MACHINES_REPLY__INIT;

    do {
        if (!apply(r, true, all.n_rows, plan)) {
            return false;
        }
        if (plan->n_rows == 0) {
            return backup_fail(r->job, FLY_UNAVAILABLE,
                               "a peer is too old to close restored machines: finish the upgrade");
        }
        for (size_t i = 0; i < plan->n_rows; i++) {
            BACKUP_APPEND(r->job, &all, rows, plan->rows[i]);
        }
    } while (all.n_rows < plan->machines);
    return restore_plan_holdings(r, all.rows, all.n_rows);
}

/* If the peers cannot be asked now, the restore later replaces only version 0, which is no file. */
bool restore_plan_machines_file(struct restoring *r)
{
    Fly__V1__ApplyMachinesReply plan = FLY__V1__APPLY_MACHINES_REPLY__INIT;
    const struct fly_error before = r->job->error;

    if (r->manifest->machines_file[0] == '\0' ||
        (make_plan(r, &plan) && !plan.damaged &&
         plan.added + plan.changed + plan.renamed + plan.removed == 0)) {
        return false;
    }
    r->job->error = before;
    r->restores_machines_file = true;
    r->plan.machines_file_version = plan.version;
    for (size_t i = 0; i < plan.n_warnings && !r->job->request->skip_existing; i++) {
        restore_note(r, backup_text(r->job, "warning: %s", plan.warnings[i]));
    }
    if (plan.removed > 0 && !r->job->request->skip_existing) {
        restore_note(r, backup_text(r->job,
                                    "the backup's machines file removes %u of today's machines",
                                    plan.removed));
    }
    return plan.version != 0 || plan.damaged;
}

void restore_machines_file(struct restoring *r)
{
    Fly__V1__ApplyMachinesReply reply;

    if (r->restores_machines_file && !r->has_planned_machines && make_plan(r, &reply)) {
        restore_note_holdings(r);
    }
    if ((r->restores_machines_file && !r->has_planned_machines) || !restore_close_machines(r) ||
        (r->restores_machines_file && !apply(r, false, 0, &reply))) {
        (void)restore_problem(r, "machines", "file", "");
        return;
    }
    if (r->restores_machines_file) {
        restore_done(r, "machines", "file", "");
    }
    restore_bookings(r);
}

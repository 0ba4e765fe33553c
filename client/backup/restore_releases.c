/* restore_releases - stores an app's workloads on a host, with the files that no host has. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "client/backup/restore.h"
#include "client/lib/output/progress.h"
#include "client/lib/scratch.h"
#include "client/lib/upload.h"
#include "fly/v1/apps.rpc.h"

enum { PAUSE_MS = 200, PART_MS = 60000 };

struct staging {
    struct backup_job *job;
    const Fly__V1__SavedApp *saved;
    uint32_t slice;
    int contents; /* a temporary copy of the app's files; -1: not needed yet */
};

static bool fetch_contents(struct staging *s)
{
    struct backup_job *job = s->job;

    if (s->saved->contents == NULL) {
        return backup_fail(job, FLY_DATA_LOSS, "the backup lacks the app's files");
    }
    s->contents = scratch_file();
    if (s->contents < 0) {
        return backup_fail(job, FLY_UNAVAILABLE, "cannot create a temporary file on node %s: %s",
                           job->order->node, strerror(errno));
    }
    return repository_copy_part(job, s->saved->contents, s->contents,
                                backup_text(job, "files of %s", s->saved->record->name));
}

/* One file in the copy of the app's files. */
struct saved_range {
    int fd;
    uint64_t start;
    uint64_t size;
    const char *activity;
};

static enum fly_status read_part(void *user, uint64_t offset, ProtobufCBinaryData out,
                                 struct failure *failure)
{
    const struct saved_range *range = user;

    return pread(range->fd, out.data, out.len, (off_t)(range->start + offset)) == (ssize_t)out.len
               ? FLY_OK
               : failure_set(failure, FLY_DATA_LOSS, "the backup has only part of the app's files");
}

static void show_progress(void *user, uint64_t have)
{
    const struct saved_range *range = user;

    progress_transfer(range->activity, have, range->size);
}

static bool upload(struct staging *s, const Fly__V1__SavedFile *file, uint64_t start)
{
    struct saved_range range = {
        .fd = s->contents,
        .start = start,
        .size = file->size,
        .activity = backup_text(s->job, "uploading the files of %s", s->saved->record->name)};
    struct upload_source source = {.about = FLY__V1__UPLOAD_REQUEST__INIT,
                                   .timeout_ms = PART_MS,
                                   .read = read_part,
                                   .progress = show_progress,
                                   .user = &range};
    struct failure failure = {0};

    source.about.slice = s->slice;
    source.about.digest = file->digest;
    source.about.size = file->size;
    source.about.layer = file->layer;
    return upload_send(&s->job->command->session, &source, &failure) == FLY_OK ||
           backup_fail_call(s->job, &failure);
}

static bool is_digest(ProtobufCBinaryData a, ProtobufCBinaryData b)
{
    return a.len == b.len && a.len > 0 && memcmp(a.data, b.data, a.len) == 0;
}

static bool upload_files(struct staging *s, const Fly__V1__Workload *w)
{
    uint64_t start = 0;
    bool ok = s->contents >= 0 || fetch_contents(s);

    for (size_t i = 0; ok && i < s->saved->n_files; i++) {
        const Fly__V1__SavedFile *file = s->saved->files[i];
        bool needed = is_digest(file->digest, w->folder);
        for (size_t k = 0; w->image != NULL && k < w->image->n_layers; k++) {
            needed = needed || is_digest(file->digest, w->image->layers[k]->digest);
        }
        ok = !needed || upload(s, file, start);
        start += file->size;
    }
    progress_end();
    return ok;
}

static bool stage(struct staging *s, const Fly__V1__Workload *w)
{
    Fly__V1__StageRequest request = FLY__V1__STAGE_REQUEST__INIT;
    bool uploaded = false;

    request.slice = s->slice;
    request.owner = s->saved->record->owner;
    request.workload = backup_pack(s->job, &w->base);
    for (;;) {
        struct rpc_reply reply = {0};
        struct failure failure = {0};
        const enum fly_status status =
            session_call_again(&s->job->command->session, &rpc_apps_stage, &request.base,
                               BACKUP_CALL_MS, &reply, &failure);
        const bool fetching =
            status == FLY_OK && ((const Fly__V1__StageReply *)reply.message)->fetching;
        rpc_reply_fini(&reply);
        if (status != FLY_OK && !uploaded &&
            failure.reason == FLY__V1__REASON__REASON_FOLDER_MISSING) {
            failure_fini(&failure);
            uploaded = true;
            if (!upload_files(s, w)) {
                return false;
            }
        } else if (!fetching) {
            return status == FLY_OK || backup_fail_call(s->job, &failure);
        }
    }
}

bool restore_releases(struct restoring *r, const Fly__V1__SavedApp *saved,
                      Fly__V1__Workload *const *workloads, size_t count, uint32_t slice)
{
    struct staging s = {.job = r->job, .saved = saved, .slice = slice, .contents = -1};
    bool ok = true;

    for (size_t i = 0; ok && i < count; i++) {
        ok = stage(&s, workloads[i]);
    }
    if (s.contents >= 0) {
        (void)close(s.contents);
    }
    return ok;
}

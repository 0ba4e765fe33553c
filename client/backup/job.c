#include "client/backup/job.h"

#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/lib/output/progress.h"
#include "fly/v1/admin.rpc.h"
#include "fly/v1/apps.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

struct backup_kept {
    struct backup_kept *next;
    max_align_t bytes[];
};

void backup_job_fini(struct backup_job *job)
{
    while (job->kept != NULL) {
        struct backup_kept *next = job->kept->next;
        free(job->kept);
        job->kept = next;
    }
    json_decref(job->result);
}

void *backup_alloc(struct backup_job *job, size_t size)
{
    struct backup_kept *kept = calloc(1, sizeof *kept + size);

    FLY_CHECK(kept != NULL);
    kept->next = job->kept;
    job->kept = kept;
    return kept->bytes;
}

/* An array is full when its count is 0 or a power of two. */
void *backup_grow(struct backup_job *job, void *array, size_t count, size_t size)
{
    if ((count & (count - 1)) != 0) {
        return array;
    }
    void *grown = backup_alloc(job, (count > 0 ? 2 * count : 1) * size);
    return count > 0 ? memcpy(grown, array, count * size) : grown;
}

void *backup_message(struct backup_job *job, const ProtobufCMessageDescriptor *type)
{
    void *message = backup_alloc(job, type->sizeof_message);

    protobuf_c_message_init(type, message);
    return message;
}

static void *allocate(void *job, size_t size)
{
    return backup_alloc(job, size);
}

static void release(void *job, void *pointer)
{
    (void)job;
    (void)pointer;
}

void *backup_unpack(struct backup_job *job, const ProtobufCMessageDescriptor *type,
                    const void *bytes, size_t size)
{
    ProtobufCAllocator allocator = {allocate, release, job};

    return protobuf_c_message_unpack(type, &allocator, size, bytes);
}

ProtobufCBinaryData backup_pack(struct backup_job *job, const ProtobufCMessage *message)
{
    uint8_t *bytes = backup_alloc(job, protobuf_c_message_get_packed_size(message));

    return (ProtobufCBinaryData){protobuf_c_message_pack(message, bytes), bytes};
}

char *backup_text(struct backup_job *job, const char *format, ...)
{
    char *text = NULL;
    va_list arguments;

    va_start(arguments, format);
    const int size = vasprintf(&text, format, arguments);
    va_end(arguments);
    FLY_CHECK(size >= 0);
    char *kept = memcpy(backup_alloc(job, (size_t)size + 1), text, (size_t)size);
    free(text);
    return kept;
}

bool backup_fail(struct backup_job *job, enum fly_status status, const char *format, ...)
{
    struct fly_error error = {.status = status};
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(error.text, sizeof error.text, format, arguments);
    va_end(arguments);
    job->error = error;
    return false;
}

bool backup_fail_call(struct backup_job *job, struct failure *failure)
{
    (void)backup_fail(job, failure->status, "%s%s%s", failure->message,
                      failure->hint[0] != '\0' ? "; " : "", failure->hint);
    failure_fini(failure);
    return false;
}

void *backup_call(struct backup_job *job, const struct rpc_method *method,
                  const ProtobufCMessage *request)
{
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    void *message = NULL;

    if (session_call_again(&job->command->session, method, request, BACKUP_CALL_MS, &reply,
                           &failure) == FLY_OK) {
        uint8_t *bytes = malloc(protobuf_c_message_get_packed_size(reply.message) + 1);
        FLY_CHECK(bytes != NULL);
        const size_t size = protobuf_c_message_pack(reply.message, bytes);
        message = backup_unpack(job, reply.message->descriptor, bytes, size);
        free(bytes);
    } else {
        (void)backup_fail_call(job, &failure);
    }
    rpc_reply_fini(&reply);
    return message;
}

bool backup_app_is_pending(const Fly__V1__App *saved)
{
    return saved->preset != NULL || saved->current->number == 0;
}

bool backup_app_is_listed(const Fly__V1__App *saved)
{
    return saved->created || !backup_app_is_pending(saved);
}

const Fly__V1__ListAppsReply *backup_list_apps(struct backup_job *job, bool with_failed)
{
    Fly__V1__ListAppsReply *all = backup_message(job, &fly__v1__list_apps_reply__descriptor);
    Fly__V1__ListAppsRequest request = FLY__V1__LIST_APPS_REQUEST__INIT;

    request.with_pending = true;
    do {
        const Fly__V1__ListAppsReply *page = backup_call(job, &rpc_apps_list, &request.base);
        if (page == NULL) {
            return NULL;
        }
        for (size_t i = 0; i < page->n_apps; i++) {
            if (with_failed || app_holds_name(page->apps[i]->app)) {
                BACKUP_APPEND(job, all, apps, page->apps[i]);
            }
        }
        all->lan_only = page->lan_only;
        request.after = page->next;
    } while (request.after[0] != '\0');
    return all;
}

static const Fly__V1__ListMachinesReply *list_machines(struct backup_job *job, bool only_hosts)
{
    Fly__V1__ListMachinesReply *all =
        backup_message(job, &fly__v1__list_machines_reply__descriptor);
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;

    do {
        const Fly__V1__ListMachinesReply *page =
            backup_call(job, &rpc_edge_machines, &request.base);
        if (page == NULL) {
            return NULL;
        }
        for (size_t i = 0; i < page->n_machines; i++) {
            if (page->machines[i]->programs || !only_hosts) {
                BACKUP_APPEND(job, all, machines, page->machines[i]);
            }
        }
        if (page->n_unheard > 0) {
            all->unheard = page->unheard;
            all->n_unheard = page->n_unheard;
        }
        request.after = page->next;
    } while (request.after[0] != '\0');
    return all;
}

const Fly__V1__ListMachinesReply *backup_list_hosts(struct backup_job *job)
{
    return list_machines(job, true);
}

const Fly__V1__ListMachinesReply *backup_list_machines(struct backup_job *job)
{
    return list_machines(job, false);
}

static void add_once(struct backup_job *job, Fly__V1__VolumesReply *silent, char *name)
{
    for (size_t i = 0; i < silent->n_unreachable; i++) {
        if (strcmp(silent->unreachable[i], name) == 0) {
            return;
        }
    }
    BACKUP_APPEND(job, silent, unreachable, name);
}

/* The node that has shut down with this slice; NULL: there is none. */
static char *stopped_node(const Fly__V1__MembersReply *members, const char *slice)
{
    char *name = NULL;

    for (size_t i = 0; i < members->n_members; i++) {
        const Fly__V1__Member *m = members->members[i];
        if (m->n_slices > 0 && strcmp(m->slices[0]->slice, slice) == 0 &&
            m->state == FLY__V1__MEMBER_STATE__MEMBER_LEFT) {
            name = m->name;
        }
    }
    return name;
}

const Fly__V1__VolumesReply *backup_list_volumes(struct backup_job *job)
{
    const Fly__V1__VolumesRequest ask_volumes = FLY__V1__VOLUMES_REQUEST__INIT;
    const Fly__V1__MembersRequest ask_members = FLY__V1__MEMBERS_REQUEST__INIT;
    const Fly__V1__SlicesRequest ask_slices = FLY__V1__SLICES_REQUEST__INIT;
    Fly__V1__VolumesReply silent = FLY__V1__VOLUMES_REPLY__INIT;
    Fly__V1__VolumesReply *found = backup_call(job, &rpc_edge_volumes, &ask_volumes.base);
    const Fly__V1__MembersReply *members =
        found != NULL ? backup_call(job, &rpc_admin_members, &ask_members.base) : NULL;
    const Fly__V1__SlicesReply *slices =
        members != NULL ? backup_call(job, &rpc_admin_slices, &ask_slices.base) : NULL;

    if (slices == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < found->n_unreachable; i++) {
        add_once(job, &silent, found->unreachable[i]);
    }
    for (size_t i = 0; i < slices->n_slices; i++) {
        const Fly__V1__SliceInfo *s = slices->slices[i];
        char *stopped = stopped_node(members, s->slice);
        if (stopped != NULL && strcmp(s->state, "forgotten") != 0) {
            add_once(job, &silent, stopped);
        } else if (strcmp(s->state, "unreachable") == 0 && found->n_unreachable == 0) {
            add_once(job, &silent,
                     s->owner[0] != '\0' ? s->owner : backup_text(job, "of slice %s", s->slice));
        }
    }
    size_t created = 0;
    for (size_t i = 0; i < found->n_volumes; i++) {
        if (found->volumes[i]->size_bytes != 0) { /* an unfinished import has only a directory */
            found->volumes[created++] = found->volumes[i];
        }
    }
    found->n_volumes = created;
    found->unreachable = silent.unreachable;
    found->n_unreachable = silent.n_unreachable;
    return found;
}

const Fly__V1__MissingVolume *backup_find_missing(const Fly__V1__VolumesReply *list,
                                                  const char *owner, const char *name)
{
    for (size_t i = 0; i < list->n_missing; i++) {
        if (strcmp(list->missing[i]->subject, owner) == 0 &&
            strcmp(list->missing[i]->name, name) == 0) {
            return list->missing[i];
        }
    }
    return NULL;
}

/* `release` may be NULL. */
static const Fly__V1__AppProcess *user_in(const Fly__V1__AppRelease *release, const char *volume)
{
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (backup_names_include(p->volumes, p->n_volumes, volume)) {
            return p;
        }
    }
    return NULL;
}

const Fly__V1__AppProcess *backup_volume_user(const Fly__V1__App *app, const char *owner,
                                              const char *volume)
{
    return strcmp(app->owner, owner) == 0 ? user_in(app->current, volume) : NULL;
}

bool backup_app_mounts(const Fly__V1__App *app, const char *owner, const char *volume)
{
    return strcmp(app->owner, owner) == 0 &&
           (user_in(app->current, volume) != NULL ||
            (app->rollout != NULL && user_in(app->rollout->release, volume) != NULL));
}

bool backup_names_include(char *const *names, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

bool backup_is_restoring(const Fly__V1__App *app, const char *owner, const char *volume)
{
    const Fly__V1__AppRestore *restore = app->restoring;

    return restore != NULL && strcmp(app->owner, owner) == 0 &&
           (backup_names_include(restore->pending, restore->n_pending, volume) ||
            backup_names_include(restore->written, restore->n_written, volume));
}

void backup_waited(void *job)
{
    stall_step(&((struct backup_job *)job)->restic.stall);
}

bool backup_write(struct backup_job *job, int fd, const void *data, size_t size)
{
    for (size_t done = 0; done < size;) {
        const ssize_t written = write(fd, (const char *)data + done, size - done);
        if (session_interrupted() || (written < 0 && errno != EINTR && errno != EAGAIN)) {
            return false;
        }
        if (written < 0 && errno == EAGAIN) {
            stall_await_pipe(&job->restic.stall, fd, POLLOUT);
        }
        done += written > 0 ? (size_t)written : 0;
    }
    return true;
}

void backup_show_progress(void *user, uint64_t done_bytes, uint64_t total_bytes)
{
    progress_transfer(user, done_bytes, total_bytes > done_bytes ? total_bytes : done_bytes);
}

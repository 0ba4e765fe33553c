/*
 * written - keeps the databases and other files that a replica has written outside any volume. They
 * enter the trash when the replica's directory is removed, under ids that follow from the VM's.
 */
#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "node/platform/runtime/agent/trash/trash.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

enum { PREDICTED_MAX = 64, ANSWER_BYTES = 32 << 10, PREDICTIONS_MAX = 16 };
enum { FIXED_ARGUMENTS = 9, REPLICA_ARGUMENTS = 4, LEAVING_BYTES = 64 };

struct prediction {
    struct fly_list link;
    struct agent *agent;
    struct child_run child;
    uint64_t ticket;
    int output;
    size_t known_size; /* of what `output` had before the child started */
};

static void derive_id(uint64_t vm, const char *suffix, char out[static TRASH_ID_SIZE])
{
    char text[FLY_NAME_SIZE];
    uint8_t hash[crypto_generichash_BYTES_MIN];

    vmid_format(vm, text);
    (void)fly_append_string(text, sizeof text, suffix);
    (void)crypto_generichash(hash, sizeof hash, (const uint8_t *)text, strlen(text), NULL, 0);
    fly_crockford_encode(fly_load_u64(hash) >> 4, TRASH_ID_DIGITS, out);
}

void written_derive_ids(uint64_t vm, struct written_ids *out)
{
    derive_id(vm, "", out->databases);
    derive_id(vm, " files", out->files);
}

static bool is_of(const Fly__V1__RetainedLog *replica, const char *owner, const char *name)
{
    return replica != NULL && strcmp(replica->owner, owner) == 0 && strcmp(replica->app, name) == 0;
}

/* --- saving --- */

void written_saver(const struct local *l, struct written_command *out)
{
    Fly__V1__RetainedLog *replica = l->purged ? NULL : retained_logs_describe(l->agent, l->id);

    out->argv[0] = NULL;
    if (replica == NULL) {
        return;
    }
    volumes_find_tool(out->tool);
    written_derive_ids(l->id, &out->ids);
    (void)fly_copy_string(out->process, sizeof out->process, replica->process);
    (void)fly_copy_string(out->owner, sizeof out->owner, replica->owner);
    (void)fly_copy_string(out->app, sizeof out->app, replica->app);
    const char *const argv[WRITTEN_ARGUMENTS + 1] = {
        out->tool, "volume",   "save-written", out->ids.databases, out->ids.files,
        l->name,   out->owner, out->app,       out->process};
    memcpy(out->argv, argv, sizeof argv);
    fly__v1__retained_log__free_unpacked(replica, NULL);
}

static void delete_entries(struct agent *a, uint64_t vm)
{
    struct trash_entry entry;
    struct written_ids ids;

    written_derive_ids(vm, &ids);
    if (trash_read(trash_dir(a), ids.databases, &entry)) {
        trash_delete(a, ids.databases);
    }
    if (trash_read(trash_dir(a), ids.files, &entry)) {
        trash_delete(a, ids.files);
    }
}

void written_saved(const struct local *l)
{
    if (l->purged) {
        delete_entries(l->agent, l->id);
    }
}

/* The request may come before, while or after the replicas are removed, and it is repeated. */
void written_purge(struct agent *a, const char *owner, const char *name, int64_t destroyed_ms)
{
    for (struct fly_list *at = a->locals.next; at != &a->locals; at = at->next) {
        struct local *l = FLY_CONTAINER(at, struct local, link);
        Fly__V1__RetainedLog *replica = retained_logs_describe(a, l->id);
        l->purged =
            l->purged || (is_of(replica, owner, name) && replica->release_ms <= destroyed_ms);
        fly__v1__retained_log__free_unpacked(replica, NULL);
    }
    for (size_t i = 0; i < a->logs.count; i++) {
        const Fly__V1__RetainedLog *replica = a->logs.list[i].log;
        if (is_of(replica, owner, name) && replica->release_ms <= destroyed_ms &&
            replica->ended_ms >= destroyed_ms) {
            delete_entries(a, a->logs.list[i].vm);
        }
    }
}

/* --- predicting --- */

static void free_prediction(struct prediction *p)
{
    loop_close(&p->agent->loop, &p->child.watch);
    fly_list_drop(&p->link);
    p->agent->trash->prediction_count--;
    if (p->output >= 0) {
        (void)close(p->output);
    }
    free(p);
}

/* The output consists of entries, each with a tag and a length of one or two bytes. Returns the
 * size of the complete ones. */
static size_t whole_entries(const uint8_t *bytes, size_t size)
{
    size_t at = 0;

    while (size - at >= 3) {
        const uint8_t low = bytes[at + 1];
        const size_t length = low < 0x80 ? 2U + low : 3U + (low & 0x7fU) + bytes[at + 2] * 0x80U;
        if (length > size - at) {
            break;
        }
        at += length;
    }
    return at;
}

/* Packed replies, one behind the other, are one reply. */
static void on_predicted(struct child_run *child, int status)
{
    struct prediction *p = FLY_CONTAINER(child, struct prediction, child);
    uint8_t bytes[ANSWER_BYTES];
    const ssize_t size = pread(p->output, bytes, sizeof bytes, 0);
    struct agent_told told = {.bytes = {bytes, size > 0 ? whole_entries(bytes, (size_t)size) : 0}};

    if (status != 0 && size <= (ssize_t)p->known_size) {
        (void)fly_error_set(&told.error, FLY_UNAVAILABLE, "the host cannot read a replica's disk");
    }
    p->agent->hooks.told(p->agent->hooks.user, p->ticket, &told);
    free_prediction(p);
}

/* The replicas of earlier releases may still be stopping. */
static bool is_wanted(struct agent *a, uint64_t vm)
{
    FLY_CHECK(pthread_mutex_lock(&a->lock) == 0);
    const bool wanted = agent_core_has(a->core, vm);
    FLY_CHECK(pthread_mutex_unlock(&a->lock) == 0);
    return wanted;
}

static bool start_prediction(struct agent *a, const char *const *argv, struct fly_bytes known,
                             uint64_t ticket)
{
    struct prediction *p = calloc(1, sizeof *p);

    FLY_CHECK(p != NULL);
    *p = (struct prediction){.agent = a,
                             .child = {.loop = &a->loop, .watch.fd = -1, .ended = on_predicted},
                             .ticket = ticket,
                             .output = memfd_create("written", MFD_CLOEXEC),
                             .known_size = known.size};
    fly_list_append(&a->trash->predictions, &p->link);
    if (a->trash->prediction_count++ < PREDICTIONS_MAX && p->output >= 0 &&
        write(p->output, known.data, known.size) == (ssize_t)known.size &&
        child_run_stream(&p->child, argv, "/dev/null", p->output)) {
        return true;
    }
    free_prediction(p);
    return false;
}

/* The replica has been retired, and any entries of it will appear soon. */
static size_t pack_leaving(struct written_ids *ids, uint8_t out[static LEAVING_BYTES])
{
    Fly__V1__TrashReply reply = FLY__V1__TRASH_REPLY__INIT;
    Fly__V1__TrashEntry entries[] = {FLY__V1__TRASH_ENTRY__INIT, FLY__V1__TRASH_ENTRY__INIT};
    Fly__V1__TrashEntry *pointers[] = {&entries[0], &entries[1]};

    entries[0].id = ids->databases;
    entries[1].id = ids->files;
    entries[0].busy = entries[1].busy = true;
    reply.entries = pointers;
    reply.n_entries = FLY_ARRAY_COUNT(pointers);
    return fly__v1__trash_reply__pack(&reply, out);
}

void written_predict(struct agent *a, const Fly__V1__TrashQuestion *q, uint64_t ticket)
{
    static const char script[] =
        "tool=$1 vms=$2/vms owner=$3 app=$4 verb=$5 code=0; shift 5; while [ $# -gt 0 ]; do\n"
        "\"$0\" --inspect \"$vms/$1\" \"$tool\" volume $verb \"$2\" \"$3\" \"$1\" "
        "\"$owner\" "
        "\"$app\" \"$4\" ||\n"
        "[ ! -e \"$vms/$1/replica\" ] || code=1; shift 4; done; exit $code";
    char tool[PATH_MAX];
    const char *argv[FIXED_ARGUMENTS + REPLICA_ARGUMENTS * PREDICTED_MAX + 1] = {
        "sh",       "-c",    script,
        a->keeper,  tool,    a->dir,
        q->subject, q->name, q->with_markers ? "list-keepable" : "list-written"};
    struct written_ids ids[PREDICTED_MAX];
    char processes[PREDICTED_MAX][FLY_NAME_SIZE];
    uint8_t leaving[PREDICTED_MAX * LEAVING_BYTES];
    struct agent_told told = {.bytes = {leaving, 0}};
    size_t count = 0;

    volumes_find_tool(tool);
    for (struct fly_list *at = a->locals.next; at != &a->locals && count < PREDICTED_MAX;
         at = at->next) {
        const struct local *l = FLY_CONTAINER(at, struct local, link);
        Fly__V1__RetainedLog *replica = retained_logs_describe(a, l->id);
        const bool is_meant = is_of(replica, q->subject, q->name) && l->file.ids != 0;
        written_derive_ids(l->id, &ids[count]);
        if (is_meant && is_wanted(a, l->id)) {
            const char **words = &argv[FIXED_ARGUMENTS + REPLICA_ARGUMENTS * count];
            (void)fly_copy_string(processes[count], sizeof processes[count], replica->process);
            words[0] = l->name;
            words[1] = ids[count].databases;
            words[2] = q->with_written ? ids[count].files : "";
            words[3] = processes[count];
            count++;
        } else if (is_meant && q->with_written &&
                   told.bytes.size + LEAVING_BYTES <= sizeof leaving) {
            told.bytes.size += pack_leaving(&ids[count], leaving + told.bytes.size);
        }
        fly__v1__retained_log__free_unpacked(replica, NULL);
    }
    if (count > 0 && start_prediction(a, argv, told.bytes, ticket)) {
        return;
    }
    if (count > 0) {
        (void)fly_error_set(&told.error, FLY_UNAVAILABLE,
                            "the host cannot read its replicas' disks");
    }
    a->hooks.told(a->hooks.user, ticket, &told);
}

void written_close(struct agent *a)
{
    const struct fly_list *all = &a->trash->predictions;

    for (struct fly_list *at = all->next, *next; at != all; at = next) {
        next = at->next;
        free_prediction(FLY_CONTAINER(at, struct prediction, link));
    }
}

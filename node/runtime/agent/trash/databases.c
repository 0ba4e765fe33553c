/*
 * databases - keeps the databases that a replica has written outside any volume. They enter the
 * trash when the replica's directory is removed, under an id that follows from the VM's.
 */
#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "node/runtime/agent/trash/trash.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

/* A replica's answer has fewer than 500 bytes. */
enum { PREDICTED_MAX = 64, ANSWER_BYTES = 32 << 10, PREDICTIONS_MAX = 16, FIXED_ARGUMENTS = 8 };

struct prediction {
    struct fly_list link;
    struct agent *agent;
    struct child_run child;
    uint64_t ticket;
    int output;
};

static void derive_id(uint64_t vm, char out[static TRASH_ID_SIZE])
{
    char text[VMID_TEXT_SIZE];
    uint8_t hash[crypto_generichash_BYTES_MIN];

    vmid_format(vm, text);
    (void)crypto_generichash(hash, sizeof hash, (const uint8_t *)text, strlen(text), NULL, 0);
    fly_crockford_encode(fly_load_u64(hash) >> 4, TRASH_ID_DIGITS, out);
}

static bool is_of(const Fly__V1__RetainedLog *replica, const char *owner, const char *name)
{
    return replica != NULL && strcmp(replica->owner, owner) == 0 && strcmp(replica->app, name) == 0;
}

/* --- saving --- */

void databases_saver(const struct local *l, struct databases_command *out)
{
    Fly__V1__RetainedLog *replica = l->purged ? NULL : retained_logs_describe(l->agent, l->id);

    out->argv[0] = NULL;
    if (replica == NULL) {
        return;
    }
    volumes_find_tool(out->tool);
    derive_id(l->id, out->id);
    (void)fly_copy_string(out->owner, sizeof out->owner, replica->owner);
    (void)fly_copy_string(out->app, sizeof out->app, replica->app);
    const char *const argv[DATABASES_ARGUMENTS + 1] = {
        out->tool, "volume", "save-databases", out->id, out->owner, out->app, ""};
    memcpy(out->argv, argv, sizeof argv);
    fly__v1__retained_log__free_unpacked(replica, NULL);
}

static void delete_entry(struct agent *a, uint64_t vm)
{
    struct trash_entry entry;
    char id[TRASH_ID_SIZE];

    derive_id(vm, id);
    if (trash_read(trash_dir(a), id, &entry)) {
        trash_delete(a, id);
    }
}

void databases_saved(const struct local *l)
{
    if (l->purged) {
        delete_entry(l->agent, l->id);
    }
}

/* The request may come before, while or after the replicas are removed, and it is repeated. */
void databases_purge(struct agent *a, const char *owner, const char *name, int64_t destroyed_ms)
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
            delete_entry(a, a->logs.list[i].vm);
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

/* Packed replies, one behind the other, are one reply. */
static void on_predicted(struct child_run *child, int status)
{
    struct prediction *p = FLY_CONTAINER(child, struct prediction, child);
    uint8_t bytes[ANSWER_BYTES];
    const ssize_t size = pread(p->output, bytes, sizeof bytes, 0);
    struct agent_told told = {.bytes = {bytes, size > 0 ? (size_t)size : 0}};

    if (status != 0 && size <= 0) {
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

static bool start_prediction(struct agent *a, const char *const *argv, uint64_t ticket)
{
    struct prediction *p = calloc(1, sizeof *p);

    FLY_CHECK(p != NULL);
    *p = (struct prediction){.agent = a,
                             .child = {.loop = &a->loop, .watch.fd = -1, .ended = on_predicted},
                             .ticket = ticket,
                             .output = memfd_create("databases", MFD_CLOEXEC)};
    fly_list_append(&a->trash->predictions, &p->link);
    if (a->trash->prediction_count++ < PREDICTIONS_MAX && p->output >= 0 &&
        child_run_stream(&p->child, argv, "/dev/null", p->output)) {
        return true;
    }
    free_prediction(p);
    return false;
}

void databases_predict(struct agent *a, const char *owner, const char *name, uint64_t ticket)
{
    static const char script[] =
        "tool=$1 vms=$2/vms owner=$3 app=$4 code=0; shift 4; while [ $# -gt 0 ]; do\n"
        "\"$0\" --inspect \"$vms/$1\" \"$tool\" volume list-databases \"$2\" \"$owner\" \"$app\" "
        "\"$3\" ||\n"
        "[ ! -e \"$vms/$1/replica\" ] || code=1; shift 3; done; exit $code";
    char tool[PATH_MAX];
    const char *argv[FIXED_ARGUMENTS + 3 * PREDICTED_MAX + 1] = {"sh", "-c",   script, a->keeper,
                                                                 tool, a->dir, owner,  name};
    char ids[PREDICTED_MAX][TRASH_ID_SIZE];
    char processes[PREDICTED_MAX][FLY_NAME_SIZE];
    struct agent_told told = {.have = 0};
    size_t count = 0;

    volumes_find_tool(tool);
    for (struct fly_list *at = a->locals.next; at != &a->locals && count < PREDICTED_MAX;
         at = at->next) {
        const struct local *l = FLY_CONTAINER(at, struct local, link);
        Fly__V1__RetainedLog *replica = retained_logs_pending(a, l->id);
        if (is_of(replica, owner, name) && l->file.ids != 0 && is_wanted(a, l->id)) {
            derive_id(l->id, ids[count]);
            (void)fly_copy_string(processes[count], sizeof processes[count], replica->process);
            argv[FIXED_ARGUMENTS + 3 * count] = l->name;
            argv[FIXED_ARGUMENTS + 3 * count + 1] = ids[count];
            argv[FIXED_ARGUMENTS + 3 * count + 2] = processes[count];
            count++;
        }
        fly__v1__retained_log__free_unpacked(replica, NULL);
    }
    if (count > 0 && start_prediction(a, argv, ticket)) {
        return;
    }
    if (count > 0) {
        (void)fly_error_set(&told.error, FLY_UNAVAILABLE,
                            "the host cannot read its replicas' disks");
    }
    a->hooks.told(a->hooks.user, ticket, &told);
}

void databases_close(struct agent *a)
{
    const struct fly_list *all = &a->trash->predictions;

    for (struct fly_list *at = all->next, *next; at != all; at = next) {
        next = at->next;
        free_prediction(FLY_CONTAINER(at, struct prediction, link));
    }
}

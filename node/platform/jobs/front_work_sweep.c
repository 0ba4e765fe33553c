/*
 * front_work_sweep - now and then the jobs of each slice that is led here are looked through for
 * data that lies in files: what no job has any more goes, at all nodes, and what has too few copies
 * gets them again.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/work.rpc.h"
#include "node/platform/jobs/front_work_parts.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

enum {
    SWEEP_MS = 600000,
    AGAIN_MS = 10000,  /* when not all was told, or done */
    CHANGED_MS = 1000, /* after a node has come or gone */
    SLOTS = 4096,      /* jobs looked at in one turn */
    PART_REFS = 20000, /* told in one message */
    TELL_MS = 30000,
};

/* --- copies that are missing --- */

struct mend {
    struct work_wait wait; /* first: the store frees what is left in it */
    struct work_copy copy;
    uint8_t *data;
};

static void mend_next(struct front_work *w);

static void mended(struct mend *m)
{
    struct front_work *w = m->copy.work;

    free(m->data);
    free(m);
    w->sweep.mending = false;
    mend_next(w);
}

static void on_stored(struct front_work *w, struct work_wait *wait, struct store_task *task)
{
    (void)w;
    (void)task;
    mended(FLY_CONTAINER(wait, struct mend, wait));
}

static void on_copied(struct work_copy *c, bool good, struct fly_bytes got)
{
    struct mend *m = FLY_CONTAINER(c, struct mend, copy);

    if (!good || got.size == 0) { /* it went there, or nobody has it */
        c->work->sweep.missing += !good && c->data.size == 0;
        mended(m);
        return;
    }
    struct store_task *task = work_store_task(STORE_WRITE, c->slice);
    task->data = malloc(got.size);
    FLY_CHECK(task->data != NULL);
    memcpy(task->data, got.data, got.size);
    task->size = got.size;
    m->wait.then = on_stored;
    if (!work_store_ask(c->work, task, &m->wait)) {
        mended(m);
    }
}

static void on_read(struct front_work *w, struct work_wait *wait, struct store_task *task)
{
    struct mend *m = FLY_CONTAINER(wait, struct mend, wait);

    (void)w;
    if (task->ok) {
        m->data = task->data;
        task->data = NULL;
        m->copy.data = (struct fly_bytes){m->data, task->size};
    }
    work_copy_begin(&m->copy);
}

static void mend_next(struct front_work *w)
{
    struct work_sweep *s = &w->sweep;

    if (s->mending || s->lack_count == 0 || w->front->stopping) {
        return;
    }
    const struct work_lack *lack = &s->lacks[--s->lack_count];
    struct store_task *task = work_store_task(STORE_READ, lack->slice);
    struct mend *m = calloc(1, sizeof *m);
    FLY_CHECK(m != NULL);
    m->wait.then = on_read;
    m->copy = (struct work_copy){.work = w, .slice = lack->slice, .done = on_copied};
    memcpy(m->copy.ref, lack->ref, WORK_REF_SIZE);
    memcpy(task->ref, lack->ref, WORK_REF_SIZE);
    s->mending = work_store_ask(w, task, &m->wait);
    if (!s->mending) {
        free(m);
    }
}

static void add_lacks(struct front_work *w, uint32_t slice, const uint8_t *refs, size_t size)
{
    struct work_sweep *s = &w->sweep;
    const size_t count = size / WORK_REF_SIZE;

    if (s->lack_count + count > s->lack_room) {
        s->lack_room = s->lack_count + count;
        s->lacks = realloc(s->lacks, s->lack_room * sizeof *s->lacks);
        FLY_CHECK(s->lacks != NULL);
    }
    for (size_t i = 0; i < count; i++) {
        struct work_lack *lack = &s->lacks[s->lack_count++];
        lack->slice = slice;
        memcpy(lack->ref, refs + i * WORK_REF_SIZE, WORK_REF_SIZE);
    }
    s->again = s->again || count == WORK_MISSING_MAX;
    mend_next(w);
}

/* --- what is in use --- */

struct cleaned {
    struct work_wait wait; /* first: the store frees what is left in it */
    uint32_t slice;
};

static void on_cleaned(struct front_work *w, struct work_wait *wait, struct store_task *task)
{
    struct cleaned *c = FLY_CONTAINER(wait, struct cleaned, wait);

    if (task->ok) {
        add_lacks(w, c->slice, task->data, task->size);
    }
    free(c);
}

/* `context`: the slice, if that node should have its copies. */
static void on_told(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct front_work *w = user;
    const Fly__V1__WorkKeepReply *told = (const Fly__V1__WorkKeepReply *)reply->message;

    w->copying--;
    if (reply->status == FLY_OK && context != 0) {
        add_lacks(w, (uint32_t)context, told->missing.data, told->missing.len);
    }
    rpc_reply_fini(reply);
}

static void tell_others(struct front_work *w, const Fly__V1__WorkKeepRequest *q)
{
    uint64_t weight = UINT64_MAX;
    uint64_t context = q->slice;
    const struct gossip_member *m = NULL;

    while ((m = work_keeper(w, q->slice, &weight)) != NULL) {
        const struct remote_call remote = {
            .to = m, .method = &rpc_work_keep, .request = &q->base, .timeout_ms = TELL_MS};
        if (front_send(w->front, &remote, on_told, w, context)) {
            w->copying++;
        } else {
            w->sweep.again = true;
        }
        context = 0;
    }
}

/* The next part of what is in use goes to the store here and to the other nodes. */
static void tell_part(struct front_work *w, struct owner_now now)
{
    struct work_sweep *s = &w->sweep;
    const size_t left = s->used_count - s->told;
    const size_t count = left < PART_REFS ? left : PART_REFS;
    struct store_task *task = work_store_task(STORE_CLEAN, s->slice);
    struct cleaned *c = calloc(1, sizeof *c);
    Fly__V1__WorkKeepRequest q = FLY__V1__WORK_KEEP_REQUEST__INIT;

    FLY_CHECK(c != NULL);
    *c = (struct cleaned){.wait = {on_cleaned}, .slice = s->slice};
    if (s->told > 0) {
        memcpy(task->from, s->used[s->told], WORK_DIGEST_SIZE);
    }
    if (count < left) {
        memcpy(task->to, s->used[s->told + count], WORK_DIGEST_SIZE);
    } else {
        memset(task->to, 0xff, WORK_DIGEST_SIZE);
    }
    task->used = malloc(count * WORK_REF_SIZE + 1);
    FLY_CHECK(task->used != NULL);
    if (count > 0) {
        memcpy(task->used, s->used[s->told], count * WORK_REF_SIZE);
    }
    task->used_count = count;
    task->older_than_s = now.wall_ms / 1000 - WORK_UNUSED_S;
    q.slice = s->slice;
    q.used = (ProtobufCBinaryData){count * WORK_REF_SIZE, (uint8_t *)task->used};
    q.from = (ProtobufCBinaryData){WORK_DIGEST_SIZE, task->from};
    q.to = (ProtobufCBinaryData){WORK_DIGEST_SIZE, task->to};
    tell_others(w, &q);
    s->told += count;
    if (!work_store_ask(w, task, &c->wait)) {
        free(c);
        s->again = true;
    }
}

static int by_bytes(const void *a, const void *b)
{
    return memcmp(a, b, WORK_DIGEST_SIZE);
}

static void note(struct work_sweep *s, const struct work *work, uint32_t blocks, uint32_t size)
{
    char who[WORK_NAME_SIZE];

    if (s->used_count == s->used_room) {
        s->used_room = 2 * s->used_room + 64;
        s->used = realloc(s->used, s->used_room * sizeof *s->used);
        FLY_CHECK(s->used != NULL);
    }
    if (work_read_who(work, blocks, size, who) == WORK_REF_SIZE) {
        work_read(work, blocks, size, s->used[s->used_count++]);
    }
}

static void look(struct work_sweep *s, const struct work *work)
{
    for (uint32_t i = 0; i < SLOTS && s->slot < work_job_slots(work); i++) {
        const struct work_job *job = work_job_at(work, s->slot++);
        if (job->data_away) {
            note(s, work, job->data, job->data_size);
        }
        if (job->result_away) {
            note(s, work, job->result, job->result_size);
        }
    }
    s->looked = s->slot == work_job_slots(work);
    if (s->looked && s->used_count > 0) {
        qsort(s->used, s->used_count, sizeof *s->used, by_bytes);
    }
}

static void next_slice(struct work_sweep *s)
{
    s->at++;
    s->slot = 0;
    s->looked = false;
    s->told = 0;
    s->used_count = 0;
}

/* Who comes may have what was missing, or lack it; who goes takes copies along. */
static void look_at_members(struct work_sweep *s, const struct directory *d, int64_t now_ms)
{
    uint32_t serving = 0;

    for (uint32_t i = 0; i < d->member_count; i++) {
        if (directory_serves(&d->members[i])) {
            serving += (uint32_t)work_weight(d->members[i].credential.name, 0);
        }
    }
    if (serving != s->serving) {
        s->serving = serving;
        s->again = true;
        s->due_ms = s->due_ms < now_ms + CHANGED_MS ? s->due_ms : now_ms + CHANGED_MS;
    }
}

void work_sweep_turn(struct front_work *w, struct owner_now now)
{
    struct work_sweep *s = &w->sweep;
    uint32_t slices[HOME_SLICES_MAX];

    look_at_members(s, w->front->config.directory, now.boot_ms);
    if (now.boot_ms < s->due_ms || !w->front->open || w->front->stopping || s->lack_count > 0) {
        return;
    }
    if (s->at >= work_slices(w, slices)) {
        if (s->missing > 0) {
            fly_log_warn(
                "work.data_missing", F_U64("files", s->missing),
                F_STR("effect", "affected jobs wait until a node with their data is reachable"));
            s->missing = 0;
        }
        s->due_ms = now.boot_ms + (s->again ? AGAIN_MS : SWEEP_MS);
        s->again = false;
        s->at = 0;
        return;
    }
    if (s->slot == 0) {
        s->slice = slices[s->at];
    }
    struct owner *owner = router_owner(w->front->config.router, s->slice);
    if (owner == NULL || owner_quarantined(owner) != NULL) {
        s->again = s->again || s->slice == w->front->config.tag; /* it may speak soon */
        next_slice(s);
    } else if (!s->looked) {
        look(s, slice_work(owner_state(owner)));
    } else {
        if (s->used_count > 0 || w->store != NULL) {
            tell_part(w, now);
        }
        if (s->told == s->used_count) {
            next_slice(s);
        }
    }
}

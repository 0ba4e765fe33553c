/*
 * restore_queues - submits a queue's jobs and schedules again, each as the user who submitted it.
 * Each job's key is its old id, so a repeated restore adds no duplicates.
 */
#include <stdlib.h>
#include <string.h>

#include "client/backup/restore.h"
#include "client/cli/say.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/work.rpc.h"

enum { TOKEN_LIFE_S = 86400, HOLD_MS = 86400000, SAY_EVERY = 10000 };

#define KIND(name) FLY__V1__WORK_KIND__WORK_KIND_##name
#define STATE(name) FLY__V1__WORK_STATE__WORK_STATE_##name

struct submitter {
    const char *user;
    struct session session;
};

struct submitters {
    struct submitter **list;
    size_t n_list;
};

static struct session *session_of(struct backup_job *job, struct submitters *all, char *user)
{
    const struct session *own = &job->command->session;
    Fly__V1__CreateTokenRequest request = FLY__V1__CREATE_TOKEN_REQUEST__INIT;

    for (size_t i = 0; i < all->n_list; i++) {
        if (strcmp(all->list[i]->user, user) == 0) {
            return &all->list[i]->session;
        }
    }
    request.subject = user;
    request.scope = backup_text(job, "launch run read");
    request.life_s = TOKEN_LIFE_S;
    const Fly__V1__LoginReply *reply = backup_call(job, &rpc_edge_create_token, &request.base);
    if (reply == NULL) {
        return NULL;
    }
    struct submitter *s = backup_alloc(job, sizeof *s);
    s->user = user;
    session_init(&s->session, own->addr, reply->token);
    s->session.ca_pem = own->ca_pem;
    BACKUP_APPEND(job, all, list, s);
    return &s->session;
}

/* In the cluster that made the backup, the job itself may still be there. */
static bool still_exists(struct backup_job *job, const Fly__V1__WorkJob *saved)
{
    Fly__V1__WorkRequest request = FLY__V1__WORK_REQUEST__INIT;

    request.kind = KIND(GET);
    request.id = saved->id;
    const Fly__V1__WorkReply *reply = backup_call(job, &rpc_work_read, &request.base);
    return reply != NULL && reply->n_jobs == 1 && reply->jobs[0]->put_at_ms == saved->put_at_ms;
}

static Fly__V1__WorkRequest request_for(const Fly__V1__WorkJob *saved, int64_t age_ms,
                                        char key[static 64])
{
    Fly__V1__WorkRequest q = FLY__V1__WORK_REQUEST__INIT;
    const bool plan = saved->state == STATE(PLANNED);

    (void)snprintf(key, 64, "restored-%.20s-%lld", saved->id, (long long)saved->put_at_ms);
    q.kind = plan ? KIND(PLAN) : KIND(PUT);
    q.queue = saved->queue;
    q.data = saved->data;
    q.priority = saved->priority;
    q.attempts = saved->attempts_max;
    q.plan = saved->plan;
    q.times = saved->times;
    q.key = plan ? q.key : key;
    if (saved->state == STATE(FAILED)) { /* no worker may take it before it is cancelled */
        q.delay_ms = HOLD_MS;
    } else if (saved->state == STATE(ACCEPTED) && (int64_t)saved->ends_in_ms > age_ms) {
        q.delay_ms = saved->ends_in_ms - (uint64_t)age_ms;
    }
    return q;
}

static bool submit(struct backup_job *job, struct session *session, const Fly__V1__WorkJob *saved,
                   int64_t age_ms)
{
    char key[64];
    const Fly__V1__WorkRequest q = request_for(saved, age_ms, key);
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    bool ok = session_call_again(session, &rpc_work_change, &q.base, BACKUP_CALL_MS, &reply,
                                 &failure) == FLY_OK ||
              backup_fail_call(job, &failure);
    const Fly__V1__WorkReply *put = (const Fly__V1__WorkReply *)reply.message;

    if (ok && saved->state == STATE(FAILED) && put->n_jobs == 1 &&
        put->jobs[0]->state == STATE(ACCEPTED)) {
        Fly__V1__WorkRequest cancel = FLY__V1__WORK_REQUEST__INIT;
        cancel.kind = KIND(CANCEL);
        cancel.id = put->jobs[0]->id;
        ok = backup_call(job, &rpc_work_change, &cancel.base) != NULL;
    }
    rpc_reply_fini(&reply);
    return ok;
}

/* The ids of one slice grow, and order jobs of the same millisecond. */
static int oldest_first(const void *a, const void *b)
{
    const Fly__V1__WorkJob *x = *(Fly__V1__WorkJob *const *)a;
    const Fly__V1__WorkJob *y = *(Fly__V1__WorkJob *const *)b;

    return x->put_at_ms != y->put_at_ms ? (x->put_at_ms > y->put_at_ms ? 1 : -1)
                                        : strcmp(x->id, y->id);
}

void restore_queue(struct restoring *r, const Fly__V1__SavedQueue *saved)
{
    struct backup_job *job = r->job;
    const Fly__V1__WorkQueue *live = restore_find_queue(r, saved->queue->name);
    const bool same_cluster = strcmp(r->backup->series, job->order->own_series) == 0;
    Fly__V1__WorkRequest set = FLY__V1__WORK_REQUEST__INIT;
    struct submitters submitters = {0};
    bool ok = true;

    if (saved->n_jobs > 0) {
        qsort(saved->jobs, saved->n_jobs, sizeof(void *), oldest_first);
    }
    for (size_t i = 0; ok && i < saved->n_jobs; i++) {
        const Fly__V1__WorkJob *one = saved->jobs[i];
        const int64_t age_ms = session_wall_ms(&job->command->session) - saved->time_ms;
        struct session *session = session_of(job, &submitters, one->user);
        ok = session != NULL && ((live != NULL && same_cluster && still_exists(job, one)) ||
                                 submit(job, session, one, age_ms > 0 ? age_ms : 0));
        if ((i + 1) % SAY_EVERY == 0) {
            command_step(job->command, "restore_queue", one->queue, "queue %s: %zu of %zu jobs",
                         one->queue, i + 1, saved->n_jobs);
        }
    }
    set.kind = KIND(SET); /* last, because the queue may have had more jobs than its limit */
    set.queue = saved->queue->name;
    set.settings = saved->queue->settings;
    if (ok && saved->queue->configured &&
        (live == NULL || !live->configured || job->request->overwrite)) {
        ok = backup_call(job, &rpc_work_change, &set.base) != NULL;
    }
    if (ok) {
        restore_done(r, "queue", saved->queue->name, "");
    } else {
        (void)restore_problem(r, "queue", saved->queue->name, "");
    }
    for (size_t i = 0; i < submitters.n_list; i++) {
        session_fini(&submitters.list[i]->session);
    }
}

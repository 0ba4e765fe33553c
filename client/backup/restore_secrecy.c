/* restore_secrecy - a restored release hides the secrets of the release that it replaces. */
#include "client/backup/restore.h"
#include "client/deploy/deploy_calls.h"
#include "client/deploy/rollout/former_secrets.h"
#include "client/lib/app_snapshot.h"

/* The workload borrows the variables until the process ends. */
static void write_former(Fly__V1__Workload *w, struct secrecy_release before,
                         struct secrecy_release after)
{
    struct variables *variables = deploy_allocate(sizeof *variables);

    for (size_t i = 0; i < w->n_env; i++) {
        variables_take_over(variables, w->env[i]);
    }
    former_secrets_write(variables, before, after, false);
    w->env = variables->list;
    w->n_env = variables->count;
}

void restore_keep_hidden(struct restoring *r, const Fly__V1__App *live,
                         Fly__V1__Workload *const *workloads, size_t count)
{
    struct app_snapshot *today = app_snapshot_create(live);
    struct secrecy_env before[SUMMARY_PROCESSES_MAX];
    struct secrecy_env *after = backup_alloc(r->job, (count + 1) * sizeof *after);
    Fly__V1__Workload *first = NULL;
    size_t after_count = 1;

    app_snapshot_read(today, &r->job->command->session); /* its hosts may have been lost */
    for (size_t i = 0; i < today->app.count; i++) {
        const struct summary_process *p = &today->app.processes[i];
        before[i] = (struct secrecy_env){p->env, p->env_count};
    }
    for (size_t i = 0; i < count; i++) {
        const bool is_main = workloads[i]->release->process[0] == '\0';
        after[is_main ? 0 : after_count++] =
            (struct secrecy_env){workloads[i]->env, workloads[i]->n_env};
        first = is_main ? workloads[i] : first;
    }
    if (first != NULL && first->n_env > 0) {
        write_former(first, (struct secrecy_release){before, today->app.count},
                     (struct secrecy_release){after, after_count});
    }
    app_snapshot_destroy(today);
}

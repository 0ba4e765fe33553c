#include "client/deploy/rollout/former_secrets.h"

#include "client/deploy/kept/persistent.h"
#include "client/lib/release/secrecy.h"
#include "proto/model/container/env_names.h"

static struct secrecy_env env_of(const struct program *program)
{
    return program != NULL ? (struct secrecy_env){program->variables.list, program->variables.count}
                           : (struct secrecy_env){NULL, 0};
}

int former_secrets_record(struct deploy_target *t)
{
    struct secrecy_env before[DEPLOY_PROCESSES_MAX];
    struct secrecy_env after[DEPLOY_PROCESSES_MAX];
    struct variables *variables = &t->processes[0].program->variables;

    if (t->current == NULL || t->live == NULL) {
        return EXIT_DONE;
    }
    /* The processes of other apps share their secrets. */
    const size_t count = app_service_is_project(t->live) ? t->live->n_processes : 1;
    for (size_t i = 0; i < count; i++) {
        struct deploy_process live = {.count = 0};
        const int code =
            i == 0 ? deploy_target_load_process(t, &live, t->current->number, t->current->digest)
                   : deploy_target_load_live(t, &live, t->live->processes[i]);
        if (code != EXIT_DONE) {
            return code;
        }
        before[i] = env_of(live.program);
    }
    for (size_t i = 0; i < t->process_count; i++) {
        after[i] = env_of(t->processes[i].program);
    }
    json_t *former = persistent_hold(secrecy_former(
        (struct secrecy_release){before, count}, (struct secrecy_release){after, t->process_count},
        t->rollback_release == 0));
    json_t *record = persistent_read_record(variables, ENV_SECRETS_RECORD);
    const bool fits = json_object_size(record) > 0 || variables->count < WORKLOAD_VARIABLES_MAX;
    if (fits && (json_array_size(former) > 0 || json_object_get(record, SECRECY_FORMER) != NULL)) {
        (void)json_object_set(record, SECRECY_FORMER,
                              json_array_size(former) > 0 ? former : json_false());
        persistent_write_record(variables, ENV_SECRETS_RECORD, record, true);
    }
    return EXIT_DONE;
}

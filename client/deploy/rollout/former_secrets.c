#include "client/deploy/rollout/former_secrets.h"

#include "client/deploy/kept/persistent.h"
#include "proto/model/container/env_names.h"

void former_secrets_write(struct variables *variables, struct secrecy_release before,
                          struct secrecy_release after, bool publishes)
{
    json_t *former = persistent_hold(secrecy_former(before, after, publishes));
    json_t *record = persistent_read_record(variables, ENV_SECRETS_RECORD);
    const bool fits = json_object_size(record) > 0 || variables->count < WORKLOAD_VARIABLES_MAX;

    if (fits && (json_array_size(former) > 0 || json_object_get(record, SECRECY_FORMER) != NULL)) {
        (void)json_object_set(record, SECRECY_FORMER,
                              json_array_size(former) > 0 ? former : json_false());
        persistent_write_record(variables, ENV_SECRETS_RECORD, record, true);
    }
}

static struct secrecy_env env_of(const struct program *program)
{
    return program != NULL ? (struct secrecy_env){program->variables.list, program->variables.count}
                           : (struct secrecy_env){NULL, 0};
}

/* As it is stored, because the command has changed its own copy. */
static int load_stored(struct deploy_target *t, size_t index, struct deploy_process *out)
{
    const Fly__V1__AppPreset *preset = t->view.app->preset;

    if (t->has_preset) {
        return deploy_target_load_process(t, out, preset->number, preset->digest);
    }
    return index == 0 ? deploy_target_load_process(t, out, t->current->number, t->current->digest)
                      : deploy_target_load_live(t, out, t->live->processes[index]);
}

int former_secrets_record(struct deploy_target *t)
{
    struct secrecy_env before[DEPLOY_PROCESSES_MAX];
    struct secrecy_env after[DEPLOY_PROCESSES_MAX];

    if (!t->has_preset && (t->current == NULL || t->live == NULL)) {
        return EXIT_DONE;
    }
    /* The processes of other apps share their secrets. */
    const size_t count =
        !t->has_preset && app_service_is_project(t->live) ? t->live->n_processes : 1;
    for (size_t i = 0; i < count; i++) {
        struct deploy_process stored = {.count = 0};
        const int code = load_stored(t, i, &stored);
        if (code != EXIT_DONE) {
            return code;
        }
        before[i] = env_of(stored.program);
    }
    for (size_t i = 0; i < t->process_count; i++) {
        after[i] = env_of(t->processes[i].program);
    }
    former_secrets_write(
        &t->processes[0].program->variables, (struct secrecy_release){before, count},
        (struct secrecy_release){after, t->process_count}, t->rollback_release == 0);
    return EXIT_DONE;
}

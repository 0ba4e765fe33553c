#include "client/lib/app_groups.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/app_output/app_state.h"
#include "client/lib/output/shape.h"
#include "proto/base/check.h"

struct app_group {
    Fly__V1__AppStatus status;
    Fly__V1__App app;
    Fly__V1__AppRelease release;
    char cause[SHAPE_VM_WORDS_SIZE + 32];
};

uint32_t app_groups_release(const Fly__V1__Vm *vm)
{
    static const char prefix[] = "release=";
    const char *label = vm->labels;
    char *end = NULL;

    while (label != NULL && strncmp(label, prefix, sizeof prefix - 1) != 0) {
        label = strchr(label, ',');
        label = label != NULL ? label + 1 : NULL;
    }
    if (label == NULL) {
        return 0;
    }
    const unsigned long number = strtoul(label + sizeof prefix - 1, &end, 10);
    return number < UINT32_MAX && *end == '-' ? (uint32_t)number : 0;
}

void app_groups_add(struct app_groups *groups, const Fly__V1__Vm *vm)
{
    if (app_groups_release(vm) == 0 || vm->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED) {
        return;
    }
    uint8_t *packed = malloc(fly__v1__vm__get_packed_size(vm));
    Fly__V1__AppReplica *replica = malloc(sizeof *replica);
    Fly__V1__AppReplica **grown =
        reallocarray(groups->replicas, groups->replica_count + 1, sizeof(Fly__V1__AppReplica *));
    FLY_CHECK(packed != NULL && replica != NULL && grown != NULL);
    fly__v1__app_replica__init(replica);
    replica->release = app_groups_release(vm);
    replica->vm = fly__v1__vm__unpack(NULL, fly__v1__vm__pack(vm, packed), packed);
    FLY_CHECK(replica->vm != NULL);
    free(packed);
    groups->replicas = grown;
    groups->replicas[groups->replica_count++] = replica;
}

static int compare_apps(const Fly__V1__Vm *a, const Fly__V1__Vm *b)
{
    const int order = strcmp(a->name, b->name);

    return order != 0 ? order : strcmp(a->subject, b->subject);
}

/* By app, and then the latest release first. */
static int compare_replicas(const void *a, const void *b)
{
    const Fly__V1__AppReplica *x = *(Fly__V1__AppReplica *const *)a;
    const Fly__V1__AppReplica *y = *(Fly__V1__AppReplica *const *)b;
    const int order = compare_apps(x->vm, y->vm);

    if (order != 0) {
        return order;
    }
    if (x->release != y->release) {
        return x->release > y->release ? -1 : 1;
    }
    return strcmp(x->vm->id, y->vm->id);
}

static void sum_up(struct app_group *group, Fly__V1__AppReplica **replicas, size_t count)
{
    Fly__V1__AppStatus *status = &group->status;
    unsigned states = 0;

    *group = (struct app_group){.status = FLY__V1__APP_STATUS__INIT,
                                .app = FLY__V1__APP__INIT,
                                .release = FLY__V1__APP_RELEASE__INIT};
    group->release.number = replicas[0]->release;
    group->app.name = replicas[0]->vm->name;
    group->app.owner = replicas[0]->vm->subject;
    group->app.current = &group->release;
    status->app = &group->app;
    status->replicas = replicas;
    status->n_replicas = count;
    status->cause = group->cause;
    for (size_t i = 0; i < count; i++) {
        const Fly__V1__Vm *vm = replicas[i]->vm;
        const enum replica_state state = app_state_of_replica(vm);
        states |= 1U << state;
        if (replicas[i]->release != group->release.number ||
            vm->want == FLY__V1__VM_WANT__VM_WANT_STOP) {
            continue;
        }
        status->desired++;
        status->healthy += state == REPLICA_HEALTHY;
        if (state != REPLICA_HEALTHY && group->cause[0] == '\0') {
            const struct running running = running_of_vm(vm);
            char words[SHAPE_VM_WORDS_SIZE];
            shape_vm_words(&running, words);
            (void)snprintf(group->cause, sizeof group->cause, "replica %.12s: %s", vm->id, words);
        }
    }
    group->app.stopped = status->desired == 0;
    const bool several_releases = replicas[count - 1]->release != group->release.number;
    status->state = (char *)(uintptr_t)app_state_name(states, several_releases);
    status->settled =
        !several_releases && (states & (1U << REPLICA_STARTING | 1U << REPLICA_STOPPING)) == 0;
}

void app_groups_finish(struct app_groups *groups)
{
    Fly__V1__AppReplica **replicas = groups->replicas;
    const size_t count = groups->replica_count;

    if (count == 0) {
        return;
    }
    qsort(replicas, count, sizeof(Fly__V1__AppReplica *), compare_replicas);
    groups->groups = calloc(count, sizeof *groups->groups);
    FLY_CHECK(groups->groups != NULL);
    for (size_t first = 0, end = 1; end <= count; end++) {
        if (end == count || compare_apps(replicas[first]->vm, replicas[end]->vm) != 0) {
            sum_up(&groups->groups[groups->count++], replicas + first, end - first);
            first = end;
        }
    }
}

const Fly__V1__AppStatus *app_groups_at(const struct app_groups *groups, size_t index)
{
    FLY_CHECK(index < groups->count);
    return &groups->groups[index].status;
}

void app_groups_fini(struct app_groups *groups)
{
    for (size_t i = 0; i < groups->replica_count; i++) {
        fly__v1__vm__free_unpacked(groups->replicas[i]->vm, NULL);
        free(groups->replicas[i]);
    }
    free(groups->replicas);
    free(groups->groups);
    *groups = (struct app_groups){0};
}

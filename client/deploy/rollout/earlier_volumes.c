#include "client/deploy/rollout/earlier_volumes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/deploy/kept/record.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/start_script.h"

enum { LOOK_MS = 3000, COMMAND_TEXT_MAX = 1000 };

/* The main process stands in for one that the app no longer has. */
static const struct deploy_process *find_process(const struct deploy_target *t, const char *name)
{
    for (size_t i = 0; i < t->process_count; i++) {
        if (strcmp(t->processes[i].name, name) == 0) {
            return &t->processes[i];
        }
    }
    return &t->processes[0];
}

static bool is_mounted(const struct deploy_target *t, const char *name)
{
    for (size_t i = 0; i < t->process_count; i++) {
        const Fly__V1__Workload *w = &t->processes[i].program->workload;
        for (size_t k = 0; k < w->n_volumes; k++) {
            if (strcmp(w->volumes[k]->name, name) == 0) {
                return true;
            }
        }
    }
    return false;
}

static bool is_left_by(const struct deploy_target *t, const struct deploy_process *p,
                       const Fly__V1__HostVolume *volume)
{
    const Fly__V1__VolumeLastMount *last = volume->last_mount;

    if (last == NULL || strcmp(last->app, t->name) != 0 || strcmp(volume->subject, t->owner) != 0 ||
        volume->n_apps > 0 || find_process(t, last->process) != p || is_mounted(t, volume->name)) {
        return false;
    }
    const Fly__V1__Volume *other = image_volume_covering(&p->program->workload, last->path);
    return other == NULL || !start_script_path_is(other->path, last->path);
}

static void say_command(const struct deploy_target *t, const struct deploy_process *p,
                        json_t *names_by_path)
{
    json_t *words = json_pack("[o]", t->process_count > 1 ? json_sprintf("%s/%s", t->name, p->name)
                                                          : json_string(t->name));
    const char *path = NULL;
    const json_t *name = NULL;

    json_object_foreach(names_by_path, path, name)
    {
        (void)json_array_append_new(words, json_string("--volume"));
        (void)json_array_append_new(words, json_sprintf("%s:%s", json_string_value(name), path));
    }
    char *text = record_shell_text(words);
    command_say(t->command, "to mount %s again, run: flyrpc apps set %s",
                json_object_size(names_by_path) > 1 ? "them" : "it", text);
    free(text);
    json_decref(words);
}

static void warn_of_process(const struct deploy_target *t, const struct deploy_process *p,
                            const Fly__V1__VolumesReply *told)
{
    json_t *names_by_path = json_object();

    for (size_t i = 0; i < told->n_volumes; i++) {
        const Fly__V1__HostVolume *volume = told->volumes[i];
        const Fly__V1__VolumeLastMount *last = volume->last_mount;
        if (is_left_by(t, p, volume)) {
            command_say(
                t->command,
                "warning: %s starts without volume '%s', which has the earlier app's files in %s",
                t->name, volume->name,
                last->linked_directory[0] != '\0' ? last->linked_directory : last->path);
            (void)json_object_set_new(names_by_path, last->path, json_string(volume->name));
        }
        if (json_dumpb(names_by_path, NULL, 0, 0) > COMMAND_TEXT_MAX) { /* a message has a limit */
            say_command(t, p, names_by_path);
            (void)json_object_clear(names_by_path);
        }
    }
    if (json_object_size(names_by_path) > 0) {
        say_command(t, p, names_by_path);
    }
    json_decref(names_by_path);
}

void earlier_volumes_warn(struct deploy_target *t)
{
    Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    if (t->live != NULL || t->processes[0].destroyed != NULL) {
        return;
    }
    request.subject = t->owner;
    const enum fly_status status =
        session_call(&t->command->session, &rpc_edge_volumes, &request.base, LOOK_MS, &reply, NULL);
    const Fly__V1__VolumesReply *told =
        status == FLY_OK ? (const Fly__V1__VolumesReply *)reply.message : NULL;
    for (size_t i = 0; told != NULL && i < t->process_count; i++) {
        warn_of_process(t, &t->processes[i], told);
    }
    if (t->view.app->generation > 0 && (told == NULL || told->n_unreachable > 0)) {
        command_say(t->command,
                    "a host does not answer, and may have volumes of the earlier app %s: see "
                    "`flyrpc volume list` later",
                    t->name);
    }
    rpc_reply_fini(&reply);
}

void earlier_volumes_relink(Fly__V1__Volume *wanted, const Fly__V1__HostVolume *has)
{
    const Fly__V1__VolumeLastMount *last = has->last_mount;

    if (last == NULL || last->n_linked_names == 0 || wanted->n_linked_files > 0 ||
        !start_script_path_is(wanted->path, last->path)) {
        return;
    }
    wanted->concurrent = false;
    wanted->linked_files = (char **)deploy_allocate(last->n_linked_names * sizeof(char *));
    for (size_t i = 0; i < last->n_linked_names; i++) {
        const size_t size = strlen(last->linked_directory) + strlen(last->linked_names[i]) + 1;
        char *file = deploy_allocate(size);
        (void)snprintf(file, size, "%s%s", last->linked_directory, last->linked_names[i]);
        wanted->linked_files[wanted->n_linked_files++] = file;
    }
}

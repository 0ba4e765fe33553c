/* save_skipped - names the data of this cluster that backups do not copy. */
#include <string.h>

#include "client/backup/save.h"
#include "fly/v1/edge.rpc.h"
#include "proto/model/container/host_access.h"

/* The nodes exchange the list with each report. */
enum { SKIPPED_MAX = 200, PAGE_VMS = 1000 };

void save_skip(struct saving *s, char *owner, char *app, char *text)
{
    Fly__V1__BackupManifest *m = s->manifest;

    for (size_t i = 0; i < m->n_skipped; i++) {
        if (strcmp(m->skipped[i]->text, text) == 0) {
            return;
        }
    }
    command_say(s->job->command, "skipping %s", text);
    if (m->n_skipped > SKIPPED_MAX) {
        return;
    }
    Fly__V1__BackupOmission *one = backup_message(s->job, &fly__v1__backup_omission__descriptor);
    if (m->n_skipped == SKIPPED_MAX) {
        one->text = backup_text(s->job, "further items, which only `flyrpc backup now` names");
    } else {
        one->owner = owner;
        one->app = app;
        one->text = text;
    }
    BACKUP_APPEND(s->job, m, skipped, one);
}

/* The kernel's files and sockets end with each boot. */
static bool can_hold_data(const Fly__V1__HostPath *p)
{
    static const char *const volatile_paths[] = {"/dev", "/proc", "/sys"};
    const char *dot = strrchr(p->source, '.');

    for (size_t i = 0; i < sizeof volatile_paths / sizeof volatile_paths[0]; i++) {
        if (host_access_contains(volatile_paths[i], strlen(volatile_paths[i]), p->source,
                                 strlen(p->source))) {
            return false;
        }
    }
    return !host_access_is_harmless(p) && (dot == NULL || strcmp(dot, ".sock") != 0);
}

void save_skip_host_paths(struct saving *s, const Fly__V1__App *app, const Fly__V1__Workload *w)
{
    const char *service = w->service != NULL ? w->service->process : "";

    for (size_t i = 0; w->container != NULL && i < w->container->n_host_paths; i++) {
        const Fly__V1__HostPath *p = w->container->host_paths[i];
        if (can_hold_data(p)) {
            save_skip(s, app->owner, app->name,
                      backup_text(s->job, "the host path %s, which %s%s%s of %s mounts", p->source,
                                  app->name, service[0] != '\0' ? "/" : "", service, app->owner));
        }
    }
}

static bool belongs_to_app(const struct saving *s, const Fly__V1__Vm *vm)
{
    for (size_t i = 0; i < s->apps->n_apps; i++) {
        const Fly__V1__App *app = s->apps->apps[i]->app;
        if (app_has_release(app) && strcmp(app->name, vm->name) == 0 &&
            strcmp(app->owner, vm->subject) == 0) {
            return true;
        }
    }
    return false;
}

static bool skip_vms_of(struct saving *s, const Fly__V1__Machine *host)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;

    request.machine = host->name;
    request.limit = PAGE_VMS;
    do {
        const Fly__V1__ListReply *page = backup_call(s->job, &rpc_edge_list, &request.base);
        if (page == NULL) {
            return false;
        }
        for (size_t i = 0; i < page->n_vms; i++) {
            const Fly__V1__Vm *vm = page->vms[i];
            if (vm->workload.len > 0 && vm->state != FLY__V1__VM_STATE__VM_STATE_DESTROYING &&
                !belongs_to_app(s, vm)) {
                save_skip(s, vm->subject, backup_text(s->job, "%s", ""),
                          backup_text(s->job, "VM %s (%s) of %s, which belongs to no app", vm->name,
                                      vm->id, vm->subject));
            }
        }
        request.after = page->next;
    } while (request.after != 0);
    return true;
}

void save_skip_vms(struct saving *s)
{
    char *none = backup_text(s->job, "%s", "");

    for (size_t i = 0; i < s->hosts->n_machines && !session_interrupted(); i++) {
        if (!skip_vms_of(s, s->hosts->machines[i])) {
            save_skip(s, none, none,
                      backup_text(s->job, "any VMs that belong to no app; listing them failed: %s",
                                  s->job->error.text));
            return;
        }
    }
}

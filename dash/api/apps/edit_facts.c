#include "dash/api/apps/edit_facts.h"

#include <stdio.h>
#include <string.h>

#include "client/lib/app_scale.h"
#include "client/lib/output/unknown_users.h"

int facts_count_only_in(const Fly__V1__AppStatus *a, const Fly__V1__AppStatus *b)
{
    int count = 0;

    for (size_t i = 0; i < a->n_replicas; i++) {
        const Fly__V1__Vm *vm = a->replicas[i]->vm;
        bool shared = vm == NULL;
        for (size_t k = 0; k < b->n_replicas && !shared; k++) {
            shared = b->replicas[k]->vm != NULL && strcmp(b->replicas[k]->vm->id, vm->id) == 0;
        }
        count += !shared;
    }
    return count;
}

const char *facts_need_release(const Fly__V1__ChangeAppRequest *q, const Fly__V1__AppRelease *live)
{
    for (size_t i = 0; live != NULL && i < live->n_processes; i++) {
        const Fly__V1__AppProcess *p = live->processes[i];
        for (size_t k = 0; k < q->n_counts; k++) {
            const Fly__V1__AppCount *wanted = q->counts[k];
            if ((wanted->process[0] != '\0' ? strcmp(wanted->process, p->name) == 0 : i == 0) &&
                app_scale_release(p, wanted->count) != APP_SCALE_NO_RELEASE) {
                return p->name;
            }
        }
    }
    return NULL;
}

void facts_describe(const Fly__V1__AppStatus *status, char *out, size_t size)
{
    if (status->desired == 0) {
        (void)snprintf(out, size, "waiting for the replicas to stop");
    } else {
        (void)snprintf(out, size, "%u of %u replicas are healthy%s%s", status->healthy,
                       status->desired, status->cause[0] != '\0' ? ": " : "", status->cause);
    }
}

int64_t facts_start_period_ms(const Fly__V1__App *app)
{
    int64_t longest = 0;

    for (size_t i = 0; app != NULL && app->current != NULL && i < app->current->n_processes; i++) {
        const int64_t period = app->current->processes[i]->start_period_ms;
        longest = period > longest ? period : longest;
    }
    return longest;
}

bool facts_trash_is_asked(const Fly__V1__App *app)
{
    return app->trashed != NULL && app->trashed->destroyed_ms == app->destroyed_ms;
}

const char *facts_trash_id(const Fly__V1__TrashReply *told, const char *name, int64_t destroyed_ms)
{
    for (size_t i = 0; told != NULL && i < told->n_entries; i++) {
        const Fly__V1__TrashEntry *e = told->entries[i];
        if (e->kind == FLY__V1__TRASH_KIND__TRASH_KIND_APP && e->deleted_ms == destroyed_ms &&
            e->evicted_ms == 0 && strcmp(e->name, name) == 0) {
            return e->id;
        }
    }
    return NULL;
}

const char *facts_trash_lack(const Fly__V1__TrashReply *told)
{
    if (told == NULL) {
        return "warning: it is not known whether the trash has the app: see GET /v1/trash";
    }
    return told->n_unreachable > 0
               ? "warning: no reachable host has put the app into its trash; a host that does not "
                 "answer may do so when it is back"
               : "warning: the app cannot be restored, because no host has put it into its trash; "
                 "their disks may be full";
}

void facts_say_databases_left(const Fly__V1__ChangeAppRequest *q, const Fly__V1__AppStatus *app,
                              size_t done, bool with_databases, json_t *said)
{
    const bool destroys = q->change == FLY__V1__APP_CHANGE__APP_CHANGE_DESTROY;
    const char *outcome = destroys ? "was not destroyed" : "keeps its collaborators";
    const char *advice =
        with_databases ? "send a request for that app" : "with_databases includes it";

    if (app == NULL || (!destroys && q->change != FLY__V1__APP_CHANGE__APP_CHANGE_COLLABORATORS)) {
        return;
    }
    for (size_t i = done; i < app->n_databases; i++) {
        (void)json_array_append_new(
            said, json_sprintf("the database %s %s: %s", app->databases[i], outcome, advice));
    }
    for (size_t i = 0; i < app->n_shared_databases; i++) {
        (void)json_array_append_new(
            said, json_sprintf("the database %s %s, because another app also uses it",
                               app->shared_databases[i], outcome));
    }
}

void facts_say_unknown_users(const Fly__V1__ChangeAppRequest *q, const Fly__V1__AppStatus *after,
                             json_t *said)
{
    json_t *users = unknown_users_among(after, q->add, q->n_add);

    for (size_t i = 0; i < json_array_size(users); i++) {
        (void)json_array_append_new(said,
                                    json_sprintf("warning: " UNKNOWN_USER_WARNING,
                                                 json_string_value(json_array_get(users, i))));
    }
    json_decref(users);
}

#include "client/apps/app_list.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/print.h"
#include "client/lib/app_output/shape_app.h"
#include "client/lib/output/running.h"
#include "fly/v1/apps.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/auth/token_claims.h"
#include "proto/base/check.h"

enum { PAGE_SIZE = 1000 };

static void add(struct app_list *list, const Fly__V1__AppStatus *status)
{
    const Fly__V1__AppStatus **grown =
        reallocarray(list->apps, list->count + 1, sizeof(Fly__V1__AppStatus *));

    FLY_CHECK(grown != NULL);
    list->apps = grown;
    list->apps[list->count++] = status;
}

/* Moves the view's reply into the list. */
static void add_view(struct app_list *list, struct app_view *view)
{
    add(list, view->status);
    *command_next_page(&list->pages, &list->page_count) = view->reply;
    *view = (struct app_view){0};
}

static int compare(const void *a, const void *b)
{
    const Fly__V1__App *x = (*(const Fly__V1__AppStatus *const *)a)->app;
    const Fly__V1__App *y = (*(const Fly__V1__AppStatus *const *)b)->app;
    const int order = strcmp(x->name, y->name);

    return order != 0 ? order : strcmp(x->owner, y->owner);
}

static void sort(struct app_list *list)
{
    if (list->count > 0) {
        qsort(list->apps, list->count, sizeof(Fly__V1__AppStatus *), compare);
    }
}

enum fly_status app_list_records(struct command *command, struct app_list *list,
                                 struct failure *failure)
{
    Fly__V1__ListAppsRequest request = FLY__V1__LIST_APPS_REQUEST__INIT;

    request.with_pending = list->with_pending;
    do {
        struct rpc_reply *reply = command_next_page(&list->pages, &list->page_count);
        if (command_try(command, &rpc_apps_list, &request.base, reply, failure) != FLY_OK) {
            return failure->status;
        }
        const Fly__V1__ListAppsReply *page = (const Fly__V1__ListAppsReply *)reply->message;
        for (size_t i = 0; i < page->n_apps; i++) {
            if (page->apps[i]->app != NULL) {
                add(list, page->apps[i]);
            }
        }
        request.after = page->next;
    } while (request.after[0] != '\0');
    sort(list);
    return FLY_OK;
}

/* An empty name means all apps. */
static enum fly_status group_vms(struct command *command, const char *name, struct app_list *list,
                                 struct failure *failure)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    enum fly_status status = FLY_OK;

    request.name_prefix = (char *)(uintptr_t)name;
    request.limit = PAGE_SIZE;
    do {
        struct rpc_reply reply = {0};
        status = command_try(command, &rpc_edge_list, &request.base, &reply, failure);
        if (status == FLY_OK) {
            const Fly__V1__ListReply *page = (const Fly__V1__ListReply *)reply.message;
            for (size_t i = 0; i < page->n_vms; i++) {
                if (name[0] == '\0' || strcmp(page->vms[i]->name, name) == 0) {
                    app_groups_add(&list->groups, page->vms[i]);
                }
            }
            if (page->n_unreachable > 0) {
                (void)absent_peer_text(page->unreachable[0], page->absent, page->n_absent,
                                       list->missing);
            }
            request.after = page->next;
        }
        rpc_reply_fini(&reply);
    } while (status == FLY_OK && request.after != 0);
    app_groups_finish(&list->groups);
    return status;
}

/* The replicas of a destroyed app are listed as VMs until they have stopped. */
static bool was_destroyed(const Fly__V1__App *app)
{
    return !app_has_release(app) && app->revision > 0 && !app->unmanaged;
}

static void add_unlisted(struct command *command, struct app_list *list,
                         const Fly__V1__AppStatus *group)
{
    struct app_view view = {0};
    struct failure failure = {0};
    const bool answered =
        app_try_get(command, group->app->owner, group->app->name, &view, &failure) == FLY_OK;

    if (answered && app_has_release(view.app)) {
        add_view(list, &view);
    } else if (!answered || !was_destroyed(view.app)) {
        add(list, group);
    }
    app_view_fini(&view);
    failure_fini(&failure);
}

enum fly_status app_list_all(struct command *command, struct app_list *list,
                             struct failure *failure)
{
    const enum fly_status status = app_list_records(command, list, failure);

    if (status != FLY_OK) {
        return status;
    }
    if (group_vms(command, "", list, failure) != FLY_OK) {
        return failure->status;
    }
    const size_t records = list->count;
    for (size_t i = 0; i < list->groups.count; i++) {
        const Fly__V1__AppStatus *group = app_groups_at(&list->groups, i);
        if (records > 0 &&
            bsearch(&group, list->apps, records, sizeof(Fly__V1__AppStatus *), compare) != NULL) {
            continue;
        }
        add_unlisted(command, list, group);
    }
    list->missing[0] = '\0'; /* the records cover the apps of a silent host */
    sort(list);
    return FLY_OK;
}

enum fly_status app_list_named(struct command *command, const char *name, struct app_list *list,
                               struct failure *failure)
{
    struct app_view view = {0};
    enum fly_status status = app_try_get(command, "", name, &view, failure);

    if (status == FLY_OK && app_is_listed(view.app)) {
        add_view(list, &view);
    } else if (status == FLY_OK && !was_destroyed(view.app)) {
        status = group_vms(command, name, list, failure);
        for (size_t i = 0; i < list->groups.count; i++) {
            add(list, app_groups_at(&list->groups, i));
        }
    }
    app_view_fini(&view);
    return status;
}

void app_list_fini(struct app_list *list)
{
    free(list->apps);
    command_free_pages(list->pages, list->page_count);
    app_groups_fini(&list->groups);
    *list = (struct app_list){0};
}

bool app_link_is_dangling(struct command *command, char *name, char *owner)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.name_prefix = name;
    const bool listed = command_try(command, &rpc_edge_list, &request.base, &reply, NULL) == FLY_OK;
    const Fly__V1__ListReply *page = (const Fly__V1__ListReply *)reply.message;
    const Fly__V1__Vm *found = NULL;
    struct token_claims own = {.subject = ""};
    (void)token_claims_peek(command->settings.token, &own);
    for (size_t i = 0; listed && i < page->n_vms; i++) {
        const Fly__V1__Vm *vm = page->vms[i];
        if (strcmp(vm->name, name) == 0 &&
            (found == NULL || strcmp(vm->subject, own.subject) == 0 ||
             (strcmp(found->subject, own.subject) != 0 && found->port == 0 && vm->port != 0))) {
            found = vm;
        }
    }
    if (owner != NULL) {
        (void)fly_copy_string(owner, TOKEN_SUBJECT_SIZE, found != NULL ? found->subject : "");
    }
    const bool is_dangling = listed && found == NULL && page->n_unreachable == 0 && page->next == 0;
    rpc_reply_fini(&reply);
    return is_dangling;
}

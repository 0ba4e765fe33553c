/*
 * destroy - the stages that only a destroy has. Beforehand, the user learns what depends on the
 * app. Afterwards, the user learns whether the trash has the app, because a host with a full disk
 * keeps nothing.
 */
#include <string.h>

#include "client/lib/change/parts.h"
#include "client/lib/output/shape.h"
#include "fly/v1/apps.rpc.h"
#include "fly/v1/trash.rpc.h"

enum { TRASH_WAIT_MS = 5000, TRASH_CALL_MS = 4000, TRASH_POLL_MS = 200 };

/* --- before --- */

static void ask_user(struct app_change *c)
{
    const struct change_target *t = c->at;
    const Fly__V1__AppAddress *address = t->known.before->address;

    for (size_t i = 0; address != NULL && i < address->n_neighbors; i++) {
        const Fly__V1__AppNeighbor *n = address->neighbors[i];
        if (n->is_vm) {
            change_say(c, NOTICE_LEVEL(WARNING), "link_breaks", n->name,
                       "the VM %s links to %s, and will no longer reach it", n->name, t->name);
        }
    }
    change_enter(c, PHASE_PREPARE);
    if (t == &c->app) {
        change_yield(c, APP_STEP_CONFIRM, NULL);
    }
}

static void on_apps(struct app_change *c)
{
    const Fly__V1__ListAppsReply *page = (const Fly__V1__ListAppsReply *)c->reply.message;
    const char *name = c->at->name;

    if (page == NULL) {
        change_say(c, NOTICE_LEVEL(WARNING), "links_unknown", name,
                   "cannot check whether other apps use %s: %s", name, c->failure.message);
    }
    for (size_t i = 0; page != NULL && i < page->n_apps; i++) {
        const Fly__V1__App *other = page->apps[i]->app;
        if (other != NULL && strcmp(other->name, name) != 0 && app_links_to(other, name)) {
            change_say(c, NOTICE_LEVEL(WARNING), "link_breaks", other->name,
                       "%s links to %s, and will no longer reach it", other->name, name);
        }
    }
    if (page != NULL && page->next[0] != '\0') {
        c->call.list.after = page->next;
        change_call(c, &rpc_apps_list, CHANGE_LOOK_MS, on_apps);
    } else {
        change_go(c, ask_user);
    }
}

void change_before_destroy(struct app_change *c)
{
    if (c->at == &c->database) {
        change_say(c, NOTICE_LEVEL(STEP), "destroy_app", c->at->name, "destroying the database %s",
                   c->at->name);
    }
    if (!app_has_release(c->at->known.before->app)) {
        change_go(c, ask_user); /* nothing reaches the app */
        return;
    }
    fly__v1__list_apps_request__init(&c->call.list);
    c->call.list.with_pending = true;
    change_call(c, &rpc_apps_list, CHANGE_LOOK_MS, on_apps);
}

/* --- the trash --- */

/* Whether the record asks the hosts to keep the app. */
static bool is_for_trash(const Fly__V1__App *destroyed)
{
    return destroyed->trashed != NULL &&
           destroyed->trashed->destroyed_ms == destroyed->destroyed_ms;
}

static const Fly__V1__TrashEntry *find_entry(const Fly__V1__TrashReply *told,
                                             const Fly__V1__App *destroyed)
{
    const Fly__V1__TrashEntry *found = NULL;

    for (size_t i = 0; told != NULL && i < told->n_entries; i++) {
        const Fly__V1__TrashEntry *e = told->entries[i];
        if (e->kind == FLY__V1__TRASH_KIND__TRASH_KIND_APP &&
            e->deleted_ms == destroyed->destroyed_ms && strcmp(e->name, destroyed->name) == 0 &&
            (found == NULL || found->evicted_ms != 0)) {
            found = e;
        }
    }
    return found;
}

static void report_entry(struct app_change *c, const Fly__V1__TrashEntry *entry)
{
    if (entry->evicted_ms != 0) {
        change_say(c, NOTICE_LEVEL(WARNING), "not_in_trash", entry->name,
                   "the app cannot be restored, because machine %s needed its disk space",
                   entry->machine);
        return;
    }
    c->at->known.trash_id = shape_text(entry->id);
    change_say(c, NOTICE_LEVEL(INFO), "in_trash", entry->name,
               "the app is in the trash for up to 7 days");
    change_advise(c, ": flyrpc trash restore %s", entry->id);
    change_say(c, NOTICE_LEVEL(INFO), "in_trash", entry->name,
               "to erase it now, run: flyrpc trash empty %s", entry->id);
}

static void report_lack(struct app_change *c, const Fly__V1__TrashReply *told)
{
    const char *name = c->at->name;

    if (told == NULL) {
        change_say(c, NOTICE_LEVEL(WARNING), "trash_unknown", name,
                   "it is not known whether the app is in the trash, because %s",
                   c->failure.status == FLY_PERMISSION_DENIED ? "the token lacks the scope read"
                                                              : "no answer came");
        change_advise(c, ": see `flyrpc trash list`");
    } else {
        change_say(c, NOTICE_LEVEL(WARNING), "not_in_trash", name,
                   "no reachable host has put the app into its trash; their disks may be full");
    }
}

static change_stage look_into_trash;

static void on_trash(struct app_change *c)
{
    const Fly__V1__TrashReply *told = (const Fly__V1__TrashReply *)c->reply.message;
    const struct change_target *t = c->at;
    const Fly__V1__TrashEntry *entry = find_entry(told, t->known.accepted);
    const bool purges = c->request->purge;

    if (entry != NULL) {
        report_entry(c, entry);
    } else if (!purges && told != NULL && is_for_trash(t->known.accepted) &&
               c->now_ms < t->until_ms) {
        change_pause(c, TRASH_POLL_MS, look_into_trash);
        return;
    } else if (!purges) {
        report_lack(c, told);
    }
    for (size_t i = 0; t->known.trash_id == NULL && told != NULL && i < told->n_unreachable; i++) {
        change_say(c, NOTICE_LEVEL(NOTE), "host_unreachable", told->unreachable[i],
                   "host %s does not answer: if it stores the app, it %s when it is back",
                   told->unreachable[i], purges ? "deletes the app" : "keeps the app in its trash");
    }
    change_enter(c, PHASE_TARGET_DONE);
}

static void look_into_trash(struct app_change *c)
{
    fly__v1__list_trash_request__init(&c->call.trash);
    c->call.trash.subject = c->at->owner;
    change_call(c, &rpc_trash_list, TRASH_CALL_MS, on_trash);
}

/* --- how the replicas have ended --- */

static void on_replica(struct app_change *c)
{
    const Fly__V1__StatusReply *told = (const Fly__V1__StatusReply *)c->reply.message;

    if (told != NULL && app_replica_was_killed(told->vm)) {
        change_say(c, NOTICE_LEVEL(NOTE), "replica_killed", told->vm->id, APP_KILLED_FORMAT,
                   told->vm->id);
    }
    change_enter(c, PHASE_AFTER_DESTROY);
}

void change_after_destroy(struct app_change *c)
{
    struct change_target *t = c->at;

    while (t->replica < t->known.before->n_replicas) {
        const Fly__V1__Vm *vm = t->known.before->replicas[t->replica++]->vm;
        if (app_replica_runs(vm)) {
            change_ask_about_vm(c, vm->id, on_replica);
            return;
        }
    }
    t->until_ms = c->now_ms + TRASH_WAIT_MS;
    change_go(c, look_into_trash);
}
